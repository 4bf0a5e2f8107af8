package executor_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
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
