package clustertest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

// TestPowerCut is row 16: all NATS servers lose what they have acknowledged in the last seconds, as a power cut has it
// where durability is "process".
func TestPowerCut(t *testing.T) {
	suite.System(t)
	t.Parallel()
	parts(t, start, []part{
		{"the workers live", (*fixture).powerCut},
		{"a worker dies too", (*fixture).powerCutForAll},
	})
}

// powerCut: the workers still have what the servers have lost, so the count goes on and is right.
func (f *fixture) powerCut() {
	r := f.submit("power-cut")
	f.loseSnapshots(r, 2, func() {})
	r.harmAll()
	r.outcome()
}

// powerCutForAll: the workers' memory is lost too. Either nothing of it is missed, or the topology refuses to go on.
func (f *fixture) powerCutForAll() {
	r := f.submit("power-cut-for-all")
	r.snapshots(2)
	f.loseSnapshots(r, nightly.Pick[uint64](3, 10), func() { r.kill(r.worker()) })
	r.harmAll()
	r.outcome()
}

// snapshots waits until each task that counts has taken so many more snapshots.
func (r *run) snapshots(n uint64) {
	r.f.t.Helper()
	r.after(0) // the numbers of an older heartbeat would be too low
	before := map[msgid.Alias]uint64{}
	for _, t := range r.look().Tasks {
		before[t.Task] = t.ProcessSnapshots
	}
	r.until("snapshots are taken", func(d view.Description) bool {
		return !slices.ContainsFunc(d.Tasks, func(t view.Task) bool {
			return t.Task.Operator == "count" && t.ProcessSnapshots < before[t.Task]+n
		})
	})
}

// loseSnapshots takes from all NATS servers what they have written during so many snapshots, as they
// are killed. Something else is done at that moment.
func (f *fixture) loseSnapshots(r *run, n uint64, also func()) {
	f.t.Helper()
	store, kept := filepath.Join(f.dir, "store"), filepath.Join(f.dir, "kept")
	for _, s := range f.nats {
		must.Do(f.t, s.Freeze())
	}
	if err := os.CopyFS(kept, os.DirFS(store)); err != nil {
		f.t.Fatal(err)
	}
	for _, s := range f.nats {
		s.Thaw()
	}
	r.snapshots(n)
	also()
	for _, s := range f.nats {
		s.Kill()
	}
	if err := errors.Join(os.RemoveAll(store), os.Rename(kept, store)); err != nil {
		f.t.Fatal(err)
	}
	for n := range f.nats {
		f.startNATS(n)
	}
}

// outcome waits until the count is complete, and right, or is refused with a reason. Nothing between is allowed.
func (r *run) outcome() {
	f := r.f
	f.t.Helper()
	passes := r.finish()
	f.eventually(3*time.Minute, "the count is complete, or is refused", func() bool {
		s := r.look().Topology.Status
		return s == cluster.Completed || s == cluster.Failed
	})
	d := r.look()
	if d.Topology.Status == cluster.Completed {
		r.compare(passes)
	} else if f.t.Logf("refused: %s", d.Topology.Reason); d.Topology.Reason == "" {
		f.t.Error("it gives no reason")
	}
	f.t.Logf("incarnations %v", r.seen)
	f.end(r.name)
}
