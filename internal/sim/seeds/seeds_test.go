package seeds

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestSweep(t *testing.T) {
	for _, parallel := range []int{0, 1, 3} {
		var got []uint64
		err := Sweep(7, 20, parallel, func(seed uint64) (uint64, error) { return seed, nil }, func(seed uint64) bool {
			got = append(got, seed)
			return true
		})
		slices.Sort(got)
		if err != nil || len(got) != 20 || got[0] != 7 || got[19] != 26 {
			t.Errorf("parallel %d: %v, %v", parallel, got, err)
		}
	}
	calls := 0
	if err := Sweep(1, 1000, 1, func(seed uint64) (uint64, error) { return seed, nil }, func(uint64) bool { calls++; return calls < 5 }); err != nil || calls != 5 {
		t.Errorf("%d results after it was ended, %v", calls, err)
	}
	bad := errors.New("bad")
	if err := Sweep(1, 1000, 2, func(uint64) (int, error) { return 0, bad }, func(int) bool { t.Error("a result"); return true }); !errors.Is(err, bad) {
		t.Errorf("error %v", err)
	}
}

type scenario struct {
	seed   uint64
	faults uint32
	size   int
}

// The failure needs the second fault, a size of at least 3, and a seed that is odd.
func TestShrink(t *testing.T) {
	runs := 0
	s := Search[scenario, scenario]{
		Of: func(s scenario) (scenario, string) {
			return s, fmt.Sprint(s.faults&2 != 0 && s.size >= 3 && s.seed%2 == 1)
		},
		Seed: func(s *scenario) *uint64 { return &s.seed },
		Run:  func(s scenario) (scenario, error) { runs++; return s, nil },
		Steps: append(Without(Names{"a", "b", "c"}, func(s *scenario) *uint32 { return &s.faults }),
			func(s *scenario) bool { s.size--; return s.size > 0 }),
	}
	if got := s.Shrink(scenario{1, 7, 40}, 1000); got.faults != 2 || got.size != 3 {
		t.Errorf("%+v", got)
	}
	runs = 0
	s.Shrink(scenario{1, 7, 40}, 10)
	if runs != 10 {
		t.Errorf("%d runs, want 10", runs)
	}
}

func TestNames(t *testing.T) {
	n := Names{"drop", "crash", "cut"}
	for text, set := range map[string]uint64{"none": 0, "drop": 1, "drop,cut": 5, "drop,crash,cut": 7} {
		if got := n.Text(set); got != text {
			t.Errorf("%d is %q, want %q", set, got, text)
		}
		if got, err := n.Parse(text); err != nil || got != set {
			t.Errorf("%q is %d, %v, want %d", text, got, err, set)
		}
	}
	for text, set := range map[string]uint64{"": 0, "all": 7} {
		if got, err := n.Parse(text); err != nil || got != set {
			t.Errorf("%q is %d, %v, want %d", text, got, err, set)
		}
	}
	if _, err := n.Parse("drop,oops"); err == nil {
		t.Error("an unknown name is read")
	}
}
