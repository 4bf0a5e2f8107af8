package order

import (
	"maps"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
)

// Leftover returns the table by which a step that holds no values any more imports those of its
// Order, and the function that passes them on as that would have.
func Leftover(t *operator.Type, to func(operator.Ref)) (_ *operator.Table, release func()) {
	type held struct {
		place []int64 // time, rank and serial
		value operator.Ref
	}
	values := map[int64]held{}
	table := &operator.Table{Name: savepoint.Held, Type: operator.AsSent(t.Type), Notes: 3, Identity: 1,
		Import: func(_ []byte, v operator.Ref, notes []int64) {
			h := held{[]int64{notes[1], notes[2], notes[0]}, t.Make()}
			t.Set(h.value, v)
			values[notes[0]] = h
		},
		Remove: func(_ []byte, notes []int64) { delete(values, notes[0]) },
	}
	return table, func() {
		for _, h := range slices.SortedFunc(maps.Values(values), func(a, b held) int { return slices.Compare(a.place, b.place) }) {
			to(h.value)
		}
		values = nil
	}
}
