package keyed_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// AtEach and EntryEach do what At and Entry do, also when their loop deletes entries, and increments hold their changes.
func TestEach(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, s := rand.New(rand.NewPCG(seed, 0)), state.NewStore()
			texts, numbers := must.Get(state.Open[string, int](s, "texts")), must.Get(state.Open[int32, int](s, "numbers"))
			wantTexts, wantNumbers := newTwin[string, int](), newTwin[int32, int]()
			chain := [][]byte{snap(t, s, true)}
			for range 30 {
				var keys []int32
				var words [][]byte
				for range r.IntN(4 * keyed.GroupSize) {
					k := r.Int32N(4<<seed) - 2
					// Keys that differ in the zeros at their end have the same hash.
					keys, words = append(keys, k), append(words, append(fmt.Append(nil, k), make([]byte, r.IntN(10))...))
				}
				yielded := 0
				for i, v := range texts.AtEach(words) {
					*v += i
					wantTexts.put(string(words[i]), wantTexts.vals[string(words[i])]+i)
					yielded++
				}
				for i, v := range numbers.EntryEach(keys) {
					*v += i
					wantNumbers.put(keys[i], wantNumbers.vals[keys[i]]+i)
					if yielded++; r.IntN(20) == 0 {
						next := keys[(i+1)%len(keys)]
						numbers.Delete(next)
						wantNumbers.delete(next)
					}
				}
				if yielded != 2*len(keys) {
					t.Fatalf("%d values for twice %d keys", yielded, len(keys))
				}
				chain = append(chain, snap(t, s, false))
			}
			for range texts.AtEach([][]byte{[]byte("first"), []byte("second")}) {
				wantTexts.put("first", 0)
				break
			}
			same(t, texts, wantTexts)
			same(t, numbers, wantNumbers)
			again := restore(t, append(chain, snap(t, s, false))...)
			same(t, must.Get(state.Open[string, int](again, "texts")), wantTexts)
			same(t, must.Get(state.Open[int32, int](again, "numbers")), wantNumbers)
		})
	}
}

// A snapshot within the loop moves entries without a deletion.
func TestEachWhileSwept(t *testing.T) {
	s := state.NewStore()
	m := must.Get(state.Open[int, int](s, "m"))
	for k := range 3 * int(keyed.PageSize) {
		*m.Entry(k) = k
	}
	snap(t, s, true)
	for k := 4; k < 3*int(keyed.PageSize)-1; k++ {
		m.Delete(k)
	}
	moves := (*keyed.Map)(m).Inside().Moves
	for i, v := range m.EntryEach([]int{0, 1, 2, 3}) {
		if *v != i {
			t.Errorf("key %d has %d", i, *v)
		}
		snap(t, s, false)
	}
	if (*keyed.Map)(m).Inside().Moves == moves {
		t.Error("nothing has moved")
	}
}

// A new key moves the page of a small map, with the entries that its group has found.
func TestEachWhileGrowing(t *testing.T) {
	m := must.Get(state.Open[int, int](state.NewStore(), "m"))
	m.Put(0, 0)
	var keys []int
	for k := range keyed.GroupSize / 2 {
		keys = append(keys, k+1, 0)
	}
	for _, v := range m.EntryEach(keys) {
		*v++
	}
	if got, _ := m.Get(0); got != keyed.GroupSize/2 {
		t.Errorf("key 0 was counted %d times, want %d", got, keyed.GroupSize/2)
	}
}
