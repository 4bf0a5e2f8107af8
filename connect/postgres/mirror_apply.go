package postgres

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/askback/askback/bolt"
	tables "github.com/askback/askback/table"
)

// This file has the statements by which a mirror changes its target and its stage.

// stageColumns hold values as text, so the stage need not follow a change of the target. The key
// lets a scan pass over the dead rows of earlier rounds.
const stageColumns = "sink bigint, serial bigint, op smallint NOT NULL, vals text[] NOT NULL, PRIMARY KEY (sink, serial)"

// othersQuery lists the columns of the table $1 that are stored and not among $2, without and with
// a qualifier. It also asks whether a foreign key acts on a delete.
const othersQuery = `SELECT coalesce(string_agg(', ' || quote_ident(attname), ''), ''), coalesce(string_agg(', t.' || quote_ident(attname), ''), ''),
	EXISTS (SELECT FROM pg_constraint WHERE (confrelid = to_regclass($1) OR confrelid IN (SELECT relid FROM pg_partition_tree(to_regclass($1)))) AND confdeltype <> 'a')
FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND attname <> ALL ($2::text[])`

// describe reads the target, makes the sink's tables, and checks the rights to write.
func (m *mirror) describe(ctx context.Context) (err error) {
	d := &m.db
	if m.types, err = d.describe(ctx, m.of); err != nil {
		return err
	}
	m.row.warnOfLoss(m.of, m.types, m.writer.Notice)
	return inTurn(
		func() error { return d.mayDelete(ctx, m.of) },
		func() error { return d.ready(ctx) },
		func() error { return d.create(ctx, m.stage, stageColumns) },
		func() error {
			probe := fmt.Sprintf("EXPLAIN WITH d AS (DELETE FROM %s RETURNING sink, serial, op, vals) INSERT INTO %[1]s TABLE d", m.stage)
			return needs(d.exec(ctx, probe), "SELECT, INSERT and DELETE")
		},
		func() error { return m.findOthers(ctx, d.conn) })
}

func (m *mirror) findOthers(ctx context.Context, q querier) error {
	return m.db.row(ctx, q, othersQuery, table(m.of.Table), m.of.list()).Scan(&m.others, &m.qualified, &m.linked)
}

// inTurn calls functions until one fails.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (m *mirror) execute(tx transaction, p plan, net [3][]write, swaps bool) error {
	if swaps { // a delete would lose the values of a column, or the rows of a foreign key, that was added since the claim
		err := inTurn(
			func() error { return tx.exec("LOCK " + table(m.of.Table) + " IN ROW EXCLUSIVE MODE") },
			func() error { return m.findOthers(tx.ctx, tx.tx) })
		if swaps = !m.linked; err != nil {
			return err
		}
	}
	return inTurn(
		func() error { return m.empty(tx, p) },
		func() error { return m.copy(tx, p.head) },
		func() error { return m.applyStaged(tx, p, swaps) },
		func() error {
			return m.apply(tx, counts{int64(len(net[0])), int64(len(net[1])), int64(len(net[2]))}, swaps,
				func(op tables.Op) (string, []any) { return m.unnest(net[op-tables.Insert]) })
		},
		func() error { return m.copy(tx, p.tail) },
		func() error { return m.sameTypes(tx) })
}

// sameTypes makes sure that no value was cast to a type that its column has had earlier. The next claim reads the new ones.
func (m *mirror) sameTypes(tx transaction) error {
	var name, declared, changed string
	err := m.db.each(tx.ctx, tx.tx, "SELECT attname::text, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0",
		[]any{table(m.of.Table)}, []any{&name, &declared}, func() {
			if i := m.of.column(name); i >= 0 && m.types[i].declared != declared {
				changed = name
			}
		})
	if err == nil && changed != "" {
		err = fmt.Errorf("column %q has another type now", changed)
	}
	return err
}

// empty deletes the rows that are void. TRUNCATE would show an empty table to older snapshots.
func (m *mirror) empty(tx transaction, p plan) (err error) {
	if p.discards {
		err = tx.exec("DELETE FROM "+m.stage+" WHERE sink = $1", m.id)
	}
	switch mine := m.ledger.Owns == m.of.Table || m.of.TakeOver; {
	case err != nil:
	case p.replaces && mine:
		err = tx.exec("DELETE FROM " + table(m.of.Table))
	case (p.replaces || p.discards && p.next.Begins) && !mine:
		var some bool
		if err = m.db.row(tx.ctx, tx.tx, "SELECT EXISTS (SELECT FROM "+table(m.of.Table)+")").Scan(&some); some {
			err = fmt.Errorf("%w: it has rows that this job has not written: empty it, or set Config.TakeOver to have them replaced, and resume", bolt.ErrOutputExists)
			return bolt.Permanent(err)
		}
	}
	return err
}

var copyEscapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\x00", ",")

