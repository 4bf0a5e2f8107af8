package sim

import (
	"slices"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// bundledOf returns a scenario with bundles, of any family.
func bundledOf(seed uint64) Scenario {
	s := under("backtrack", seed)
	switch seed % 11 {
	case 0:
		s = MovingOf(seed)
	case 1:
		s = PartitionedOf(seed)
	case 2:
		s = s.WithStandbys()
	}
	return s.WithBundles()
}

// TestBundles is TestSweep with bundles, and a fifth of its schedules. With -seeds it runs that many.
func TestBundles(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 5
	}
	bundled := uint64(0)
	report := must(Sweep(*origin, n, 1, bundledOf, func(r *Result) bool {
		bundled += min(1, r.Bundles)
		return true
	}))
	t.Logf("\n%v%d schedules had bundles", report, bundled)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	if c := report.Total; n >= 30 && (bundled < n/2 || c.Crashes == 0 || c.Zombies == 0 || c.Counters.Replayed == 0) {
		t.Errorf("only %d schedules had bundles, or some fault did not happen at all: %+v", bundled, c)
	}
}

func TestBundlesRepeat(t *testing.T) {
	for seed := range uint64(6) {
		s := bundledOf(seed)
		if a, b := must(Run(s)), must(Run(must(ParseScenario(s.String())))); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

// TestOneCrash with bundles. The network loses nothing and keeps the order of each way, and yet a
// recovery may have fewer tuples replayed than it has missed. All of the difference was overtaken
// when its channel changed between bundles and single messages: it was asked for, and came as data.
func TestBundlesOvertake(t *testing.T) {
	short := 0
	for seed := range uint64(400) {
		s := ScenarioOf(seed).In(Rows).Under("backtrack").Chosen().WithBundles()
		s.Faults = 0
		s.Settings.RetryEvery, s.Settings.RetryMax = 5000, 5000 // an ASK that is slow is not lost
		w := must(newWorld(s))
		w.crashAt = uint64(s.Steps) / 3
		placed, overtaken := slices.Clone(w.place), uint64(0)
		w.bundling.arrives = func(in *instance, m channel.Message) {
			rec := &in.core.Status().Recovery
			if f, err := channel.Decode(m.Payload); err == nil && m.Kind == channel.Data && rec.Open() {
				overtaken += rec.Asked.Of(w.plan.Channel(f.Channel).ID).Intersect(msgid.Ranges{{First: f.First, Last: f.Last()}}).Count()
			}
		}
		if r := w.run(); r.over() {
			t.Fatalf("seed %d: %v", seed, r)
		}
		for _, in := range w.alive {
			switch rec := in.core.Status().Recovery; {
			case rec.Replayed > rec.Missed || rec.Replayed+overtaken < rec.Missed:
				t.Errorf("seed %d, %v: missed %d, replayed %d, overtaken %d", seed, in.task.Alias, rec.Missed, rec.Replayed, overtaken)
			case rec.Replayed < rec.Missed:
				short++
				t.Logf("seed %d, %v: missed %d, replayed %d, overtaken %d; moved: %t %d", seed, in.task.Alias, rec.Missed, rec.Replayed, overtaken, !slices.Equal(placed, w.place), s.Settings.Bundles)
			}
		}
	}
	if short == 0 {
		t.Error("no recovery had fewer tuples replayed than it had missed")
	}
}
