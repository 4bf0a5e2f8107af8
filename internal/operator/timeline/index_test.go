package timeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// A task has a queue, and a map that counts for its size.
type task struct {
	store   *state.Store
	entries *state.Map[string, bool]
	x       Index
	q       *Queue
	whole   bool
}

func restored(t *testing.T, from int, chain ...[]byte) *task {
	k := &task{store: state.NewStore()}
	k.entries, k.q = must.Get(state.Open[string, bool](k.store, "entries")), k.x.Queue("due")
	must.Do(t, k.x.Open(k.store, "step", from))
	for _, snapshot := range chain {
		must.Do(t, k.store.Apply(snapshot))
	}
	k.whole = k.q.Load()
	return k
}

func (k *task) finishSnapshot() []byte {
	for !must.Get(k.store.Step(1000)) {
	}
	return k.store.Take()
}

func (k *task) between(s Set, first, last int64) (all []Item) {
	k.x.Each(s, first, last, func(it Item) bool { all = append(all, it); return true })
	return all
}

// A queue and the set of a key do what a sorted slice does. Each snapshot has them as they were when it began.
func TestIndexAgainstASlice(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			const steps = 3000
			r, from, key := rand.New(rand.NewPCG(seed, 0)), []int{0, 7, 100}[seed%3], []byte("key")
			k := restored(t, from)
			var want, frozen []Item
			var chain [][]byte
			count := func(it Item) (n int) {
				for n < len(want) && want[n].before(it) {
					n++
				}
				return n
			}
			for i := int64(0); i < steps || len(want) > 0; i++ {
				at := []int64{i + r.Int64N(9), -i, r.Int64N(3), r.Int64N(steps)}[seed/3]
				k.entries.Put(fmt.Sprint(min(i, 100)), true)
				switch it := (Item{at, r.Uint64N(500), r.Uint64()}); {
				case i < steps && r.IntN(4) > 0 || len(want) == 0:
					want = slices.Replace(want, count(it), count(Item{At: at, Number: it.Number + 1}), it)
					k.q.Put(it)
					k.x.Put(&k.x.Edit(key)[1], it)
				case r.IntN(2) == 0:
					k.q.Delete(want[0])
					k.x.DropWhile(&k.x.Edit(key)[1], func(it Item) bool { return it == want[0] })
					want = want[1:]
				default:
					j := r.IntN(len(want))
					k.q.Delete(want[j])
					k.x.Delete(&k.x.Edit(key)[1], want[j])
					want = slices.Delete(want, j, j+1)
				}
				if first, ok := k.q.First(); ok != (len(want) > 0) || ok && first != want[0] {
					t.Fatalf("step %d: the first is %v", i, first)
				}
				n, end := count(Item{At: at}), count(Item{At: at + 9})
				for _, s := range []Set{k.q.Set(), k.x.Of(key)[1]} {
					if last, ok := k.x.UpTo(s, at-1); ok != (n > 0) || ok && last != want[n-1] || i%7 == 0 && !slices.Equal(k.between(s, at, at+8), want[n:end]) {
						t.Fatalf("step %d: the items around %d are wrong", i, at)
					}
				}
				switch i % 300 {
				case 200:
					k.store.Begin(false)
					frozen = slices.Clone(want)
				case 299:
					chain = append(chain, k.finishSnapshot())
					again := restored(t, from, chain...)
					for _, s := range []Set{again.q.Set(), again.x.Of(key)[1]} {
						if !again.whole || !slices.Equal(again.between(s, Min, End), frozen) {
							t.Fatalf("step %d: the snapshot has other items", i)
						}
					}
				}
			}
			if n := k.x.pages.Len(); n > 0 {
				t.Errorf("%d pages are left", n)
			}
		})
	}
}

// Timers that are set anew all the time leave a bounded queue, and no call looks at more than a few pages of them.
func TestSweep(t *testing.T) {
	const keys, seed = 3000, 1
	r, k, looks := rand.New(rand.NewPCG(seed, 0)), restored(t, 100), 0
	Follow(k.q, k.entries)
	has := k.q.has
	k.q.has = func(n uint64) bool { looks++; return has(n) }
	for i := range int64(50 * keys) {
		key := strconv.Itoa(r.IntN(1 + r.IntN(keys)))
		k.entries.Delete(key)
		k.entries.Put(key, true)
		looks = 0
		if k.q.Add(i+r.Int64N(2)*r.Int64N(keys), uint64(i)); looks > sweeps*maxWidth || k.x.pages.Len()*maxWidth > 5*keys {
			t.Fatalf("seed %d, step %d: %d entries were looked at, and there are %d pages", seed, i, looks, k.x.pages.Len())
		}
	}
	if live := slices.DeleteFunc(k.between(k.q.Set(), Min, End), func(it Item) bool { return !has(it.Number) }); len(live) != k.entries.Len() {
		t.Errorf("seed %d: %d items of %d entries", seed, len(live), k.entries.Len())
	}
}

// Taking from the front and adding at the back changes a few pages, however long the queue is.
func TestIncrementIsSmall(t *testing.T) {
	k := restored(t, 100)
	for i := range int64(100_000) {
		k.entries.Put(strconv.FormatInt(i%100, 10), true)
		k.q.Add(i, 0)
	}
	k.store.Begin(true)
	full := len(k.finishSnapshot())
	for range 100 {
		first, _ := k.q.First()
		k.q.Postpone(first, first.At+100_000)
	}
	k.store.Begin(false)
	if n := len(k.finishSnapshot()); n > full/100 {
		t.Errorf("an increment has %d bytes, and all has %d", n, full)
	}
}
