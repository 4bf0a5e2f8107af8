package main

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/suite"
)

// Every job, those of the peers too, has the results of the sequential loop.
func TestBenchConnectors(t *testing.T) {
	suite.System(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("-short: it starts Kafka, Flink and Kafka Streams")
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		suite.Lacks(t, "Kafka and the peers need Java 17 and Maven: install the Debian package maven")
	}
	out, progress, err := compared(t.Context(), strings.Fields(
		"bench connectors --json --repeat 1 --duration 1s --lines 130000 --records 130000 --rate 1000 --wide 20")...)
	if t.Log(progress); err != nil {
		t.Fatal(err)
	}
	var r bench.Connectors
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Figures) != 17 {
		t.Errorf("want the figures of 17 measurements: %v\n%s", err, out)
	}
}

func TestBenchConnectorsRefuses(t *testing.T) {
	for _, flag := range []string{"--only=files", "--peers=storm", "--repeat=0", "--duration=1ms", "--lines=5", "--wide=1001", "--partitions=1"} {
		name, _, _ := strings.Cut(flag, "=")
		if _, _, err := compared(t.Context(), "bench", "connectors", flag); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
