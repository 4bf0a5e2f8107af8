package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// The job keeps its values through kills, and the figures of several runs make one chart.
func TestBenchState(t *testing.T) {
	suite.System(t)
	t.Parallel()
	file, svg := filepath.Join(t.TempDir(), "state.json"), filepath.Join(t.TempDir(), "state.svg")
	measure := func(flags string) (string, error) {
		out, progress, err := compared(t.Context(), append(strings.Fields("bench state "+flags), "--json-file", file, "--svg", svg)...)
		t.Log(progress)
		return out, err
	}
	series := nightly.Pick([]string{"memory", "disk-standby"}, []string{"memory", "disk", "memory-worker", "memory-standby", "disk-standby", "flink-heap", "flink-rocksdb"})
	for _, name := range series {
		if _, err := measure("--keys 2000,5000 --duration 100ms --kills 1 --rate 1000 --warmup 100ms --series " + name); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := measure("--series memory --keys 2000 --rate 2000"); err == nil || !strings.Contains(err.Error(), "--rate 1000") {
		t.Errorf("results under another load: %v", err)
	}
	out, err := measure("--series none --json")
	if err != nil {
		t.Fatal(err)
	}
	var r bench.State
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Measurements) != 2*len(series) {
		t.Fatalf("want two sizes of each series: %v\n%s", err, out)
	}
	for _, m := range r.Measurements {
		if len(m.Recoveries) != 1 || m.Peak <= 0 || min(m.Uniform.PerSecond, m.Zipf.PerSecond) <= 0 {
			t.Errorf("a figure is missing: %+v", m)
		}
	}
	if chart, err := os.ReadFile(svg); strings.Count(string(chart), "<circle") != len(r.Measurements) {
		t.Errorf("want a point for each measurement: %v\n%s", err, chart)
	}
}

func TestBenchStateRefuses(t *testing.T) {
	other := filepath.Join(t.TempDir(), "other.json")
	if err := os.WriteFile(other, []byte(`{"rows": []}`), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--series=storm", "--series=none", "--keys=5", "--keys=2000,1000", "--duration=1s,2s", "--duration=-1s", "--kills=-1", "--rate=10", "--warmup=-1s", "--budget=1KiB", "--json-file=" + other} {
		name, _, _ := strings.Cut(flag, "=")
		if _, _, err := compared(t.Context(), "bench", "state", flag); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
