package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// refuses runs a program that must not start, for a reason.
func (j *job) refuses(reason string, t topology.Topology, more ...askback.Option) {
	j.Helper()
	if err := j.run(t, more...); err == nil || !strings.Contains(err.Error(), reason) {
		j.Fatalf("got %v, want %q", err, reason)
	}
	j.want()
}

type (
	netOnly  struct{ Net int64 }
	withTax  struct{ Net, Gross int64 }
	cents32  struct{ Cents int32 }
	cents64  struct{ Cents int64 }
	amount32 struct {
		Amount int32 `askback:"Cents"`
	}
)

func taxed(j *job, onDisk bool, n int, err error) *stream.Topology {
	top := typed[withTax](j, onDisk, n, nil)
	stream.Convert(top, "keep", func(v netOnly) (withTax, error) { return withTax{v.Net, v.Net * 119 / 100}, err })
	return top
}

func TestUndrainedConvert(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(typed(j, false, 1, func(v *netOnly) { v.Net = 100 }))
		j.refuses("no rate", taxed(j, false, 2, errors.New("no rate")))
		for n := 2; n <= 3; n++ {
			first(taxed(j, false, n, nil))
			j.want("{Net:100 Gross:119}")
		}
	})
}

// A drain stores the converted values even without input, so the conversion can go after it.
func TestUndrainedConvertIsStored(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.crash(typed(j, false, 1, func(v *netOnly) { v.Net = 100 }))
	j.must(taxed(j, false, 1, nil))
	j.must(typed[withTax](j, false, 2, nil))
	j.want("{Net:100 Gross:119}")
}

func TestUndrainedConvertOnDisk(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	old := func() *stream.Topology { return typed(j, true, 1, func(v *netOnly) { v.Net = 100 }) }
	j.crash(old())
	j.refuses("askback.WithDrain", taxed(j, true, 2, nil))
	j.must(old())
	j.must(taxed(j, true, 2, nil))
	j.want("{Net:100 Gross:119}")
}

// State of 16 MiB is in files, which later snapshots would go on listing with their old values.
func TestUndrainedConvertOfLargeState(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	source := func(n int) (*stream.Topology, stream.Keyed[string, sale]) {
		top := stream.New("job")
		return top, stream.KeyBy(from(j, top, "in", make([]sale, n)...), sale.shop)
	}
	key := func(i int) string { return fmt.Sprintf("%16384d", i) }
	top, in := source(1)
	to(j, keep(in, 0, func(s *stream.State[string, netOnly], _ sale) string {
		for i := range 1100 {
			s.Put(key(i), netOnly{100})
		}
		return ""
	}))
	j.crash(top)
	for n := 2; n <= 3; n++ {
		top, in = source(n)
		to(j, keep(in, 0, func(s *stream.State[string, withTax], _ sale) string { return fmt.Sprint(s.Get(key(7))) }))
		stream.Convert(top, "keep", func(v netOnly) (withTax, error) { return withTax{v.Net, 119}, nil })
		j.crash(top)
		j.want("{100 119} true")
	}
}

// When a State gains an expiry its old keys expire too.
func TestUndrainedExpiry(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		program := func(ttl time.Duration, in []sale) *stream.Topology {
			top := stream.New("job")
			to(j, keep(stream.KeyBy(stream.AssignTime(from(j, top, "in", in...), "clock", sale.at, 0), sale.shop), ttl, countUnder(sale.shop)))
			return top
		}
		in := sales("old", 1, 2)
		first(program(0, in))
		j.must(program(time.Minute, append(append(in, sales("new", 10, 3600)...), sales("old", 7200)...)))
		j.want("new 1", "new 1", "old 1")
	})
}

// Changes that docs/lifecycle.md lists as working can be rolled back.
func TestRollbackOfAWorkingChange(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(*job) *stream.Topology{
		"tag":   func(j *job) *stream.Topology { return typed(j, false, 2, func(v *amount32) { v.Amount++ }) },
		"widen": func(j *job) *stream.Topology { return typed(j, false, 2, func(v *cents64) { v.Cents++ }) },
	} {
		t.Run(name, func(t *testing.T) {
			eitherStop(t, func(j *job, first func(topology.Topology)) {
				j.must(typed(j, false, 1, func(v *cents32) { v.Cents = 7 }))
				first(next(j))
				j.must(typed[cents32](j, false, 3, nil))
				j.want("{Cents:8}")
			})
		})
	}
}

func TestRollbackOfAValueThatDoesNotFit(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(typed(j, false, 1, func(v *cents64) { v.Cents = 1 << 40 }))
		j.refuses("does not fit int32", typed[cents32](j, false, 2, nil))
		top := typed[cents32](j, false, 2, nil)
		stream.Convert(top, "keep", func(v cents64) (cents32, error) { return cents32{int32(min(v.Cents, 99))}, nil })
		j.must(top)
		j.want("{Cents:99}")
	})
}

