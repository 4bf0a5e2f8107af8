package keyed_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// A replica is the naive copy of a map that a watch keeps.
type replica struct {
	watch  *keyed.Watch
	values map[string]int64
	order  map[string]uint64
	next   uint64
	round  bool
}

func newReplica(t *testing.T, m *keyed.Map) *replica {
	r := &replica{values: map[string]int64{}, order: map[string]uint64{}}
	r.watch = m.Watch(func(row keyed.Row) {
		if _, ok := r.values[row.Text]; !ok {
			t.Fatalf("%q is gone, and was never yielded", row.Text)
		}
		delete(r.values, row.Text)
		delete(r.order, row.Text)
	})
	return r
}

// follow copies the most entries, and reports whether the round is over.
func (r *replica) follow(t *testing.T, most int) bool {
	if !r.round {
		r.watch.Begin()
	}
	r.round = !r.watch.Round(func(row keyed.Row, again bool) bool {
		if _, had := r.values[row.Text]; had != again {
			t.Fatalf("%q is yielded again: %v, and was yielded before: %v", row.Text, again, had)
		}
		if r.values[row.Text] = *(*int64)(row.Value); !again {
			r.order[row.Text], r.next = r.next, r.next+1
		}
		most--
		return most > 0
	})
	return !r.round
}

// check ends the copy, which must then be the map, in its order.
func (r *replica) check(t *testing.T, m *state.Map[string, int64]) {
	pending, yielded := r.watch.Pending(), 0
	for r.round = false; !r.follow(t, 1); yielded++ {
	}
	if yielded != pending || r.watch.Pending() != 0 || len(r.values) != m.Len() {
		t.Fatalf("%d entries were pending, %d yielded, %d are pending now; the copy has %d of %d", pending, yielded, r.watch.Pending(), len(r.values), m.Len())
	}
	var order []uint64
	for key, v := range m.All() {
		if got, ok := r.values[key]; !ok || got != v {
			t.Fatalf("%q is %d in the copy (%v), want %d", key, got, ok, v)
		}
		order = append(order, r.order[key])
	}
	if !slices.IsSorted(order) {
		t.Fatal("the copy has another order")
	}
}

// Watches that begin and end at any time copy a map that changes, is snapshot and is tidied. Its snapshots are those of a map without a watch.
func TestWatch(t *testing.T) {
	for seed := range uint64(3) {
		t.Run("seed "+strconv.FormatUint(seed, 10), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			stores := []*state.Store{state.NewStore(), state.NewStore()}
			maps := []*state.Map[string, int64]{must.Get(state.Open[string, int64](stores[0], "m")), must.Get(state.Open[string, int64](stores[1], "m"))}
			watched, keys := maps[0], []int{40, 3 * keyed.PageSize}[min(seed%3, 1)]
			var replicas [3]*replica
			for range 1500 {
				first, n, stride, i := r.IntN(keys), 1+r.IntN(1+r.IntN(keys/4)), 1+r.IntN(2), r.IntN(len(replicas))
				switch op := r.IntN(20); {
				case op < 6:
					var some [][]byte
					for k := range n {
						some = append(some, strconv.AppendInt(nil, int64((first+k*stride)%keys), 10))
					}
					for _, m := range maps {
						change(m, some, op)
					}
				case op < 10:
					if a, b := snapshotSome(stores[0], op, n), snapshotSome(stores[1], op, n); !slices.Equal(a, b) {
						t.Fatal("a watch has changed a snapshot")
					}
				case replicas[i] == nil:
					replicas[i] = newReplica(t, (*keyed.Map)(watched))
				case op == 10:
					if replicas[i].check(t, watched); n%2 == 0 {
						replicas[i].watch.Close()
						replicas[i] = nil
					}
				case op == 11 && n%4 == 0:
					replicas[i].watch.Close()
					replicas[i] = nil
				case op == 11:
					(*keyed.Map)(watched).Revise((*keyed.Map)(watched).From(r.Uint64N(watched.NextNumber() + 1)).Number)
				default:
					replicas[i].follow(t, n)
				}
			}
			if keys > keyed.PageSize && (*keyed.Map)(watched).Inside().Moves < 5 {
				t.Errorf("entries have moved %d times only", (*keyed.Map)(watched).Inside().Moves)
			}
		})
	}
}

func change(m *state.Map[string, int64], keys [][]byte, how int) {
	if how == 0 {
		for _, v := range m.AtEach(keys) {
			*v++
		}
		return
	}
	for _, key := range keys {
		if how < 3 {
			*m.At(key)++
		} else {
			m.Delete(string(key))
		}
	}
}

// snapshotSome begins, aborts or carries on a snapshot, and returns it if it is done.
func snapshotSome(s *state.Store, how, n int) []byte {
	switch {
	case how == 6 && n%3 == 0:
		s.Abort()
	case (*keyed.Store)(s).Idle():
		s.Begin(n%5 == 0)
	default:
		must.Get(s.Step(10 * n))
	}
	return s.Take()
}

func TestWatchAllocatesNothingForAChange(t *testing.T) {
	m := must.Get(state.Open[uint64, int64](state.NewStore(), "m"))
	for k := range uint64(2 * keyed.PageSize) {
		m.Put(k, 0)
	}
	w := (*keyed.Map)(m).Watch(func(keyed.Row) {})
	w.Begin()
	w.Round(func(keyed.Row, bool) bool { return true })
	if n := testing.AllocsPerRun(1, func() {
		for k := range uint64(2 * keyed.PageSize) {
			*m.Entry(k)++
		}
		w.Begin()
	}); n > 0 || w.Pending() != 2*keyed.PageSize {
		t.Errorf("%v allocations, and %d entries are pending", n, w.Pending())
	}
}
