package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/suite"
)

// Each measurement on a secured cluster has the CPU time of every role, and only the idle one has no results.
func TestBenchSecured(t *testing.T) {
	suite.System(t)
	out, progress, err := compared(t.Context(), strings.Fields("bench scores --only light --quick --json")...)
	if t.Log(progress); err != nil {
		t.Fatal(err)
	}
	var r bench.Scores
	if err := json.Unmarshal([]byte(out), &r); err != nil || r.Format != 1 || len(r.Runs) != 2 {
		t.Fatalf("want 2 runs: %v\n%s", err, out)
	}
	for _, run := range r.Runs {
		c := run.Cores
		if c == nil || min(c.Servers, c.Nimbuses, c.Supervisors, c.Workers) <= 0 || (run.Throughput == 0) != (run.Measurement == "idle cluster") {
			t.Errorf("%s: %v results a second, %v", run.Measurement, run.Throughput, c)
		}
	}
}