func TestFieldsSwapTheirNames(t *testing.T) {
	t.Parallel()
	type swapped struct {
		Net   int64 `askback:"Gross"`
		Gross int64 `askback:"Net"`
	}
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(typed(j, false, 1, func(v *withTax) { *v = withTax{119, 100} }))
		for n := 2; n <= 3; n++ {
			first(typed[swapped](j, false, n, nil))
			j.want("{Net:100 Gross:119}")
		}
	})
}

func TestOtherAggregation(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		program := func(agg stream.Aggregation[sale, int64, int64], secs ...int64) *stream.Topology {
			top := stream.New("job")
			in := stream.AssignTime(from(j, top, "in", sales("a", secs...)...), "clock", sale.at, 0)
			to(j, windows(stream.AggregateWindow(stream.Window(stream.KeyBy(in, sale.shop), stream.Tumbling(time.Minute)).DropLate(), "w", agg)))
			return top
		}
		first(program(stream.Sum(func(sale) int64 { return 1 }), 20, 30))
		j.refuses("was Sum and is Count", program(stream.Count[sale](), 20, 30, 40, 100))
		j.must(program(stream.Count[sale](), 20, 30, 40, 100), askback.WithKeepState("w"))
		j.want("a 0 3")
	})
}

func TestBoltWithOtherGrouping(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(bolts(j, 1, 3, "shop"))
	j.refuses("--keep-state count", bolts(j, 2, 3, "shop", "item"))
	j.must(bolts(j, 2, 3, "shop"))
	j.want(eight("s%d 2")...)
	j.must(bolts(j, 3, 3, "shop", "item"), askback.WithKeepState("count"))
}

// One task has all entries, whatever its grouping. But their hashes are no longer those of their tuples.
func TestOtherGroupingOfOneTask(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(bolts(j, 1, 1, "shop", "item"))
	j.must(bolts(j, 2, 1, "shop"))
	j.want(eight("s%d 2")...)
	j.refuses("grouping key is unknown", bolts(j, 3, 3, "shop"))
}

func TestOtherKeyFunction(t *testing.T) {
	t.Parallel()
	counts := func(j *job, rounds int, key func(sale) string) *stream.Topology {
		top := stream.New("job")
		to(j, stream.KeyBy(from(j, top, "in", round(rounds)...), key).Combine().Every(time.Millisecond).Count("keep"))
		return top
	}
	oneOther := func(s sale) string { return strings.Replace(s.Shop, "s5", "five", 1) }
	for name, program := range map[string]func(*job, int, func(sale) string) *stream.Topology{
		"one task":  func(j *job, rounds int, key func(sale) string) *stream.Topology { return keyed(j, rounds, 1, key) },
		"two tasks": func(j *job, rounds int, key func(sale) string) *stream.Topology { return keyed(j, rounds, 2, key) },
		"combined":  counts,
	} {
		t.Run(name, func(t *testing.T) {
			eitherStop(t, func(j *job, first func(topology.Topology)) {
				first(program(j, 1, sale.shop))
				j.refuses("--keep-state keep", program(j, 2, oneOther))
				if j.must(program(j, 2, oneOther), askback.WithKeepState("keep")); name != "combined" {
					want := eight("s%d 2")
					want[5] = "s5 1"
					j.want(want...)
				}
				j.must(program(j, 3, oneOther))
			})
		})
	}
}

// killOnce has the next run call before and kill all tasks, when it has read its input. It lasts until they are back.
func (j *job) killOnce(before func()) []askback.Option {
	var control atomic.Pointer[faults.Controller]
	var killed, back atomic.Bool
	read := j.feeds[0]
	j.until = back.Load
	watch := askback.OnProgress(func(p askback.Progress) {
		running, restarted := read.Load(), true
		for _, t := range p.Tasks {
			running = running && t.State == askback.Running
			restarted = restarted && t.Restarts > 0
		}
		back.Store(running && restarted)
		if running && !killed.Swap(true) {
			before()
			for _, t := range p.Tasks {
				control.Load().Kill(t.Alias)
			}
		}
	})
	return []askback.Option{watch, faults.Control(control.Store)}
}

func upperShop(s sale) string { return strings.ToUpper(s.Shop) }

// The job fails, stays failed while the function is the same, and each remedy works.
func TestKeyFunctionThatIsNotDeterministic(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key  func(sale) string
		flag askback.Option
		want string
	}{
		"the earlier keys": {sale.shop, nil, "s%d 2"},
		"kept":             {upperShop, askback.WithKeepState("keep"), "s%d 1"},
		"dropped":          {upperShop, askback.WithDropState("keep"), "s%d 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			j.must(keyed(j, 1, 2, sale.shop))
			var changed atomic.Bool
			top := keyed(j, 1, 2, func(s sale) string {
				if changed.Load() {
					return upperShop(s)
				}
				return s.Shop
			})
			options := j.killOnce(func() { changed.Store(true) })
			j.until = func() bool { return false }
			err := j.run(top, options...)
			if !errors.Is(err, local.ErrSaved) || !strings.Contains(err.Error(), "follow from the value alone") {
				t.Fatalf("got %v, want a failure that saves the state", err)
			}
			j.refuses("--keep-state keep", keyed(j, 2, 2, upperShop))
			j.must(keyed(j, 2, 2, c.key), c.flag)
			j.want(eight(c.want)...)
		})
	}
}

