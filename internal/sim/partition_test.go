package sim

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// TestPartitions is TestSweep for the shapes with partitions. With -seeds it runs that many.
func TestPartitions(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n = nightly.Seeds[uint64](200, 2000)
	}
	changed, other := 0, 0
	report, err := Sweep(*origin, n, 1, PartitionedOf, func(r *Result) bool {
		changed += strings.Count(r.Refused, "has changed")
		other += strings.Count(r.Refused, "now gets other ones")
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v%d changed partitions and %d other values under committed ids were refused", report, changed, other)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	c := report.Total
	if n >= 200 && (c.Crashes == 0 || c.Fenced == 0 || c.Cuts == 0 || c.Outages == 0 || c.Dead == 0 || c.Dropped == 0 || c.Idle == 0 || changed == 0) {
		t.Errorf("some fault did not happen at all: %+v", c)
	}
}

// partitionsOf returns a scenario with partitions under backtrack.
func partitionsOf(seed uint64, shape string, faults Faults) Scenario {
	s := Scenario{Seed: seed, Shape: shape, Form: Fused, Strategy: "backtrack"}.Chosen()
	s.Faults = faults
	return s
}

func TestPartitionsRepeat(t *testing.T) {
	for seed := range nightly.Seeds[uint64](10, 10) {
		a, b := must(Run(PartitionedOf(seed))), must(Run(PartitionedOf(seed)))
		if a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

// After a drain a changed program always goes on. Without one it goes on, or diverges, or a sink
// finds that it has committed other values.
func TestPartitionsDeployed(t *testing.T) {
	n := *schedules / 20
	choose := func(seed uint64) Scenario {
		s := partitionsOf(seed, partitionedShapes[seed%4].Name, randomFaults(rand.New(rand.NewPCG(seed, 1)))&^forgets|Crash)
		s.Steps, s.Settings.SnapshotEvery = 4000, min(s.Settings.SnapshotEvery, 30)
		return s
	}
	if got := deploying(t, n, Drain, choose); got.drained < int(n/2) {
		t.Errorf("%d drains in %d runs", got.drained, n)
	}
	passed, rejected := 0, 0
	for seed := *origin; seed < *origin+n; seed++ {
		s := choose(seed)
		s.Faults |= Change
		r := must(Run(s))
		if r.Violation != "" {
			t.Fatal(r)
		}
		passed, rejected = passed+r.deploys.passed, rejected+r.deploys.rejected
	}
	if passed == 0 || rejected == 0 && nightly.Full() {
		t.Errorf("%d programs went on and %d diverged in %d runs", passed, rejected, n)
	}
}

func TestPartitionBugs(t *testing.T) {
	for _, c := range []struct {
		bug    Bug
		shape  string
		faults Faults
	}{
		{"no_reads", "partitions", Crash},
		{"early_release", "partitions", Crash},
		{AwayIdle, "partition_windows", Outage},
		{OneWatermark, "partition_windows", 0},
		{AnchorIgnored, "partitions", Crash},
		{ClaimIgnored, "partitions", Zombie},
		{ChecksumsLost, "partitions", Cut},
		{ShuffledEdges, "partition_order", 0},
		{LostForgotten, "partitions", Crash},
		{ReleaseEarly, "partitions", Cut},
	} {
		t.Run(string(c.bug), func(t *testing.T) {
			mustCatch(t, c.bug, 400, func(seed uint64) Scenario { return partitionsOf(seed, c.shape, c.faults) })
		})
	}
}
