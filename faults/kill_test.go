package faults_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A slowBolt takes long to start again, as one does whose server is away.
type slowBolt struct{ starts *atomic.Int64 }

func (s slowBolt) Prepare(bolt.Context) error {
	if s.starts.Add(1) == 2 {
		time.Sleep(3 * time.Second)
	}
	return nil
}

func (s slowBolt) Execute(context.Context, tuple.Tuple, bolt.Emitter) error {
	time.Sleep(time.Millisecond)
	return nil
}

// The spouts pause until a killed bolt is back, however long it takes, so that all kills happen.
func TestKillsOfASlowBolt(t *testing.T) {
	t.Parallel()
	b, starts := topology.New("late"), new(atomic.Int64)
	b.Spout("numbers", spout.Generate(1000, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("slow", func() bolt.Bolt { return slowBolt{starts} }).Global("numbers")
	report, err := askback.Run(t.Context(), b, faults.Kill(4, 1))
	if err != nil || report.Kills != 4 {
		t.Errorf("%v; %+v, want 4 kills", err, report)
	}
}

// An unknown is a source of numbers that does not know how many it has, as one that follows a stream.
func unknown(n int64, then error) spout.Source {
	return spout.Generate(0, func(i int64, out spout.Emitter) error {
		if i >= n {
			return then
		}
		return out.Row().Int(i).Emit()
	})
}

// A counter counts the tuples of all its incarnations.
type counter struct{ n *atomic.Int64 }

func (c counter) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	c.n.Add(1)
	return out.Row().Int(t.Int(0)).Emit()
}

// Sources of unknown size get as many kills as were asked for. A run that resumes is not kept from the input
// that its tasks need to catch up.
func TestKillsOfSourcesOfUnknownSize(t *testing.T) {
	t.Parallel()
	var seen atomic.Int64
	run := func(ctx context.Context, then error, options ...askback.Option) (*askback.Report, *bolt.Collector, error) {
		b, got := topology.New("unknown"), bolt.NewCollector()
		b.Spout("left", unknown(500, then)).Fields("n")
		b.Spout("right", unknown(500, then)).Fields("n")
		b.Bolt("merge", func() bolt.Bolt { return counter{&seen} }).Global("left").Global("right").Fields("n")
		b.Bolt("seen", func() bolt.Bolt { return counter{&seen} }).Global("merge").Fields("n")
		b.Bolt("result", got.New).Global("seen")
		report, err := askback.Run(ctx, b, append(options, askback.WithSnapshotEvery(time.Hour))...)
		return report, got, err
	}
	for _, resumes := range []bool{false, true} {
		dir := askback.WithDir(t.TempDir())
		if seen.Store(0); resumes {
			ctx, stop := context.WithCancel(t.Context())
			_, _, err := run(ctx, spout.ErrIdle, dir, askback.OnProgress(func(askback.Progress) {
				if seen.Load() == 2000 {
					stop()
				}
			}))
			if stop(); seen.Load() != 2000 {
				t.Fatal(err)
			}
		}
		report, got, err := run(t.Context(), io.EOF, dir, faults.Kill(3, 1))
		if err != nil || report.Kills > 3 || report.Kills < 3 && !resumes || len(got.Rows()) != 1000 {
			t.Errorf("resumes: %v: %v; %+v, %d rows, want 3 kills and 1000 rows", resumes, err, report, len(got.Rows()))
		}
	}
}