// A start that keeps the state of other keys survives its restarts, and does not warn.
func TestKeptStateSurvivesRestarts(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(keyed(j, 1, 2, sale.shop))
		top := keyed(j, 2, 2, upperShop)
		j.must(top, append(j.killOnce(func() {}), askback.WithKeepState("keep"), j.noWarning())...)
	})
}

// noWarning fails the test if a run warns.
func (j *job) noWarning() askback.Option {
	return askback.OnEvent(func(e askback.Event) {
		if errors.Is(e.Err, local.ErrWarning) {
			j.Errorf("warning: %v", e)
		}
	})
}

func TestUndrainedConvertDoesNotWarn(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.crash(typed(j, false, 1, func(v *netOnly) { v.Net = 100 }))
	j.must(taxed(j, false, 2, nil), j.noWarning())
}

func TestSamplesOutliveRunsWithoutInput(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	for _, tasks := range []int{2, 2, 3} {
		j.must(keyed(j, 1, tasks, sale.shop))
	}
	j.refuses("key function", keyed(j, 2, 3, func(s sale) string { return s.Item }))
	j.must(keyed(j, 2, 2, func(s sale) string { return strings.ToLower(s.Shop) }))
	j.want(eight("s%d 2")...)
}

// Another key function may differ only for a few keys, which came long after the start.
func TestOtherKeyFunctionForRareKeys(t *testing.T) {
	t.Parallel()
	number := func(s sale) int64 { return s.Sec }
	text := func(f func(string) string) func(*job, []sale) *stream.Topology {
		return talliedBy(func(s sale) string { return f(s.Shop) })
	}
	same := text(func(s string) string { return s })
	for name, c := range map[string]struct {
		rare     sale
		was, now func(*job, []sale) *stream.Topology
	}{
		"case":     {sale{Shop: "S1"}, same, text(strings.ToLower)},
		"blanks":   {sale{Shop: "s1 "}, same, text(strings.TrimSpace)},
		"accents":  {sale{Shop: "sé"}, same, text(strings.NewReplacer("é", "e").Replace)},
		"zeros":    {sale{Shop: "01"}, same, text(func(s string) string { return strings.TrimLeft(s, "0") })},
		"empty":    {sale{}, same, text(func(s string) string { return cmp.Or(s, "none") })},
		"cut":      {sale{Shop: "s123456789"}, same, text(func(s string) string { return s[:min(len(s), 4)] })},
		"narrowed": {sale{Sec: 1 << 40}, talliedBy(number), talliedBy(func(s sale) int64 { return int64(int32(s.Sec)) })},
		"sign":     {sale{Sec: -3}, talliedBy(number), talliedBy(func(s sale) int64 { return max(s.Sec, -s.Sec) })},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eitherStop(t, func(j *job, first func(topology.Topology)) {
				in := slices.Concat(round(100), []sale{c.rare}, round(1))
				first(c.was(j, in))
				j.refuses("key function", c.now(j, in))
				j.must(c.was(j, in))
				j.refuses("key function", c.now(j, in)) // the sample has outlived that run
			})
		})
	}
}

func talliedBy[K any](key func(sale) K) func(*job, []sale) *stream.Topology {
	return func(j *job, in []sale) *stream.Topology {
		top := stream.New("job")
		stream.KeyBy(from(j, top, "in", in...), key).Count("count").Parallel(2)
		return top
	}
}

func TestOtherKeyLayout(t *testing.T) {
	t.Parallel()
	type key struct{ Shop, Item string }
	type turned struct{ Item, Shop string }
	right := func(s sale) key { return key{s.Shop, s.Item} }
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		in := func(rounds int) (*stream.Topology, stream.Keyed[key, sale]) {
			top := stream.New("job")
			return top, stream.KeyBy(from(j, top, "in", round(rounds)...), right)
		}
		first(keyed(j, 1, 2, right))
		j.refuses("key function", keyed(j, 2, 2, func(s sale) key { return key{s.Item, s.Shop} }))
		top, byKey := in(2)
		to(j, keep(byKey, 0, countUnder(func(s sale) turned { return turned{s.Item, s.Shop} })).Parallel(2))
		j.refuses("the keys of", top)
		j.must(keyed(j, 2, 2, right))
		j.want(eight("s%d 2")...)
	})
}
