package local_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// slotCounts gives each key as many counters as its setting says.
type slotCounts struct {
	slots  int
	counts map[int64][]int64
	seen   func(n int64)
}

func (s *slotCounts) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	n := t.Int(0)
	if s.counts[n%7] == nil {
		s.counts[n%7] = make([]int64, s.slots)
	}
	s.counts[n%7][int(n)%s.slots]++
	s.seen(n)
	return nil
}

func (s *slotCounts) Finish(_ context.Context, out bolt.Emitter) error {
	return out.Emit(fmt.Sprint(s.counts[0]))
}

func TestDeployThatResizesSavedValuesIsRefused(t *testing.T) {
	t.Parallel()
	run := func(slots int, seen func(int64), options ...askback.Option) (string, error) {
		b, got := topology.New("slots"), bolt.NewCollector()
		b.Spout("in", fieldNumbers()).Fields("n")
		b.Bolt("op", func() bolt.Bolt { return &slotCounts{slots, map[int64][]int64{}, seen} }).
			Global("in").Fields("counts")
		b.Bolt("out", got.New).Global("op")
		_, err := askback.Run(t.Context(), b, options...)
		return strings.Trim(fmt.Sprint(got.Rows()), "[]"), err
	}
	ignore := func(int64) {}
	refused := func() askback.Option {
		dir, begun := askback.WithDir(t.TempDir()), make(chan struct{})
		drainEarly := func(n int64) {
			if n == fieldTuples/10 {
				close(begun)
			}
		}
		if _, err := run(2, drainEarly, dir, askback.WithDrain(begun, 0)); err != nil {
			t.Fatal(err)
		}
		_, err := run(3, ignore, dir)
		if text := fmt.Sprint(err); !strings.Contains(text, "field counts") || !strings.Contains(text, "setting slots") {
			t.Fatalf("got %v", err)
		}
		t.Log(err)
		return dir
	}
	if got, err := run(2, ignore, refused()); err != nil || got != "143 143" {
		t.Errorf("the earlier program went on to %s; %v", got, err)
	}
	got, err := run(3, ignore, refused(), askback.WithDropState("op.Fields"))
	if err != nil || len(strings.Fields(got)) != 3 {
		t.Errorf("without the old counters: got %s; %v", got, err)
	}
}
