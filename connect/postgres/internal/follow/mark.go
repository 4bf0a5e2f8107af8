package follow

import (
	"cmp"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// A member is a partition or a label of an enum. The shape of a table is a sum that has a term for each, so
// that a mark can be compared with the table as it was before the newest ones came.
type member struct {
	sum      uint32
	age      uint32 // in transactions
	harmless bool   // its coming has changed no row without the log
}

// mark returns what the rows of the table depend on, beside its log. For a stream that is only whether the log has gaps.
func (t *source) mark() mark {
	shape, versions := []any{t.OID, t.Membership}, []any{}
	if t.Stream {
		for _, name := range t.Key {
			versions = append(versions, t.column(name).Number, t.column(name).Type)
		}
		return mark{
			Step: t.id(), Shape: checksum(shape...), Columns: checksum(versions...), File: t.widths(), Basis: t.basis(),
		}
	}
	shape = append(shape, t.Key)
	for _, c := range t.readColumns() {
		// A length or a precision is left out: values change with it only by a rewrite.
		declared, inner := c.Declared, c.Inner
		if declared == pgtype.VarcharOID {
			declared = pgtype.TextOID
		}
		if c.Labels != nil {
			inner = ""
		}
		shape = append(shape, c.Name, c.Number, declared, c.Collation, inner+c.Monetary)
		versions = append(versions, c.Version)
	}
	m := mark{Step: t.id(), Shape: checksum(t.withFields(shape)...), Columns: checksum(versions...), File: t.File}
	for _, each := range t.members() {
		m.Shape += each.sum
	}
	return m
}

// readColumns returns the columns that the target reads, by their names.
func (t *source) readColumns() (all []column) {
	for _, name := range slices.Sorted(slices.Values(t.read)) {
		all = append(all, t.column(name))
	}
	return all
}

func (t *source) withFields(shape []any) []any {
	for _, f := range t.Fields {
		shape = append(shape, f.Column, f.Name, typeText(f.Type, 0))
	}
	return shape
}

// silentParts returns the parts whose files count. The log does not tell of a truncated partition, nor of a time
// in which a table was unlogged. A table that its publication names cannot be that.
func (t *source) silentParts() []part {
	if t.Kind == "p" || !t.Listed {
		return t.Parts
	}
	return nil
}

// members returns those of a table, the newest first.
func (t *source) members() (all []member) {
	for _, p := range t.silentParts() {
		all = append(all, member{checksum(p.OID, p.File, p.Attach), uint32(p.Age), p.Harmless})
	}
	for _, c := range t.readColumns() {
		for _, l := range c.Labels {
			all = append(all, member{checksum(c.Number, l.OID, l.Text), uint32(l.Age), true})
		}
	}
	slices.SortFunc(all, func(a, b member) int { return cmp.Compare(a.age, b.age) })
	return all
}

// continues reports whether rows that were copied under a mark are those of the table, whose mark is now.
func (t *source) continues(was, now mark) bool {
	if t.Stream {
		return was.Shape == now.Shape
	}
	if was.Columns != now.Columns && was.File != now.File {
		return false
	}
	return t.cameHarmlessly(was.Shape, now.Shape) || was.Shape == t.shapeIn03()
}

// cameHarmlessly reports whether two sums differ at most by the newest harmless members.
func (t *source) cameHarmlessly(was, now uint32) bool {
	for _, m := range t.members() {
		if now != was && m.harmless {
			now -= m.sum
		}
	}
	return now == was
}

// shapeIn03 returns the shape that release 0.3 has stored for the table.
func (t *source) shapeIn03() uint32 {
	shape := []any{t.OID, t.Membership, t.Key}
	for _, c := range t.readColumns() {
		shape = append(shape, c.Name, c.Number, c.Type, c.Inner)
	}
	shape = t.withFields(shape)
	for _, p := range t.silentParts() {
		shape = append(shape, p.OID, p.File, p.Attach)
	}
	return checksum(shape...)
}
