package bag

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

type model map[string]map[string]int64

func (m model) clone() model {
	c := model{}
	for key, items := range m {
		c[key] = maps.Clone(items)
	}
	return c
}

func (m model) check(t *testing.T, b *Bags, sought string) {
	t.Helper()
	var c Cursor
	for key, weights := range m {
		items := slices.Sorted(maps.Keys(weights))
		from, _ := slices.BinarySearch(items, sought)
		c.Seek(b, []byte(key), []byte(sought))
		for _, item := range items[from:] {
			if !c.Valid() || string(c.Item) != item || c.Weight != weights[item] {
				t.Fatalf("key %q: at %q × %d, want %q × %d", key, c.Item, c.Weight, item, weights[item])
			}
			c.Next()
		}
		if c.Valid() || b.Empty([]byte(key)) != (len(items) == 0) || b.Weight([]byte(key), []byte(sought)) != weights[sought] {
			t.Fatalf("key %q has other items than its %d", key, len(items))
		}
		if c.Last(b, []byte(key)); c.Valid() != (len(items) > 0) || c.Valid() && string(c.Item) != items[len(items)-1] {
			t.Fatalf("key %q: the last item is not %q", key, c.Item)
		}
	}
}

// Snapshots are encoded while the bags change, so a node whose memory is used again too early would show.
func TestAgainstMaps(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	for _, size := range []int{16, 64, 640} {
		store := state.NewStore()
		b, m := must.Get(Open(store, "bags", size)), model{"": {}, "a": {}, "b": {}}
		item := func() string {
			return strings.Repeat("x", r.IntN(2)*r.IntN(2)*150) + "0123456789"[r.IntN(10):][:1] + "abcdefghijklmnop"[r.IntN(17):]
		}
		for round := range 60 {
			frozen := m.clone()
			store.Begin(true)
			for range 300 {
				key, it := []string{"", "a", "b"}[r.IntN(3)], []string{item(), ""}[r.IntN(50)/49]
				n := 1 + r.Int64N(200)
				if was := m[key][it]; was != 0 && r.IntN(3) > 0 {
					n = -was
				} else if round%20 >= 10 { // the bags shrink
					continue
				}
				if m[key][it] += n; b.Add([]byte(key), []byte(it), n) != m[key][it] {
					t.Fatalf("Add returns another weight than %d", m[key][it])
				}
				if m[key][it] == 0 {
					delete(m[key], it)
				}
			}
			if r.IntN(15) == 0 {
				b.Clear([]byte("a"))
				clear(m["a"])
			}
			m.check(t, b, item())
			for !must.Get(store.Step(100)) {
			}
			restored := state.NewStore()
			must.Do(t, restored.Apply(store.Take()))
			frozen.check(t, must.Get(Open(restored, "bags", size)), "")
		}
		for key, weights := range m {
			for it, n := range weights {
				b.Add([]byte(key), []byte(it), -n)
			}
		}
		if n := store.Len(); n != 0 {
			t.Errorf("leaves of %d bytes: %d nodes are left of empty bags", size, n)
		}
	}
}

func TestLargeItemsMakeNoDeepTree(t *testing.T) {
	b := must.Get(Open(state.NewStore(), "bags", 64))
	for i := range 1024 {
		b.Add(nil, append(make([]byte, 1000), byte(i>>8), byte(i)), 1)
	}
	if height := b.root(nil).height(); height > 10 {
		t.Errorf("height %d", height)
	}
}
