package local_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const fieldTuples = 2000

func fieldNumbers() spout.Source {
	return spout.Generate(fieldTuples, func(i int64, out spout.Emitter) error { return out.Emit(i) }).Rate(4000)
}

// plainCounts is Storm's word count: its counts are in a Go map.
type plainCounts struct {
	label  string
	counts map[int64]int64
	calls  *atomic.Int64
	each   func(n int64) error
}

func newPlainCounts(label string, each func(int64) error) func() *plainCounts {
	calls := new(atomic.Int64)
	return func() *plainCounts { return &plainCounts{label, map[int64]int64{}, calls, each} }
}

func asBolt(factory func() *plainCounts) func() bolt.Bolt {
	return func() bolt.Bolt { return factory() }
}

func (p *plainCounts) count(n int64) error {
	p.counts[n%10]++
	p.calls.Add(1)
	return p.each(n)
}

func (p *plainCounts) result() string { return fmt.Sprint(p.label, p.counts[0]) }

func (p *plainCounts) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if err := p.count(t.Int(0)); err != nil || t.Int(0) < fieldTuples-1 {
		return err
	}
	return out.Emit(p.result())
}

func (p *plainCounts) Number(_ *stream.Context, n int64, out func(string)) error {
	err := p.count(n)
	if n == fieldTuples-1 {
		out(p.result())
	}
	return err
}

// A fieldJob counts with plainCounts. It returns the job, whose operator "op" counts, and what has come out.
type fieldJob func(factory func() *plainCounts, tasks int) (_ topology.Topology, got func() string)

func rowsJob(declare func(b *topology.Builder, count func() bolt.Bolt, tasks int)) fieldJob {
	return func(factory func() *plainCounts, tasks int) (topology.Topology, func() string) {
		b, got := topology.New("plain"), bolt.NewCollector()
		declare(b, asBolt(factory), tasks)
		b.Bolt("out", got.New).Global("op")
		return b, func() string { return strings.Trim(fmt.Sprint(got.Rows()), "[]") }
	}
}

var fieldJobs = map[string]fieldJob{
	"bolt": rowsJob(func(b *topology.Builder, count func() bolt.Bolt, tasks int) {
		b.Spout("in", fieldNumbers()).Fields("n")
		b.Bolt("op", count).Parallel(tasks).Shuffle("in").Fields("result")
	}),
	"chain": rowsJob(func(b *topology.Builder, count func() bolt.Bolt, tasks int) {
		pass := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Emit(t.Int(0)) })
		b.Spout("in", fieldNumbers()).Fields("n")
		chain := bolt.Chain("pass", pass).Fields("n").Then("count", count)
		b.Bolt("op", chain.New).Parallel(tasks).Shuffle("in").Fields("result")
	}),
	"through": rowsJob(func(b *topology.Builder, count func() bolt.Bolt, _ int) {
		b.Spout("op", spout.Through(fieldNumbers()).Fields("n").Then("count", count)).Fields("result")
	}),
	"typed": func(factory func() *plainCounts, tasks int) (topology.Topology, func() string) {
		top, last := stream.New("plain"), new(atomic.Value)
		in := stream.From(top, "in", stream.Generate(fieldTuples, func(i int64) int64 { return i }).Rate(4000))
		keyed := stream.KeyBy(in, func(int64) int64 { return 0 })
		results := stream.Process("op", factory, stream.OnKeyed(keyed, (*plainCounts).Number)).Parallel(tasks + 1)
		if factory().label == "new" { // another plan
			results = stream.Map(results.Rebalance(), "added", strings.ToLower)
		}
		stream.To(results.Rebalance(), "out", lastString{last})
		return top, func() string { return fmt.Sprint(last.Load()) }
	},
}

type lastString struct{ last *atomic.Value }

func (s lastString) New() stream.Writer[string] { return s }

func (s lastString) Write(_ context.Context, text string) error {
	s.last.Store(text)
	return nil
}

var oftenSnapshots = askback.WithSnapshotEvery(10 * time.Millisecond)

func TestPlainFieldsSurviveAKill(t *testing.T) {
	t.Parallel()
	for name, job := range fieldJobs {
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			t.Run(fmt.Sprint(name, " ", s), func(t *testing.T) {
				t.Parallel()
				var control *faults.Controller
				var once sync.Once
				factory := newPlainCounts("n", func(n int64) error {
					if n == fieldTuples/2 {
						once.Do(func() {
							go control.Kill(msgid.Alias{Operator: "op"})
							go control.Kill(msgid.Alias{Operator: "op", Index: 1})
						})
					}
					return nil
				})
				top, got := job(factory, 1)
				_, err := askback.Run(t.Context(), top, oftenSnapshots, askback.WithStrategy(s),
					faults.Control(func(c *faults.Controller) { control = c }))
				if err != nil || got() != "n200" {
					t.Errorf("got %s, want n200; %v", got(), err)
				}
				if calls := factory().calls.Load(); calls < fieldTuples {
					t.Errorf("the shared counter has gone back to %d", calls)
				}
			})
		}
	}
}

