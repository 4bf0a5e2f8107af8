package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
)

// countsUntil counts the words of the minute before a time, in a plain loop.
func countsUntil(total int64, end time.Time) map[string]int {
	counts := map[string]int{}
	for i := range total {
		if m := mentionAt(i); m.At.Before(end) && !m.At.Before(end.Add(-time.Minute)) {
			counts[m.Word]++
		}
	}
	return counts
}

func TestExactUnderKills(t *testing.T) {
	const total = 5000
	seed := rand.Uint64()
	t.Log("seed", seed)
	output := filepath.Join(t.TempDir(), "top")
	_, err := askback.Run(t.Context(), build(total, output), faults.Kill(6, seed))
	must.Do(t, err)

	parts, err := filepath.Glob(output + ".*[0-9]")
	must.Do(t, err)
	var lines []string
	for _, part := range parts {
		text, err := os.ReadFile(part)
		must.Do(t, err)
		lines = slices.AppendSeq(lines, strings.Lines(string(text)))
	}
	for _, line := range lines {
		cells := strings.Fields(line)
		end, err := time.Parse(time.RFC3339, cells[0])
		must.Do(t, err)
		if want := fmt.Sprint(countsUntil(total, end)[cells[1]]); cells[2] != want {
			t.Errorf("the line %q should have the count %s", line, want)
		}
	}

	// The last tick comes when the input has ended, and ranks the last window.
	end := mentionAt(total - 1).At.Truncate(10 * time.Second).Add(time.Minute)
	counts := countsUntil(total, end)
	words := slices.SortedFunc(slices.Values(vocabulary), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b))
	})
	var want []string
	for _, word := range words[:3] {
		want = append(want, fmt.Sprintf("%s\t%s\t%d\n", end.Format(time.RFC3339), word, counts[word]))
	}
	if got := lines[max(0, len(lines)-3):]; !slices.Equal(got, want) {
		t.Errorf("the last ranking is %q, want %q", got, want)
	}
}
