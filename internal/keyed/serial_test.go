package keyed_test

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

type serialStore struct{ *state.Store }

func (s serialStore) State() *state.Store { return s.Store }

// A serial map behaves as any other, over many pages and restores. It has no index until a key is out of turn.
func TestSerial(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s *state.Store
		var m *state.Map[uint64, uint64]
		open := func() {
			s = state.NewStore()
			m, _ = state.Open[uint64, uint64](serialStore{s}, "values")
			(*keyed.Map)(m).Serial()
		}
		open()
		want, inTurn, chain := map[uint64]uint64{}, true, [][]byte(nil)
		add := func(key uint64) {
			_, there := want[key]
			inTurn = inTurn && (there || key == m.NextNumber()+1)
			*m.Entry(key) += key
			want[key] += key
		}
		for range 12 {
			n := rapid.SampledFrom([]uint64{1, 10, keyed.PageSize - 1, 2 * keyed.PageSize}).Draw(t, "n")
			some := rapid.Uint64Range(0, m.NextNumber()+2).Draw(t, "key")
			switch rapid.SampledFrom([]string{"append", "delete", "restore", "change"}).Draw(t, "what") {
			case "append":
				for range n {
					add(m.NextNumber() + 1)
				}
			case "delete":
				spared := rapid.SampledFrom([]uint64{1 << 40, 20}).Draw(t, "spared")
				for key := some; key < some+n; key++ {
					if _, there := want[key]; key%spared != 0 {
						if delete(want, key); m.Delete(key) != there {
							t.Fatalf("Delete(%d) is %t", key, !there)
						}
					}
				}
			case "change":
				add(some)
			case "restore":
				s.Begin(false)
				if done, err := s.Step(1 << 30); !done {
					t.Fatal(err)
				}
				chain = append(chain, s.Take())
				open()
				for _, data := range chain {
					if err := s.Apply(data); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		for key := range m.NextNumber() + 3 {
			if got, _ := m.Get(key); got != want[key] {
				t.Fatalf("key %d has %d, want %d", key, got, want[key])
			}
		}
		if !maps.Equal(maps.Collect(m.All()), want) || inTurn && !(*keyed.Map)(m).Inside().Omitted {
			t.Fatalf("%d entries, want %d; all in turn: %t; no index: %t", m.Len(), len(want), inTurn, (*keyed.Map)(m).Inside().Omitted)
		}
	})
}
