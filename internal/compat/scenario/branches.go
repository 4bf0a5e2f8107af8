//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"os"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// branches has three streams between two tasks of bolts. The lines show in which order the second has taken them.
var branches = Scenario{
	Shape: "branches", Build: buildBranches, Got: Published,
	Want: func(size int64) []string { return append(wantTenths("number", size), line("count", size)) },
}

// viewed is branches with a reader of the state of "count", whose log records the reads.
// The file "seen" has the last answer.
func viewed() Scenario {
	s := branches
	s.Shape = "viewed"
	s.Begin = func() askback.Option {
		job := new(askback.Job)
		go view(job)
		return askback.WithJob(job)
	}
	return s
}

func init() {
	All = append(All, under(branches, strategy.Backtrack, strategy.Barrier)...)
	All = append(All, under(viewed(), strategy.Backtrack)...)
}

// Count reads how many numbers the job of "viewed" has counted.
func Count(ctx context.Context, job *askback.Job) (int64, error) {
	n, _, err := askback.Values[string, int64](job, "count.counts").Get(ctx, "all")
	return n, err
}

// view reads until the process is killed.
func view(job *askback.Job) {
	for range time.Tick(5 * time.Millisecond) {
		n, err := Count(context.Background(), job)
		if err == nil {
			err = os.WriteFile("seen.new", []byte(line(n)), 0o644)
		}
		if err == nil {
			err = os.Rename("seen.new", "seen")
		}
		if err != nil {
			panic(err)
		}
	}
}

func buildBranches(e *Env) topology.Topology {
	generated := spout.Generate(e.Size, func(n int64, out spout.Emitter) error {
		e.Read("numbers", n)
		return out.Row().Int(n).Emit()
	})
	split := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if rest := t.Int(0) % 3; rest != 0 {
			out = out.On("rest" + line(rest))
		}
		return out.Row().Int(t.Int(0)).Emit()
	})
	b := topology.New("branches")
	b.Spout("numbers", e.pausingSpout(generated)).Fields("n")
	b.Bolt("split", split).Global("numbers").Fields("n").Stream("rest1", "n").Stream("rest2", "n")
	b.Bolt("place", func() bolt.Bolt { return &counter{places: true} }).
		Global("split").Shuffle("split:rest1").GroupBy("split:rest2", "n").Fields("line")
	b.Bolt("count", func() bolt.Bolt { return new(counter) }).Global("numbers").Fields("line")
	b.Bolt("out", files.Bolt(e.out("lines"))).Global("place").Global("count")
	return b
}

// A counter counts numbers. It emits either every tenth with its place for a stamp, or the count at the end.
type counter struct {
	places bool
	counts *state.Map[string, int64]
}

func (c *counter) Prepare(task bolt.Context) (err error) {
	c.counts, err = state.Open[string, int64](task, "counts")
	return err
}

func (c *counter) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	count := c.counts.Entry("all")
	*count++
	if !c.places || t.Int(0)%10 != 0 {
		return nil
	}
	return out.Row().String(line("number", t.Int(0)) + stampMark + line(*count)).Emit()
}

func (c *counter) Finish(_ context.Context, out bolt.Emitter) error {
	if c.places {
		return nil
	}
	return out.Row().String(line("count", *c.counts.Entry("all"))).Emit()
}
