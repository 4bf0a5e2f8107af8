package checkpointtest

import (
	"strings"
	"testing"
)

// An increment is one entry if it fits into its commit record, and a chain may have both kinds.
func inlineIncrements(t *testing.T, s Subject) {
	const room = 81 // of a commit record under the options small
	opt := small
	w, _ := mustOpenAs(t, s.Log, count3, opt)
	chain := []string{"full", "a", strings.Repeat("b", room), strings.Repeat("c", room+1), "d"}
	for i, wantSteps := range []int{2, 1, 1, 2, 1} {
		text := []byte(chain[i])
		u, steps := w.Begin([][]byte{text[:1], nil, text[1:]}, i == 0), 1
		for !mustStep(t, u) {
			steps++
		}
		if steps != wantSteps {
			t.Errorf("snapshot %d of %d bytes takes %d entries, want %d", i, len(text), steps, wantSteps)
		}
	}
	mustRecord(t, w, "1")
	restored(t, s.Log, chain, []string{"1"})
}
