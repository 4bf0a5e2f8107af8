package worker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A warner gives each of a hundred warnings twice, and fails at its first tuple.
type warner struct{}

func (warner) Prepare(x bolt.Context) error {
	for i := range 200 {
		gather.Warn(x, "step", fmt.Sprintf("warning\n%d", i/2))
	}
	return nil
}

func (warner) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { panic("no") }

// Warnings are events, but cannot push the job's other events out.
func TestWarningsAreEvents(t *testing.T) {
	s := newSite(t)
	b := topology.New("warning")
	b.Spout("numbers", spout.Generate(1, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("warns", func() bolt.Bolt { return warner{} }).Shuffle("numbers")
	spec, err := worker.Describe(b, "backtrack", recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	s.run(b, s.launch(0, "numbers", "warns"))
	s.until("a later event is stored", func() bool { return len(s.happened(cluster.TaskFailed)) > 0 })
	events := s.happened(cluster.Warning)
	if len(events) != 20 {
		t.Fatalf("%d warnings are events, want 20", len(events))
	}
	for i, e := range events {
		want := "step: " + withhold.Private(fmt.Sprint("warning ", i))
		if text, more, _ := strings.Cut(e.Text, "; "); e.Task != "warns.0" || text != want || strings.Contains(more, "askback logs") != (i == 19) {
			t.Errorf("event %d: %+v", i, e)
		}
	}
}
