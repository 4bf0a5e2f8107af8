package task

import (
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// How many panics fail a task without a policy; 0: none do.
func TestPanicsUntilFinal(t *testing.T) {
	for name, c := range map[string]struct {
		nth  func(n uint64) (seq, sum, from uint64)
		want uint64
	}{
		"one tuple, with progress":              {func(n uint64) (_, _, _ uint64) { return 7, 7, n }, 2},
		"one id, and no tuple comes again":      {func(n uint64) (_, _, _ uint64) { return 7, n, 0 }, 0},
		"equal bytes, and no tuple comes again": {func(n uint64) (_, _, _ uint64) { return n, 7, 0 }, 0},
		"equal bytes, with progress":            {func(n uint64) (_, _, _ uint64) { return n, 7, n }, 0},
		"equal bytes":                           {func(n uint64) (_, _, _ uint64) { return n, 7, 1 }, bytesPanics},
		"one id":                                {func(n uint64) (_, _, _ uint64) { return 7, n, 1 }, idPanics},
		"two ids in turn":                       {func(n uint64) (_, _, _ uint64) { return 7 + n%2, n, 1 }, maxPoison + 1},
		"strangers, with progress":              {func(n uint64) (_, _, _ uint64) { return n, n, n }, 0},
	} {
		var p Panics
		var got uint64
		for n := uint64(1); n <= maxPoison+2 && got == 0; n++ {
			seq, sum, from := c.nth(n)
			p.at = suspect{id: msgid.ID{Seq: msgid.Seq(seq)}, sum: sum, from: from}
			if p.Ended(&topology.Operator{}, &bolt.TupleError{ID: p.at.id, Err: &bolt.PanicError{}}) {
				got = n
			}
		}
		if got != c.want {
			t.Errorf("%s: final at panic %d, want %d", name, got, c.want)
		}
	}
}
