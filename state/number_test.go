package state_test

import (
	"testing"

	"github.com/askback/askback/state"
)

func TestByNumber(t *testing.T) {
	m, err := state.Open[string, int](state.NewStore(), "m")
	if err != nil {
		t.Fatal(err)
	}
	first := m.NextNumber()
	m.Put("a", 1)
	m.Put("b", 2)
	m.Delete("a")
	for _, gone := range []uint64{first, first + 2} {
		if k, v := m.ByNumber(gone); v != nil {
			t.Errorf("number %d is %q", gone, k)
		}
	}
	if k, v := m.ByNumber(first + 1); k != "b" || v == nil || *v != 2 {
		t.Errorf("%q, %v", k, v)
	}
}
