package executor_test

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state/disk"
)

// A map panics when its disk fails. Neither a policy nor a recover of the user's may blame a tuple for that.
func TestFaultOfTheDiskIsAnOutage(t *testing.T) {
	const n = 3000
	for name, middle := range map[string]remembers{"drops panics": {}, "recovers": {careful: true}} {
		t.Run(name, func(t *testing.T) {
			obstacle := filepath.Join(t.TempDir(), "disk")
			if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			var gate atomic.Int64
			gate.Store(n)
			d := disk.New(keyed.LeastMemory)
			(*keyed.Disk)(d).Settings().Cache = 1
			b, node, sink := remembering(n, &gate, middle)
			node.OnDisk(d).Drop().IncludePanics()
			h := open(t, b, memlog.Options{}, func(o *executor.Options) { o.Config.StateDir = filepath.Join(obstacle, "state") })
			task := h.tasks["middle.0"]
			h.until("it has restarted more often than failures may", func() bool { return task.Info().Restarts > 10 })
			if err := task.Info().Err; !errors.Is(err, changelog.ErrLocal) {
				t.Errorf("it waits for %v", err)
			}
			if err := os.Remove(obstacle); err != nil {
				t.Fatal(err)
			}
			h.complete()
			has(t, sink, n)
			if len(h.lost)+len(h.failures) > 0 {
				t.Errorf("lost %v, failed for %v", h.lost, h.failures)
			}
		})
	}
}

// Each second incarnation finds local checkpoints. The others find no file, and download while they work.
func TestStateOnDiskSurvivesKills(t *testing.T) {
	t.Parallel()
	const rounds, each = 6, 1000
	var gate atomic.Int64
	dir, d := t.TempDir(), disk.New(keyed.LeastMemory)
	(*keyed.Disk)(d).Settings().Cache = 8 << 10
	b, node, sink := remembering(math.MaxInt64, &gate, remembers{})
	node.OnDisk(d)
	h := open(t, b, memlog.Options{}, func(o *executor.Options) { o.Config.StateDir, o.Config.FileSize = dir, 2048 })
	middle := h.tasks["middle.0"]
	for round := range uint64(rounds) {
		h.until("there is a checkpoint", func() bool {
			if len(sink.Rows()) < int(gate.Load()) || middle.Info().Recoveries.Count < round {
				return false
			}
			gate.Add(10)
			return len(must.Get(filepath.Glob(filepath.Join(dir, "base", "*.list")))) > 0
		})
		if round%2 == 1 {
			must.Do(t, os.Rename(filepath.Join(dir, "base"), filepath.Join(t.TempDir(), "base")))
		}
		gate.Add(each)
		h.until("it is killed", middle.Kill)
	}
	h.until("all have passed", func() bool { return len(sink.Rows()) >= int(gate.Load()) })
	if has(t, sink, gate.Load()); len(h.failures) > 0 {
		t.Errorf("it has failed for %v", h.failures)
	}
}