// runHalf drains a job in the midst of its input.
func runHalf(t *testing.T, job fieldJob, dir askback.Option) {
	t.Helper()
	half := make(chan struct{})
	top, _ := job(newPlainCounts("old", func(n int64) error {
		if n == fieldTuples/10 {
			close(half)
		}
		return nil
	}), 1)
	if _, err := askback.Run(t.Context(), top, dir, askback.WithDrain(half, 0)); err != nil {
		t.Fatal(err)
	}
}

func neverFails(int64) error { return nil }

// A new program gets the counts and keeps its setting, with the same plan and with another.
func TestPlainFieldsSurviveADeploy(t *testing.T) {
	t.Parallel()
	for name, job := range fieldJobs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := askback.WithDir(t.TempDir())
			runHalf(t, job, dir)
			top, got := job(newPlainCounts("new", neverFails), 1)
			if b, ok := top.(*topology.Builder); ok && name != "bolt" {
				b.Bolt("added", bolt.NewCollector().New).Global("op")
			}
			if _, err := askback.Run(t.Context(), top, dir); err != nil || got() != "new200" {
				t.Errorf("got %s, want new200; %v", got(), err)
			}
		})
	}
}

func TestPlainFieldsAreNotRescaled(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"bolt", "typed"} {
		dir := askback.WithDir(t.TempDir())
		runHalf(t, fieldJobs[name], dir)
		top, _ := fieldJobs[name](newPlainCounts("new", neverFails), 2)
		_, err := askback.Run(t.Context(), top, dir)
		text := fmt.Sprint(err)
		if !strings.Contains(text, "(counts)") || !strings.Contains(text, "--drop-state op.Fields") {
			t.Fatalf("%s: got %v", name, err)
		}
		top, got := fieldJobs[name](newPlainCounts("new", neverFails), 2)
		_, err = askback.Run(t.Context(), top, dir, askback.WithDropState("op.Fields"))
		if err != nil || got() == "new200" || !strings.HasPrefix(got(), "new") {
			t.Errorf("%s: got %s; %v", name, got(), err)
		}
	}
}

func TestFailedCallLeavesPlainFieldsAsTheyWere(t *testing.T) {
	t.Parallel()
	factory := newPlainCounts("n", func(n int64) error {
		if n%100 == 0 {
			return errors.New("bad")
		}
		return nil
	})
	top, got := rowsJob(func(b *topology.Builder, count func() bolt.Bolt, _ int) {
		b.Spout("in", fieldNumbers()).Fields("n")
		b.Bolt("op", count).Global("in").Fields("result").Retry(1, 0).Drop()
	})(factory, 1)
	if _, err := askback.Run(t.Context(), top); err != nil || got() != "n180" {
		t.Errorf("got %s, want n180; %v", got(), err)
	}
	if calls := factory().calls.Load(); calls != fieldTuples+20 {
		t.Errorf("%d calls: the task has restarted, or the shared counter was undone", calls)
	}
}

// firstTry fails until its field tells that it has failed.
type firstTry struct{ failed bool }

func (f *firstTry) Execute(context.Context, tuple.Tuple, bolt.Emitter) error {
	if f.failed {
		return nil
	}
	f.failed = true
	return errors.New("not at the first try")
}

func TestLastTryNamesTheUndoneField(t *testing.T) {
	t.Parallel()
	b := topology.New("plain")
	b.Spout("in", fieldNumbers()).Fields("n")
	b.Bolt("op", func() bolt.Bolt { return new(firstTry) }).Global("in").Retry(1, 0)
	if _, err := askback.Run(t.Context(), b); !strings.Contains(fmt.Sprint(err), "has changed the field failed") {
		t.Errorf("got %v", err)
	}
}

// fieldCache keeps what cannot be saved.
type fieldCache struct{ seen sync.Map }

func (c *fieldCache) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	c.seen.Store(t.Int(0)%10, true)
	return nil
}

func TestFieldThatCannotBeSavedFailsTheJob(t *testing.T) {
	t.Parallel()
	b := topology.New("plain")
	endless := spout.Generate(1<<40, func(i int64, out spout.Emitter) error { return out.Emit(i) })
	b.Spout("in", endless.Rate(4000)).Fields("n")
	b.Bolt("op", func() bolt.Bolt { return new(fieldCache) }).Global("in")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := askback.Run(ctx, b, oftenSnapshots)
	if want := `step "op": field seen of local_test.fieldCache`; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
