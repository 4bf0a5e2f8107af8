package disk_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

type lists = state.Map[string, []int]

// useLists makes the changes of one call, in every way that a user has.
func useLists(m *lists, seed uint64, keys int) {
	r := rand.New(rand.NewPCG(seed, 0))
	for range 1 + r.IntN(1+r.IntN(40)) {
		key := fmt.Sprint(r.IntN(keys))
		switch r.IntN(8) {
		case 0, 1, 2:
			list := m.Entry(key)
			*list = append(*list, r.IntN(100))
		case 3, 4:
			m.Delete(key)
		case 5:
			if list, ok := m.Get(key); ok {
				list[0]++
			}
		case 6:
			if _, _, list := m.From(r.Uint64N(m.NextNumber() + 1)); list != nil {
				(*list)[0]++
			}
		default:
			for _, list := range m.All() {
				list[0]++
				break
			}
		}
	}
}

func listed(m *lists) []string {
	all := []string{fmt.Sprint(m.Len(), m.NextNumber())}
	for r := (*keyed.Map)(m).From(0); r.Value != nil; r = (*keyed.Map)(m).From(r.Number + 1) {
		all = append(all, fmt.Sprint(r.Number, " ", r.Text, *(*[]int)(r.Value)))
	}
	return all
}

// A map whose failed calls are undone equals one that never had them, in values, order and numbers. So do its
// snapshots, whether they were frozen before such a call or after it. They also hold all changes through Get and All.
func TestUndoneCallsLeaveNoTrace(t *testing.T) {
	for _, cache := range []int64{0, 1, 4 << 10, 1 << 20} {
		for _, keys := range []int{6, 400} {
			t.Run(fmt.Sprint("cache ", cache, ", keys ", keys), func(t *testing.T) {
				j := newJob(t, nil)
				if cache > 0 {
					j.disk = withCache(cache)
				}
				checkUndo(t, j, keys)
			})
		}
	}
}

func checkUndo(t *testing.T, j *job, keys int) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	want := must.Get(state.Open[string, []int](state.NewStore(), "lists"))
	k := j.start()
	m := must.Get(state.Open[string, []int](k, "lists"))
	for range 6 {
		store := (*keyed.Store)(k.Store)
		journal := store.Journal()
		call := func(mayCommit bool) {
			seed := r.Uint64()
			journal.Begin()
			useLists(m, seed, keys)
			if mayCommit && r.IntN(2) == 0 {
				journal.Commit()
				useLists(want, seed, keys)
			} else {
				journal.Undo()
			}
			store.Tidy()
		}
		for range 3 {
			for range 20 {
				call(true)
			}
			for k.freeze(false); k.frozen; {
				call(false)
				if !must.Get(k.work(64)) {
					<-k.woken
				}
			}
			if got, want := listed(m), listed(want); !slices.Equal(got, want) {
				t.Fatalf("got  %q\nwant %q", got, want)
			}
		}
		k.log.Close()
		k = j.start()
		m = must.Get(state.Open[string, []int](k, "lists"))
		must.Do(t, k.restore())
		if got, want := listed(m), listed(want); !slices.Equal(got, want) {
			t.Fatalf("restored %q\nwant     %q", got, want)
		}
	}
}

// A call can write through all that it has got, however many entries it uses meanwhile. One that passes all entries
// does not keep them in memory.
func TestLoansLastForACall(t *testing.T) {
	const keys, size = 1500, 64 << 10
	k := newJob(t, withCache(1<<20)).start()
	m := must.Get(state.Open[int, []byte](k, "blobs"))
	for key := range keys {
		m.Put(key, make([]byte, size))
	}
	store := (*keyed.Store)(k.Store)
	store.Loans().Open()
	pointer := m.Entry(0)
	slice, _ := m.Get(1)
	most := 0
	for key, blob := range m.All() {
		blob[1] = 1
		(*m.Entry(key))[2] = 2
		most = max(most, store.Size())
	}
	*pointer, slice[0] = []byte{7, 1, 2}, 7
	store.Loans().Close()
	if most > keys*size/2 {
		t.Errorf("the loop kept %d MiB", most>>20)
	}
	for key, blob := range m.All() {
		if (blob[0] == 7) != (key < 2) || blob[1] != 1 || blob[2] != 2 {
			t.Fatalf("key %d begins with %v", key, blob[:3])
		}
	}
	if size := store.Size(); size > 4<<20 {
		t.Errorf("%d MiB are cached after the call", size>>20)
	}
}
