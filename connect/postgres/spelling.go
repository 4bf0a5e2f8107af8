package postgres

import (
	"context"
	"slices"

	rowtype "github.com/askback/askback/internal/row"
)

// A field without a tag takes the column that is spelled like it; see Column of package row. Its column has the default
// name until Config.Key, Config.Columns or the table shows another spelling.

// untagged reports whether a column has a name that follows from that of its field.
func untagged(column, field string) bool {
	return column == rowtype.DefaultColumn(field) || column == rowtype.Snake(field)
}

// respelled returns the columns of a struct, spelled as a Config spells them.
func respelled(columns []typedColumn, c *Config) []typedColumn {
	given := slices.Clone(c.Key)
	if len(c.Columns) > 0 {
		given = nil
	}
	for _, col := range c.Columns {
		if col.Field == "" {
			given = append(given, col.Name)
		}
	}
	taken := func(name string) bool {
		return slices.ContainsFunc(columns, func(col typedColumn) bool { return col.name == name })
	}
	for i, col := range columns {
		found := rowtype.Match(col.name, given, taken)
		if len(found) == 1 && untagged(col.name, col.field) {
			columns[i].name = given[found[0]]
		}
	}
	return columns
}

// probe tries the statement of a sink. If the table lacks a column, it tries again in the table's spelling.
func (d *database) probe(ctx context.Context, c *Config) error {
	const undefinedColumn = "42703"
	err := d.exec(ctx, c.probe())
	if sqlState(err) != undefinedColumn {
		return err
	}
	if err := d.respell(ctx, c); err != nil {
		return err
	}
	return d.exec(ctx, c.probe())
}

// respell gives the columns of a Config that its table lacks the names that they have there.
func (d *database) respell(ctx context.Context, c *Config) error {
	const query = "SELECT attname::text FROM pg_attribute " +
		"WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped"
	var name string
	var names []string
	err := d.each(ctx, d.conn, query, []any{table(c.Table)}, []any{&name}, func() { names = append(names, name) })
	if err != nil {
		return err
	}
	for i, col := range c.Columns {
		if untagged(col.Name, col.Field) && !slices.Contains(names, col.Name) && !slices.Contains(c.Key, col.Name) {
			c.Columns[i].Name = rowtype.Column(col.Field, names, c.names())
		}
	}
	return nil
}
