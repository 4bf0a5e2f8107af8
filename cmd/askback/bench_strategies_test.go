package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/suite"
)

// Every strategy is measured under kills on both transports, and keeps its guarantee.
func TestBenchStrategies(t *testing.T) {
	suite.System(t)
	file := filepath.Join(t.TempDir(), "compare.svg")
	out, progress, err := compared(t.Context(), "bench", "strategies", "--quick", "--json", "--svg", file)
	if err != nil {
		t.Fatal(err, progress)
	}
	t.Log(progress)
	var r bench.Strategies
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Rows) != 8 {
		t.Fatalf("want 8 rows: %v\n%s", err, out)
	}
	for _, row := range r.Rows {
		if row.Killed == nil || len(row.Killed.Kills) != r.Settings.Kills {
			t.Fatalf("%s, %s: want %d kills: %+v", row.Strategy, row.Transport, r.Settings.Kills, row.Killed)
		}
		counts := row.Killed.Outcome
		lost := counts.Lost > 0 && row.Strategy != "acker"
		repeated := counts.Duplicated > 0 && row.Guarantee == "exactly once"
		if counts.Expected == 0 || lost || repeated {
			t.Errorf("%s, %s: %+v", row.Strategy, row.Transport, counts)
		}
	}
	picture, err := os.ReadFile(file)
	if err != nil || strings.Count(string(picture), "pause:") != 8 {
		t.Errorf("want 8 panels: %v\n%s", err, picture)
	}
}

func TestBenchStrategiesInterrupted(t *testing.T) {
	suite.System(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, _, err := compared(ctx, "bench", "strategies", "--quick")
	if !errors.Is(err, bench.ErrIncomplete) || !strings.Contains(out, "nothing was measured") {
		t.Errorf("%v\n%s", err, out)
	}
}
