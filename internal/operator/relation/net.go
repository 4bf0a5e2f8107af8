package relation

import (
	"bytes"
	"slices"
)

// A net adds up changes of encoded rows within one call of a kernel, so that opposite ones are never emitted.
type net struct {
	rows    []byte
	entries []netEntry
}

// A netEntry is a change of the row rows[from:to].
type netEntry struct {
	from, to int
	n        int64
}

func (t *net) reset() { t.rows, t.entries = t.rows[:0], t.entries[:0] }

// add copies the row.
func (t *net) add(row []byte, n int64) {
	t.entries = append(t.entries, netEntry{len(t.rows), len(t.rows) + len(row), n})
	t.rows = append(t.rows, row...)
}

func (t *net) row(e netEntry) []byte { return t.rows[e.from:e.to] }

// sums returns one entry for each row whose changes do not cancel, in the order of the rows' bytes.
func (t *net) sums() []netEntry {
	slices.SortFunc(t.entries, func(a, b netEntry) int { return bytes.Compare(t.row(a), t.row(b)) })
	sums := t.entries[:0]
	for _, e := range t.entries {
		last := len(sums) - 1
		if last >= 0 && bytes.Equal(t.row(sums[last]), t.row(e)) {
			sums[last].n += e.n
		} else {
			sums = append(sums, e)
		}
	}
	t.entries = slices.DeleteFunc(sums, func(e netEntry) bool { return e.n == 0 })
	return t.entries
}
