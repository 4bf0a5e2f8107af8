package peers

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bench/nexmark"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/tools/words"
)

// Jet's queries have the results of the plain ones, although each job restarts from a snapshot within a window.
func TestNexmarkInJet(t *testing.T) {
	suite.System(t)
	dir := needPeer(t, Jet)
	const n = 200_000
	input, events := record(t, n)
	spec := Spec{System: Jet, Dir: dir, Workload: "nexmark-q5,q7,q8", Input: input, Results: t.TempDir(), Limit: n, Checkpoint: 10 * time.Millisecond}
	if _, err := Run(t.Context(), spec, nil); err != nil {
		t.Fatal(err)
	}
	sameResults(t, spec.Results, map[string][]string{
		"q5": rows(nexmark.Q5(events), "Window", "Auction", "Bids"),
		"q7": rows(nexmark.Q7(events), "Auction", "Bidder", "Price", "Time"),
		"q8": rows(nexmark.Q8(events), "ID", "Name", "Reserve"),
	})
}

// Jet counts each word once across a restart, and completes snapshots while it is measured.
func TestWordCountInJet(t *testing.T) {
	suite.System(t)
	dir := needPeer(t, Jet)
	const lines, passes = 10_000, 7
	text := append(bytes.Repeat([]byte("a b "), 10_000), '\n') // more words than an outbox takes
	for i := 1; i < lines; i++ {
		text = fmt.Appendf(text, "w%d := f(x%d, %d)\n", i, i%100, i*i)
	}
	spec := Spec{System: Jet, Dir: dir, Workload: "wordcount", Input: filepath.Join(t.TempDir(), "text"), Parallel: 3, Warmup: time.Second, Duration: 3 * time.Second}
	if err := os.WriteFile(spec.Input, text, 0o644); err != nil {
		t.Fatal(err)
	}
	if got, err := Run(t.Context(), spec, nil); err != nil || got.Snapshots == 0 || got.Tuples == 0 {
		t.Errorf("result %+v, error %v", got, err)
	}

	spec.Results, spec.Limit, spec.Checkpoint = t.TempDir(), lines*passes, 10*time.Millisecond
	if _, err := Run(t.Context(), spec, nil); err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for word := range words.Of(text) {
		counts[string(word)] += passes
	}
	var want []string
	for word, n := range counts {
		want = append(want, fmt.Sprintf("(%s,%d)", word, n))
	}
	sameResults(t, spec.Results, map[string][]string{"wordcount": want})
}

// A measurement in which Jet's snapshots fell behind is an error.
func TestJetWithFewSnapshots(t *testing.T) {
	suite.System(t)
	dir := fake(t, Jet, `echo '{"system":"jet","tuples":1,"seconds":10,"snapshots":4}'`)
	if _, err := Run(t.Context(), Spec{System: Jet, Dir: dir}, nil); err == nil || !strings.Contains(err.Error(), "4 snapshots were completed in 10.0 s") {
		t.Errorf("error %v", err)
	}
}
