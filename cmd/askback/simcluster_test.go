package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/askback/askback/internal/sim/clustersim"
)

func TestSimCluster(t *testing.T) {
	out, err := execute("sim", "cluster", "--seeds", "20", "--parallel", "2", "--json")
	var report clustersim.Report
	if err != nil || json.Unmarshal([]byte(out), &report) != nil || report.Schedules != 20 {
		t.Errorf("%v\n%s", err, out)
	}
	out, err = execute("sim", "cluster", "--seeds", "5", "--faults", "host_crash,loss")
	if err != nil || !strings.Contains(out, "5 schedules, 0 violations") {
		t.Errorf("%v\n%s", err, out)
	}
	out, err = execute("sim", "cluster", "--scenario", clustersim.ScenarioOf(7).String())
	if err != nil || !strings.Contains(out, "1 schedules") {
		t.Errorf("%v\n%s", err, out)
	}
	out, err = execute("sim", "cluster", "--list")
	if err != nil || !strings.Contains(out, "renew_after_end") || !strings.Contains(out, "lagging_watch") {
		t.Errorf("%v\n%s", err, out)
	}
	out, err = execute("sim", "cluster", "--seeds", "5", "--bug", "placed_twice", "--shrink", "20")
	if !errors.Is(err, errViolated) || !strings.Contains(out, "Violation of I4") || !strings.Contains(out, `"bug":"placed_twice"`) {
		t.Errorf("%v\n%s", err, out)
	}
	for _, args := range [][]string{{"--bug", "heisenbug"}, {"--faults", "gravity"}, {"--scenario", "{"}} {
		if _, err := execute(append([]string{"sim", "cluster"}, args...)...); err == nil || errors.Is(err, errViolated) {
			t.Errorf("%v: %v", args, err)
		}
	}
}
