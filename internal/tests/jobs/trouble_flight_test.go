package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Two tasks have a backlog of the same time, and have yet to assign that.
func TestTuplesInFlightAreNotLate(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(name string, tasks int) *stream.Topology {
		top := stream.New("job")
		parsed := stream.TryMap(from(j, top, "in", round(4)...).Rebalance(), "parse", func(_ context.Context, s sale) (sale, error) {
			if name == "" {
				return s, errors.New("a bad sale")
			}
			return s, nil
		}).Parallel(tasks)
		all := stream.KeyBy(stream.AssignTime(parsed, "clock", sale.at, 0), func(sale) string { return "all" })
		counts := windows(stream.Window(all, stream.Tumbling(10*time.Second)).DropLate().Count("count").Parallel(1))
		stream.To(counts.Global(), "out"+name, sink[string]{j})
		return top
	}
	j.mustFail(program("", 2), "a bad sale")
	j.mustFail(program("2", 1), "rescale when the job runs")
	j.must(program("2", 2))
	j.want("all 0 10", "all 10 10", "all 20 10")
}

// A repair adds event time to a source. The tuples in flight come channel by channel, so not in the
// order of their times.
func TestClockIsAddedBeforeTuplesInFlight(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(repaired, fused bool) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "in", round(4)...)
		if repaired {
			if in = stream.AssignTime(in, "clock", sale.at, 0); !fused {
				in.Isolate()
			}
		}
		kept := stream.Process("step", func() *keeper[string, int64] { return new(keeper[string, int64]) },
			stream.OnKeyed(stream.KeyBy(in, sale.shop), func(_ *keeper[string, int64], c *stream.Context, s sale, out func(string)) error {
				if !repaired {
					return errors.New("a bad sale")
				}
				out(fmt.Sprint("late=", s.at().Before(c.EventTime())))
				return nil
			}))
		to(j, kept.Parallel(3))
		return top
	}
	j.mustFail(program(false, false), "a bad sale")
	j.mustFail(program(true, false), "keep the steps as they were")
	j.must(program(true, true))
	j.want(slices.Repeat([]string{"late=false"}, 32)...)
}

// A new step has two readers, of which one has had the tuples.
func TestTuplesInFlightTellWhatTheyBypass(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(repaired bool) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "in", 7)
		if repaired {
			in = stream.Map(in, "double", func(n int) int { return 2 * n })
		}
		bad := stream.TryMap(in, "bad", func(_ context.Context, n int) (int, error) {
			return n, map[bool]error{false: errors.New("a bad number")}[repaired]
		}).Isolate()
		to(j, stream.Merge(bad, stream.Map(in, "beside", func(n int) int { return -n })))
		return top
	}
	j.mustFail(program(false), "a bad number")
	j.must(program(true))
	if j.want("7"); !strings.Contains(j.told, "NOT pass the new double") {
		t.Errorf("the start tells %s", j.told)
	}
}

// The reader is renamed, and so is a step beside it, which has had the tuples.
func TestTuplesInFlightReachNoStepTwice(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(version string) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "in", 7)
		bad := stream.TryMap(in, "bad"+version, func(_ context.Context, n int) (int, error) {
			if version == "" {
				return 0, errors.New("a bad number")
			}
			return n, nil
		}).Isolate()
		to(j, stream.Merge(bad, stream.Map(in, "beside"+version, func(n int) int { return -n })))
		return top
	}
	j.mustFail(program(""), "a bad number")
	j.want("-7")
	j.mustFail(program("2"), "--rename-state bad=NEW")
	j.must(program("2"), askback.WithRenameState("bad", "bad2"))
	j.want("7")
}

// Two branches lose their first steps. Each is known by the steps that it keeps.
func TestTuplesInFlightStayInTheirBranch(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(checks bool) *stream.Topology {
		top := stream.New("job")
		numbers := from(j, top, "in", 7)
		for _, name := range []string{"good", "bad"} {
			in := numbers
			if checks {
				in = stream.TryMap(in, name+"-check", func(_ context.Context, n int) (int, error) {
					return n, map[string]error{"bad": errors.New("a bad number")}[name]
				}).Isolate()
			}
			stream.To(stream.Map(in, name, func(n int) string { return fmt.Sprint(name, n) }), name+"-out", sink[string]{j})
		}
		return top
	}
	j.mustFail(program(true), "a bad number")
	j.want("good7")
	j.must(program(false))
	j.want("bad7")
}

// A chain of bolts is split while its rows wait, under each kind of grouping.
func TestRowsInFlight(t *testing.T) {
	for name, read := range map[string]func(*topology.Node, string) *topology.Node{
		"fields": func(n *topology.Node, from string) *topology.Node { return n.GroupBy(from, "shop") },
		"keyed":  (*topology.Node).Keyed, "local": (*topology.Node).LocalOrShuffle, "all": (*topology.Node).All,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			add := func(mark string) func() bolt.Bolt {
				return bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
					return out.Row().String(t.String(0) + mark).Key(tuple.Hash(t.Bytes(0))).Emit()
				})
			}
			program := func(repaired bool) *topology.Builder {
				from[sale](j, stream.New("unused"), "in")
				f, b, last := feed[sale]{values: round(1), read: j.feeds[0]}, topology.New("job"), "a"
				b.Spout("in", spout.Func(func() spout.Spout { return shopSpout{f.New()} })).Fields("shop", "item")
				if repaired {
					b.Bolt("a", add("a")).Shuffle("in").Fields("shop")
					b.Bolt("b", add("b")).Shuffle("a").Fields("shop")
					last = "b"
				} else {
					b.Bolt("a", bolt.Chain("a", add("a")).Fields("shop").Then("b", add("b")).New).Shuffle("in").Fields("shop")
				}
				read(b.Bolt("c", bolt.Func(func(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
					if !repaired {
						return errors.New("a bad row")
					}
					return sink[string]{j}.Write(ctx, t.String(0))
				})).Parallel(2), last)
				return b
			}
			j.until = func() bool { return false }
			if err := j.run(program(false)); !strings.Contains(fmt.Sprint(err), "a bad row") {
				t.Fatal(err)
			}
			j.must(program(true))
			if want := eight("s%dab"); name == "all" {
				j.want(append(want, want...)...)
			} else {
				j.want(want...)
			}
		})
	}
}
