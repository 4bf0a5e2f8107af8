package disk_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// Few absent keys are read, in a restored task too, and while the filters of several maps compete for room.
func TestAbsentKeysAreNotRead(t *testing.T) {
	const n, cache = 30_000, 512 << 10
	j := newJob(t, withCache(cache))
	j.fileSize = 1 << 20
	for round := range 2 {
		k := j.start()
		var all []*state.Map[int, int]
		for i := range 3 {
			all = append(all, must.Get(state.Open[int, int](k, fmt.Sprint("map", i))))
		}
		if round > 0 {
			must.Do(t, k.restore())
		}
		for i, m := range all {
			for key := round * n; key < (round+1)*n; key++ {
				m.Put(key*7919%(2*n+1), key)
			}
			if reads := (*keyed.Map)(m).Misses(); reads > n/10 {
				t.Errorf("round %d, map %d: %d reads for %d new keys", round, i, reads, n)
			}
		}
		if size := k.Size(); size > cache*5/4 {
			t.Errorf("round %d: caches and filters take %d bytes", round, size)
		}
		for i, m := range all {
			for key := 0; key < (round+1)*n; key += 7 {
				if v, ok := m.Get(key * 7919 % (2*n + 1)); !ok || v != key {
					t.Fatalf("round %d, map %d: entry %d is %d, %v", round, i, key, v, ok)
				}
			}
		}
		must.Do(t, k.snapshot())
		k.log.Close()
	}
}

func TestUnorderedMap(t *testing.T) {
	j := newJob(t, withCache(16<<10))
	var want []string
	for round := range 4 {
		k := j.start()
		m := must.Get(state.Open[string, int](k, "set"))
		if (*keyed.Map)(m).Unordered(); round > 0 {
			must.Do(t, k.restore())
		}
		if round == 2 {
			(*keyed.Store)(k.Store).RawMaps(true)[0].Clear()
			want = nil
		}
		for i := range 1000 {
			key := fmt.Sprint(i*37%1000, "/", round)
			if m.Put(key, i); i%10 == 0 {
				m.Delete(key)
			} else if want = append(want, key); i%100 == 1 {
				m.Delete(want[0])
				want = want[1:]
			}
		}
		must.Do(t, k.snapshot())
		var got []string
		(*keyed.Map)(m).Keys(nil, func(key []byte) bool { got = append(got, string(key)); return true })
		if !slices.Equal(got, slices.Sorted(slices.Values(want))) || m.Len() != len(want) {
			t.Fatalf("round %d: %d keys, and Len is %d: want %d", round, len(got), m.Len(), len(want))
		}
		k.log.Close()
	}
}
