package sim

import (
	"slices"
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// TestHandovers is TestSweep for changes of plan. With -seeds it runs that many.
func TestHandovers(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n = nightly.Seeds[uint64](200, 2000)
	}
	var all moves
	changed, failed := 0, 0
	_, err := Sweep(*origin, n, 1, MovingOf, func(r *Result) bool {
		m := r.deploys.moves
		all = moves{all.saved + m.saved, all.moved + m.moved, all.fallen + m.fallen, all.refused + m.refused, all.broken + m.broken}
		changed += min(1, m.moved)
		if r.over() { // no fault of these scenarios justifies a refusal
			failed++
			t.Errorf("%v\n%v", r.Scenario, r)
		}
		return failed < 3
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d of %d runs ended under another plan: %+v", changed, n, all)
	if n >= 200 && (uint64(changed) < n/4 || min(all.saved, all.fallen, all.refused, all.broken) == 0) {
		t.Errorf("too little has happened")
	}
}

func TestHandoversRepeat(t *testing.T) {
	for seed := range nightly.Seeds[uint64](10, 10) {
		if a, b := must(Run(MovingOf(seed))), must(Run(MovingOf(seed))); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

func TestHandoverBugs(t *testing.T) {
	for _, bug := range HandoverBugs {
		t.Run(string(bug), func(t *testing.T) { mustCatch(t, bug, 400, MovingOf) })
	}
}

// TestRareHandovers reaches cases that have failed once, as one schedule in thousands. A seed alone
// would lose its case with the next change of the simulator, so each run is steered towards it.
func TestRareHandovers(t *testing.T) {
	for _, c := range []struct {
		name   string
		want   rare
		shape  string
		faults Faults
		steer  func(*World) // before each step
		first  uint64       // a seed that reaches it; later ones are tried if schedules change
	}{
		{"import", importEmits, "partition_counts", Move, crashAfterImport, 17},
		{"idle", idleSkips, "partition_combine", Move | Crash, skipWhileIdle, 325},
		{"listing", listedAgain, "partitions", Move | Outage, listOnProbation(2), 22},
		{"later listing", listedLater, "partitions", Move | Outage, listOnProbation(3), 22},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := c.first; seed < c.first+2000; seed++ {
				s := MovingOf(seed)
				s.Shape, s.Form, s.Faults = c.shape, Fused, c.faults
				w := must(newWorld(s))
				reached := func() bool { return slices.Contains(w.result.reached, c.want) }
				for w.faulty = true; w.step < 8000 && !reached() && !w.result.over(); w.once() {
					c.steer(w)
				}
				if reached() || w.result.over() {
					for _, in := range slices.Clone(w.alive) {
						if c.want == importEmits && withheld(w, in) { // or it waits for that snapshot for ever
							w.crash(in)
						}
					}
					if t.Logf("seed %d", seed); w.run().over() {
						t.Errorf("%s: %v", c.want, w.result)
					}
					return
				}
			}
			t.Errorf("in no run %s", c.want)
		})
	}
}

// crashAfterImport withholds the first snapshot of a source that has begun from a savepoint, and
// crashes it when its log has reads.
func crashAfterImport(w *World) {
	for _, in := range w.alive {
		if withheld(w, in) {
			if in.box.snapshot = nil; len(in.answers) > 0 {
				w.crash(in)
			}
		}
	}
}

func withheld(w *World, in *instance) bool {
	return w.from != nil && in.reads != nil && in.inc == w.above+1
}

// skipWhileIdle gives the first partition a record to skip, between two long pauses. The second
// one keeps event time going in the same task, which then crashes now and again.
func skipWhileIdle(w *World) {
	if p := w.parts.partitions[0]; w.step == 0 {
		p.entries, p.endsAt = []entry{{}, {kind: skippedEntry, arrives: 150}, {arrives: 2000}}, 2000
		busy := &partition{name: "p1", group: p.group, rested: map[int]bool{}, starts: []int{0}, endsAt: 2000}
		for i := range 200 {
			busy.entries = append(busy.entries, entry{arrives: uint64(10 * i), at: int64(i) * int64(itemEvery)})
		}
		w.parts.partitions = []*partition{p, busy}
	} else if p.read == 2 && w.step%1000 == 0 {
		for _, in := range slices.Clone(w.alive) {
			if in.reads != nil {
				w.crash(in)
			}
		}
	}
}

// listOnProbation lets only probations list the input, from some plan on, until one has read it.
// They all fail.
func listOnProbation(plan int) func(*World) {
	return func(w *World) {
		k := w.parts
		if k.downUntil = w.now + 1; w.onProbation() {
			w.deploy.handover.fails = true
		}
		if w.onProbation() && k.plans >= plan || slices.ContainsFunc(k.partitions, func(p *partition) bool { return p.tried }) {
			k.downUntil = 0
		}
	}
}
