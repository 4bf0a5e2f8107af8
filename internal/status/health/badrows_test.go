package health

import (
	"testing"
)

func TestEachBadRowThatIsNamedBegins(t *testing.T) {
	var known []Problem
	for _, step := range []struct {
		bad    int
		row    string
		begins int
	}{{1, "key 7", 1}, {1, "key 7", 0}, {3, "key 7", 0}, {2, "key 8", 1}, {1, "key 8", 0}} {
		p := Problem{Kind: BadRows, Text: StaleResult(step.bad, step.row)}
		now, begun, over := Changes(known, []Problem{p})
		if len(begun) != step.begins || len(over) != 0 {
			t.Errorf("%q: %d problems begin and %d are over, want %d and 0", p.Text, len(begun), len(over), step.begins)
		}
		known = now
	}
}