// copy stages writes: by COPY, unless the driver is not pgx or is wrapped.
func (m *mirror) copy(tx transaction, writes []write) error {
	if len(writes) == 0 {
		return nil
	}
	copied := false
	m.db.doing("copy")
	err := m.db.conn.Raw(func(driver any) error {
		conn, is := driver.(interface{ Conn() *pgx.Conn })
		if copied = is; !is {
			return nil
		}
		var text []byte
		for _, w := range writes {
			for _, n := range [...]int64{m.id, w.serial, int64(w.op)} {
				text = append(strconv.AppendInt(text, n, 10), '\t')
			}
			text = append(append(append(text, '{'), copyEscapes.Replace(w.values[:len(w.values)-1])...), "}\n"...)
		}
		_, err := conn.Conn().PgConn().CopyFrom(tx.ctx, bytes.NewReader(text), "COPY "+m.stage+" FROM STDIN")
		return err
	})
	if err != nil || copied {
		return err
	}
	writes = slices.Clone(writes)
	for i, w := range writes {
		writes[i].values = fmt.Sprintf("%d\x00%d\x00%s", w.serial, w.op, appendElement(nil, "{"+strings.ReplaceAll(w.values[:len(w.values)-1], "\x00", ",")+"}"))
	}
	rows, values := m.unnest(writes)
	return tx.exec(fmt.Sprintf("INSERT INTO %s SELECT %d, c0::bigint, c1::smallint, c2::text[] FROM %s", m.stage, m.id, rows), values...)
}

// unnest returns writes as a relation s of texts c0, c1 and so on, and its parameters.
func (*mirror) unnest(writes []write) (relation string, values []any) {
	columns := make([][]byte, strings.Count(writes[0].values, "\x00"))
	for _, w := range writes {
		for i := range columns {
			var element string
			element, w.values, _ = strings.Cut(w.values, "\x00")
			columns[i] = append(append(columns[i], ','), element...)
		}
	}
	var arrays, names []string
	for i, list := range columns {
		values = append(values, "{"+string(list[1:])+"}")
		arrays, names = append(arrays, fmt.Sprintf("$%d::text[]", i+1)), append(names, fmt.Sprint("c", i))
	}
	return fmt.Sprintf("unnest(%s) s (%s)", strings.Join(arrays, ", "), strings.Join(names, ", ")), values
}

// applyStaged moves the round that has ended from the stage to the target.
func (m *mirror) applyStaged(tx transaction, p plan, swaps bool) error {
	if p.staged.all() == 0 {
		return nil
	}
	round := fmt.Sprintf("FROM %s WHERE sink = %d AND serial BETWEEN %d AND %d", m.stage, m.id, p.from, p.from+p.staged.all()-1)
	columns := make([]string, len(m.types))
	for i := range columns {
		columns[i] = fmt.Sprintf("vals[%d] AS c%d", i+1, i)
	}
	err := m.apply(tx, p.staged, swaps, func(op tables.Op) (string, []any) {
		return fmt.Sprintf("(SELECT %s %s AND op = %d) s", strings.Join(columns, ", "), round, op), nil
	})
	if err != nil {
		return err
	}
	return tx.exec("DELETE " + round)
}

// A collision is a unique or exclusion constraint's refusal of an UPDATE, which checks row by row.
// The rows may only have swapped their values.
type collision struct{ error }

func (c collision) Unwrap() error { return c.error }

// apply writes so many rows, each key once, from relations such as that of unnest. With swaps an
// update deletes all its rows, and then inserts them with their other columns as they were.
func (m *mirror) apply(tx transaction, want counts, swaps bool, of func(tables.Op) (string, []any)) error {
	for _, op := range [...]tables.Op{tables.Delete, tables.Update, tables.Insert} {
		if want[op-tables.Insert] == 0 {
			continue
		}
		rows, values := of(op)
		n, err := tx.count(m.statement(op, rows, swaps), values...)
		switch code := sqlState(err); {
		case op == tables.Update && !swaps && (code == "23505" || code == "23P01"):
			return collision{err}
		case err != nil:
			return err
		case n != want[op-tables.Insert]:
			return m.differs(fmt.Errorf("the job %s %d rows, and that has changed %d: someone has deleted rows from it or from %s, or a trigger or policy skips them",
				[...]string{"inserts", "updates", "deletes"}[op-tables.Insert], want[op-tables.Insert], n, m.of.Held))
		}
	}
	return nil
}

func (m *mirror) statement(op tables.Op, rows string, swaps bool) string {
	c, target := m.of, table(m.of.Table)
	var values, set, key []string
	for i, col := range c.Columns {
		value := fmt.Sprintf("s.c%d::%s", i, m.types[i].bare)
		if values = append(values, value); !slices.Contains(c.Key, col.Name) || len(c.Key) == len(c.Columns) {
			set = append(set, quote(col.Name)+" = "+value)
		}
	}
	for _, name := range c.Key {
		// ANY leaves the planner only the index. It would hash the whole target for each batch.
		i, match := c.column(name), "t.%s = ANY (ARRAY[s.c%d%s])"
		if m.types[i].array {
			match = "t.%s = s.c%d%s"
		}
		key = append(key, fmt.Sprintf(match, quote(name), i, m.types[i].cast()))
	}
	found := rows + " WHERE " + strings.Join(key, " AND ")
	switch {
	case op == tables.Insert:
		return fmt.Sprintf("INSERT INTO %s (%s) SELECT %s FROM %s", target, quote(c.names()...), strings.Join(values, ", "), rows)
	case op == tables.Delete:
		return fmt.Sprintf("DELETE FROM %s t USING %s", target, found)
	case !swaps:
		return fmt.Sprintf("UPDATE %s t SET %s FROM %s", target, strings.Join(set, ", "), found)
	}
	// The count makes the DELETE end before the first row is inserted.
	return fmt.Sprintf("WITH askback_old AS (DELETE FROM %s t USING %s RETURNING %s%s) INSERT INTO %[1]s (%[5]s%[6]s) OVERRIDING SYSTEM VALUE "+
		"SELECT * FROM askback_old WHERE (SELECT count(*) FROM askback_old) > 0",
		target, found, strings.Join(values, ", "), m.qualified, quote(c.names()...), m.others)
}
