package follow

import (
	"slices"

	"github.com/askback/askback/internal/row"
)

// respell gives the fields without a tag the names that their columns have in the table; see row.Column.
func (t *source) respell() {
	var names, taken []string
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	for _, f := range t.Fields {
		taken = append(taken, f.Column)
	}
	own := *t.Target // the declaration stays as it is
	own.Fields = slices.Clone(own.Fields)
	for i, f := range own.Fields {
		if f.Column == row.DefaultColumn(f.Name) {
			own.Fields[i].Column = row.Column(f.Name, names, taken)
			taken[i] = own.Fields[i].Column
		}
	}
	t.Target = &own
}
