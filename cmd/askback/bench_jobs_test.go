package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/suite"
)

// Every job has the results of its plain loop, alone and in turns with another build.
func TestBenchJobs(t *testing.T) {
	suite.System(t)
	for flags, rows := range map[string]int{"--repeat 1": 23, "--repeat 2 --only copy --against " + os.Args[0]: 2} {
		out, progress, err := compared(t.Context(), strings.Fields("bench jobs --json --orders 3000 "+flags)...)
		if t.Log(progress); err != nil {
			t.Fatal(err)
		}
		var r bench.Jobs
		if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Rows) != rows {
			t.Errorf("%s: want %d rows: %v\n%s", flags, rows, err, out)
		}
	}
}

func TestBenchJobsRefuses(t *testing.T) {
	for _, flag := range []string{"--only=cpu", "--repeat=0", "--orders=0", "--budget=1MiB", "--against=./nothing"} {
		name, _, _ := strings.Cut(flag, "=")
		if _, _, err := compared(t.Context(), "bench", "jobs", flag); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
