package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/suite"
)

// The job keeps its counts through both changes, and each measure has a figure.
func TestBenchLife(t *testing.T) {
	suite.System(t)
	t.Parallel()
	out, progress, err := compared(t.Context(), strings.Fields("bench life --json --keys 5000 --rate 2000 --rounds 1 --workers 1 --lookups 50 --warmup 100ms --peers none")...)
	if t.Log(progress, out); err != nil {
		t.Fatal(err)
	}
	var r bench.Life
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Rows) != 10 {
		t.Fatalf("want 10 rows: %v", err)
	}
	for _, row := range r.Rows {
		if row.Median <= 0 {
			t.Errorf("%s has no figure", row.Title)
		}
	}
}

func TestBenchLifeRefuses(t *testing.T) {
	for _, flag := range []string{"--keys=5", "--keys=1000,1000", "--rate=10", "--rounds=0", "--workers=0", "--lookups=0", "--peers=storm", "--warmup=-1s"} {
		name, _, _ := strings.Cut(flag, "=")
		if _, _, err := compared(t.Context(), "bench", "life", flag); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
