package follow

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// A basis is what the rows of a stream's table depend on, beside its log. A table is copied again when that
// changes. A stream cannot take back what it has emitted, so it fails. The sums are short: a position has 4 KiB.
type basis struct {
	Parts uint32 // a sum with a term for each of silentParts; 0 if the basis is unknown
	// Values stands for the columns that the target reads. It is comparable while Reads, their names, is the same.
	Reads, Values uint16
	// The table was rewritten if both have changed; see mark.
	Versions, File uint16
}

// basisBytes is the length of a basis in a mark.
const basisBytes = 12

func (t *source) basis() basis {
	var names, values, versions []any
	for _, c := range t.readColumns() {
		names = append(names, c.Name)
		values = append(values, c.Number)
		versions = append(versions, c.Version)
	}
	b := basis{
		Parts: 1, Reads: uint16(checksum(names...)), Values: uint16(checksum(values...)),
		Versions: uint16(checksum(versions...)), File: uint16(checksum(t.File)),
	}
	for _, m := range t.members() {
		b.Parts += m.sum
	}
	return b
}

// widths sums up the types of the columns that the target reads. The low half grows when an integer or a numeric gets
// a type that needs no rounding, and the high half stands for all else.
func (t *source) widths() uint32 {
	var others []any
	var width uint16
	for _, c := range t.readColumns() {
		others = append(others, c.Name)
		switch c.Declared {
		case pgtype.Int2OID:
			width++
		case pgtype.Int4OID:
			width += 2
		case pgtype.Int8OID:
			width += 3
		case pgtype.NumericOID:
			width += numericWidth(c.Modifier)
		default:
			others = append(others, c.Declared)
		}
	}
	return checksum(others...)<<16 | uint32(width)
}

// numericWidth grows with the scale of a numeric. It is above that of the integers, unless the scale is negative.
func numericWidth(modifier int) uint16 {
	const base, bits, negative = 4, 0x7ff, 0x400
	scale := uint16(modifier-base) & bits
	switch {
	case modifier < 0: // it keeps all decimals
		return 4 + negative
	case scale >= negative:
		return 0
	}
	return 4 + scale
}

// widens reports whether the types of a stream's table differ from those of an earlier mark by wider numbers.
func (m *mark) widens(was mark) bool {
	return was.File != 0 && m.File>>16 == was.File>>16 && m.File > was.File
}

// unsentSince returns how the rows of a stream's table may have changed without the log, or "".
func (t *source) unsentSince(was basis) string {
	switch now := t.basis(); {
	case was.Parts == 0:
	case was.Versions != now.Versions && was.File != now.File:
		return "it was rewritten by a change of its columns"
	case was.Reads == now.Reads && was.Values != now.Values:
		return "a column was replaced"
	case !t.cameHarmlessly(was.Parts, now.Parts):
		return "it or one of its partitions was attached, detached, truncated or rewritten, " +
			"or a label of an enum renamed"
	}
	return ""
}

// checkUnsent compares a stream's table with its stored basis, and may change its new mark. The log may yet explain a
// difference by a TRUNCATE. So the mark keeps its basis, and the reader fails when it has read the log up to now.
func (r *reader) checkUnsent(ctx context.Context, t, before *source, stored mark, m *mark) error {
	was, widened := stored.Basis, m.widens(stored)
	if widened { // the catalog does not tell whether USING has changed the values too
		was.Versions = m.Basis.Versions
	}
	why := t.unsentSince(was)
	if why == "" || !r.refusesRisks() {
		return nil
	}
	// After a start the earlier files are not known. The first file of a part has the number of the part.
	first := slices.Clone(t.Parts)
	for i := range first {
		first[i].File = first[i].OID
	}
	for _, earlier := range [][]part{before.Parts, first} {
		if was.Versions != m.Basis.Versions { // a change of a column may have made the files
			break
		}
		kept, err := r.withoutCompaction(ctx, t, earlier, widened)
		if err != nil {
			return err
		}
		why = kept.unsentSince(was)
		if why == "" {
			return nil
		}
	}
	const text = "step %q emits nothing for rows of table %s that have changed outside of the log: %s"
	switch {
	case m.Stage == copying:
		m.Stage = due
	case r.AcceptLoss:
		warn(ctx, text+"; AcceptLoss goes on", t.Step, t.Name, why)
	default:
		if r.unsent == nil {
			r.unsent = map[int]error{}
		}
		m.Basis = was
		r.unsent[t.index] = refuse(text+". To go on without these changes, set FollowConfig.AcceptLoss. "+
			"To get all rows again, set FollowConfig.Slot to a new name", t.Step, t.Name, why)
		return r.stamp(ctx)
	}
	return nil
}

// withoutCompaction returns a table in which the parts that VACUUM FULL or CLUSTER has rewritten have the files that
// they had before. Only these two commands put rows into a new file that are older than the file. But its age is
// known only by its row in pg_class, which a later command may have updated. A rewrite for a wider type counts too.
func (r *reader) withoutCompaction(ctx context.Context, t *source, before []part, widened bool) (*source, error) {
	const query = "SELECT EXISTS (SELECT FROM ONLY %s WHERE age(xmin) > " +
		"(SELECT age(xmin) FROM pg_class WHERE oid = %d)) AS older"
	kept := *t
	kept.Parts = slices.Clone(t.Parts)
	for _, old := range before {
		i := slices.IndexFunc(t.Parts, func(p part) bool { return p.OID == old.OID && p.File != old.File })
		if i < 0 {
			continue
		}
		rewrote := func(c column) bool { return c.XID == t.Parts[i].Written.XID }
		if widened && slices.ContainsFunc(t.readColumns(), rewrote) {
			kept.Parts[i].File = old.File
			continue
		}
		var rows struct{ Older bool }
		err := r.db.get(ctx, &rows, fmt.Sprintf(query, t.Parts[i].Name, old.OID))
		if err != nil && sqlState(err) != "42501" { // the role need not have the right to read a partition
			return nil, err
		}
		if rows.Older {
			kept.Parts[i].File = old.File
		}
	}
	return &kept, nil
}

// explainTruncation precedes a TRUNCATE in the log of a stream's table. That empties the stream's table too, so the
// new files are its basis, unless a later transaction has changed a part.
func (r *reader) explainTruncation(ctx context.Context, target int) error {
	if err := r.awaitCommit(ctx); err != nil {
		return err
	}
	if err := r.review(ctx); err != nil {
		return err
	}
	t := r.tables[target]
	later := func(p part) bool { return p.Written.XID != r.xid && !p.Written.precedes(r.xid) }
	if !slices.ContainsFunc(t.Parts, later) {
		r.edit().Marks[target].Basis = t.basis()
		delete(r.unsent, target)
	}
	return nil
}
