package sim

import (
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

// rebalanced returns a world under steady load, whose network loses nothing and keeps the order of
// each way. Sinks have just been restarted three times, mostly in another worker. Overtaken counts the
// tuples that one has asked for during its recovery, and that then came as data.
func rebalanced(seed uint64, bundles int) (w *World, overtaken map[*instance]uint64) {
	s := Scenario{Seed: seed, Shape: []string{"wide", "keyed"}[seed%2], Strategy: "backtrack"}.Chosen()
	set := &s.Settings
	s.Faults, s.Tuples, set.Memory, set.Bundles, set.Linger = 0, 5000, true, bundles, 0
	set.Window, set.SoftBound, set.HardBound, set.SnapshotEvery = 1<<20, 1<<20, 64<<20, 1000 // sources go on meanwhile
	set.RetryEvery, set.RetryMax = 5000, 5000                                                // an ASK that is slow is not lost
	w, overtaken = must(newWorld(s)), map[*instance]uint64{}
	w.faulty = true
	w.bundling.arrives = func(in *instance, m channel.Message) {
		rec := &in.core.Status().Recovery
		if f, err := channel.Decode(m.Payload); err == nil && m.Kind == channel.Data && rec.Open() {
			asked := rec.Asked.Of(w.plan.Channel(f.Channel).ID)
			overtaken[in] += asked.Intersect(msgid.Ranges{{First: f.First, Last: f.Last()}}).Count()
		}
	}
	for step := range 5000 {
		if w.once(); step == 800 || step == 950 || step == 1100 {
			w.crash(w.some(func(in *instance) bool { return in.task.Sink() }))
		}
	}
	return w, overtaken
}

// With bundles a recovery may have fewer tuples replayed than it has missed, for two reasons, and
// the results are exact all the same.
func TestBundlesReplayFewer(t *testing.T) {
	for _, c := range []struct {
		why       string
		first     uint64 // a seed that shows it; later ones are tried if schedules change
		bundles   int
		overtakes bool
	}{
		{"a frame is overtaken", 12, 100, true},
		{"a lost frame is replayed after the recovery", 72, 1, false},
	} {
		t.Run(c.why, func(t *testing.T) {
			for seed := c.first; seed < c.first+500; seed++ {
				w, overtaken := rebalanced(seed, c.bundles)
				for _, in := range w.alive {
					rec := in.core.Status().Recovery
					if !rec.CaughtUp || rec.Replayed >= rec.Missed || c.overtakes != (overtaken[in] > 0) {
						continue
					}
					t.Logf("seed %d, %v: missed %d, replayed %d, overtaken %d", seed, in.task.Alias, rec.Missed, rec.Replayed, overtaken[in])
					if r := w.run(); r.over() {
						t.Error(r)
					}
					if all := in.core.Status().Counters; !c.overtakes && all.Replayed != all.Missed {
						t.Errorf("in the end it has missed %d, and %d were replayed", all.Missed, all.Replayed)
					}
					return
				}
			}
			t.Error("no recovery had fewer tuples replayed than it had missed")
		})
	}
}
