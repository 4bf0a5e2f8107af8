package results

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/savepoint"
	runtime "github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

type declaring interface {
	Describe() ([]savepoint.Step, error)
	Declare() ([]savepoint.Declared, error)
	Outline(tasks int) []savepoint.Declared
}

// A change runs one program over half of the input, and another one over the rest.
type change struct {
	before, after func(*job)
	tasks         [2]int // 0: 2
	flags         string // "drop:NAME", "again:NAME" and "OLD=NEW"
	idle          bool   // the sources are idle before the change
}

// run returns the plan without the lines of sources and of steps that are simply kept. If it has no refusal, it
// returns the results of both programs too.
func (c change) run(t *testing.T) (plan string, results []string, err error) {
	j := newJob(1, false)
	old := j.start(t, max(c.tasks[0], 2-2*c.tasks[0]), c.before)
	j.pause = length / 2
	if old.read(); c.idle {
		old.idle()
	}
	entries, was := must.Get(old.export(j.top)), new(savepoint.Manifest)
	for _, k := range old.tasks {
		was.Add(&savepoint.Manifest{Steps: must.Get(k.code.(declaring).Describe())})
	}
	now, choices := j.start(t, max(c.tasks[1], 2-2*c.tasks[1]), c.after), c.choices()
	changes := runtime.Compare(must.Get(j.top.Builder().Build()), was, choices)
	followRemedies(t, changes, choices, func(with savepoint.Choices) savepoint.Changes {
		return runtime.Compare(must.Get(j.top.Builder().Build()), was, with)
	})
	var refused error
	for _, k := range slices.Backward(now.tasks) {
		steps := now.declaredBy(k)
		if refused = errors.Join(refused, savepoint.Compare(was, steps, choices).Err()); changes.Err() != nil {
			continue
		}
		in := savepoint.NewIntake(steps, choices)
		err = errors.Join(err, k.code.Import(context.Background(), func(yield func(savepoint.Entry) bool) {
			for _, e := range entries {
				if slices.Contains(in.Steps(), e.Step) && in.Take(&e) && !yield(e) {
					return
				}
			}
		}, choices, k))
	}
	if now.rules.RefusesRisks() && (refused == nil) != (changes.Err() == nil) { // a deploy has no earlier rules
		t.Errorf("beforehand: %v; the tasks: %v", changes.Err(), refused)
	}
	for _, ch := range changes {
		if ch != (savepoint.Change{Step: ch.Step, Action: savepoint.Kept}) {
			plan += strings.TrimSpace(fmt.Sprint(ch.Action, " ", ch.Step, " ", ch.Detail)) + "\n"
		}
	}
	if changes.Plain() != (plan == "") {
		t.Errorf("Plain is %t of\n%v", changes.Plain(), changes)
	}
	if changes.Err() == nil && err == nil {
		j.pause = -1
		now.finish()
		results = slices.Sorted(slices.Values(j.results))
	}
	return strings.TrimSpace(plan), results, err
}

func (c change) choices() (all savepoint.Choices) {
	all.Rename = map[string]string{}
	for flag := range strings.FieldsSeq(c.flags) {
		if was, is, ok := strings.Cut(flag, "="); ok {
			all.Rename[was] = is
		} else if name, ok := strings.CutPrefix(flag, "again:"); ok {
			all.Again = append(all.Again, name)
		} else {
			all.Drop = append(all.Drop, strings.TrimPrefix(flag, "drop:"))
		}
	}
	return all
}

// declaredBy returns the steps of the program as one task knows them.
func (r *serialRun) declaredBy(own *task) []savepoint.Declared {
	all := must.Get(own.code.(declaring).Declare())
	for _, k := range r.tasks {
		if op := k.plan.Operator; op != own.plan.Operator && k.plan.Alias.Index == 0 {
			all = append(all, k.code.(declaring).Outline(op.Parallel)...)
		}
	}
	return all
}

// uninterrupted returns the results of one program. With from it begins at that value.
func uninterrupted(t *testing.T, declare func(*job), from int) []string {
	j := newJob(1, false)
	*j.sources[0].next = from
	j.start(t, 1, declare).finish()
	return slices.Sorted(slices.Values(j.results))
}

func rescaleSame(t *testing.T, got, want []string) {
	t.Helper()
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%d results, want %d\nmissing %q\nextra %q", len(got), len(want), without(want, got), without(got, want))
	}
}

// The state of each kind of step is kept by the same program, and is not lost without a word.
func TestEachKindOfStep(t *testing.T) {
	nothing := func(j *job) { collect(j, "other", j.source(0)) }
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			plan, results, err := change{before: c.declare, after: c.declare, tasks: [2]int{1, 1}}.run(t)
			switch {
			case c.name == "process untimed" || c.name == "subkeys untimed": // only an earlier release's log runs so
				if !strings.HasPrefix(plan, "refused step") || !strings.Contains(plan, "TimeBy") {
					t.Errorf("the same program is not refused: %s, %v", plan, err)
				}
			case plan != "" || err != nil:
				t.Fatalf("the same program: %s, %v", plan, err)
			default:
				rescaleSame(t, results, uninterrupted(t, c.declare, 0))
			}
			plan, _, _ = change{before: c.declare, after: nothing, tasks: [2]int{1, 1}}.run(t)
			if !strings.Contains(plan, "dormant step the program has no such step, and its state is kept: to delete it, give --drop-state step\n") && !strings.HasSuffix(plan, "--drop-state step") {
				t.Errorf("without the step:\n%s", plan)
			}
			var flags string
			for _, rest := range strings.Split(plan, "--drop-state ")[1:] {
				flags += " drop:" + strings.Fields(rest)[0]
			}
			if plan, results, err = (change{before: c.declare, after: nothing, tasks: [2]int{1, 1}, flags: flags}).run(t); len(results) == 0 || !strings.Contains(plan, "dropped step") {
				t.Errorf("with%s: %v\n%s", flags, err, plan)
			}
		})
	}
}

func count(name string, with func(stream.Keyed[string, timedEvent]) stream.Keyed[string, timedEvent]) func(*job) {
	return func(j *job) {
		in := stream.KeyBy(stream.AssignTime(stream.From(j.top, "in", j.sources[0]), "time", timedEvent.time, bound), timedEvent.key)
		if with != nil {
			in = with(in)
		}
		rescaleStep(j, in.Count(name))
	}
}

func windowCount(name string, size time.Duration, combine bool) func(*job) {
	return func(j *job) {
		in := stream.AssignTime(stream.From(j.top, "in", j.sources[0]), "time", timedEvent.time, bound)
		w := stream.Window(stream.KeyBy(in, timedEvent.key), stream.Hopping(size, 4*time.Second)).DropLate()
		if combine {
			w = w.Combine()
		}
		rescaleStep(j, w.Count(name))
	}
}

// two has a step that counts and one that sums, with the same type of state.
func two(counts, sums string) func(*job) {
	return func(j *job) {
		in := j.keyed(0)
		collect(j, "counts", stream.Aggregate(in, counts, func(n *int64, _ timedEvent) { *n++ }))
		collect(j, "sums", stream.Aggregate(in, sums, func(n *int64, e timedEvent) { *n += e.N }))
	}
}

// keeps is a Process that emits what some functions return.
func keeps(opens ...func(*stream.Context) (func(timedEvent) any, error)) func(*job) {
	type all struct {
		rescaleKeeper
		takes []func(timedEvent) any
	}
	return func(j *job) {
		rescaleStep(j, stream.Process("step", func() *all {
			p := new(all)
			p.open = func(c *stream.Context) (func(timedEvent), error) {
				for _, open := range opens {
					take, err := open(c)
					if p.takes = append(p.takes, take); err != nil {
						return nil, err
					}
				}
				return nil, nil
			}
			return p
		}, stream.OnKeyed(j.keyed(0), func(p *all, _ *stream.Context, e timedEvent, out func(string)) error {
			for _, take := range p.takes {
				if v := take(e); v != nil {
					out(fmt.Sprint(e.N, v))
				}
			}
			return nil
		})))
	}
}

func counterStep[K any](name string, key func(timedEvent) K, expire time.Duration, shown bool) func(*stream.Context) (func(timedEvent) any, error) {
	return func(c *stream.Context) (_ func(timedEvent) any, err error) {
		var s *stream.State[K, int]
		if expire > 0 {
			s, err = stream.OpenExpiringState[K, int](c, name, expire)
		} else {
			s, err = stream.OpenState[K, int](c, name)
		}
		return func(e timedEvent) any {
			n := s.At(key(e))
			if *n++; !shown {
				return nil
			}
			return *n
		}, err
	}
}

func timers(name string) func(*stream.Context) (func(timedEvent) any, error) {
	return func(c *stream.Context) (func(timedEvent) any, error) {
		all, err := stream.OpenTimers(c, name, func(*stream.Context, string, time.Time, func(string)) error { return nil })
		return func(e timedEvent) any { all.Set(e.Key, e.At.Add(time.Minute)); return nil }, err
	}
}

func TestChangedSteps(t *testing.T) {
	type keyed = stream.Keyed[string, timedEvent]
	plain, combined := count("step", nil), count("step", keyed.Combine)
	expiring := count("step", func(k keyed) keyed { return k.ExpireAfter(time.Hour) })
	n, hidden := counterStep("n", timedEvent.key, 0, true), counterStep("m", timedEvent.key, 0, false)
	strays := keeps(counterStep("n", func(e timedEvent) string { return fmt.Sprint(e.N % 7) }, 0, true))
	tumbling := func(size time.Duration) func(*job) { return windows(stream.Tumbling(size), false) }
	largest := func(combine bool) func(*job) {
		return func(j *job) {
			in := j.keyed(0)
			if combine {
				in = in.Combine()
			}
			rescaleStep(j, stream.Reduce(in, "step", func(a, b timedEvent) timedEvent { return timedEvent{N: a.N + b.N} }))
		}
	}
	joined := func(left, right int) func(*job) {
		return func(j *job) {
			rescaleStep(j, stream.Join(j.keyed(left), j.keyed(right), stream.Between(0, time.Second)).DropLate().Full("step"))
		}
	}
	add := func(n *int64, e timedEvent) { *n += e.N }
	const orKeep = ": declare the step as it was, accept that with --keep-state step, or give its state up with --drop-state step"
	const asItWas = ": declare the step as it was, or give its state up with --drop-state step"
	for name, c := range map[string]struct {
		change
		plan  string
		empty bool // the results are those of the second half alone
	}{
		"rescaled": {change: change{before: plain, after: plain, tasks: [2]int{2, 3}}, plan: "rescaled result 2 -> 3 tasks\nrescaled step 2 -> 3 tasks"},
		"a new name": {change: change{before: plain, after: count("new", nil)},
			plan: "added new it begins empty\nrefused step no step takes its state: if the step has a new name, say --rename-state step=new; if it is removed, keep the state dormant with --keep-state step; or give the state up with --drop-state step"},
		"renamed":          {change: change{before: plain, after: count("new", nil), flags: "step=new"}, plan: "renamed new from step"},
		"dropped, and new": {change: change{before: plain, after: count("new", nil), flags: "drop:step"}, plan: "added new it begins empty\ndropped step", empty: true},
		"dropped, and still there": {change: change{before: combined, after: combined, flags: "drop:step drop:in"},
			plan: "dropped in it reads its input from the start\ndropped step it begins empty", empty: true},
		"swapped": {change: change{before: two("a", "b"), after: two("b", "a"), flags: "a=b b=a"}, plan: "renamed a from b\nrenamed b from a"},
		"a chain": {change: change{before: two("a", "b"), after: two("b", "c"), flags: "a=b b=c"}, plan: "renamed b from a\nrenamed c from b"},
		"half a chain": {change: change{before: two("a", "b"), after: two("b", "c"), flags: "a=b"},
			plan: "renamed b from a\nrefused b no step takes its state: if the step has a new name, say --rename-state b=c; or give the state up with --drop-state b\nadded c it begins empty"},
		"typos": {change: change{before: plain, after: plain, flags: "drop:stpe drop:step.Sum again:step x=y"}, plan: `refused step --drop-state step.Sum: nothing of the name "Sum" would be lost: correct the flag, or leave it out
refused step --write-again step: the program has no sink "step": correct the flag, or leave it out
refused stpe --drop-state stpe: the state has no step "stpe": correct the flag, or leave it out
refused x --rename-state x=y: the state has no step "x": correct the flag, or leave it out`},
		"a typo in the new name": {change: change{before: plain, after: count("new", nil), flags: "step=nwe"},
			plan: "added new it begins empty\n" + `refused step --rename-state step=nwe: the program has no step "nwe": correct the flag`},

		"other windows":   {change: change{before: tumbling(5 * time.Second), after: tumbling(7 * time.Second)}, plan: "refused step the size of its windows was 5s and is 7s now" + asItWas},
		"hopping windows": {change: change{before: tumbling(5 * time.Second), after: windows(stream.Hopping(5*time.Second, time.Second), false)}, plan: "refused step the distance between its windows was 5s and is 1s now" + asItWas},
		"combined windows of another size": {change: change{before: windowCount("step", 8*time.Second, true), after: windowCount("step", 12*time.Second, true)},
			plan: "refused step the size of its windows was 8s and is 12s now" + asItWas},
		"another key": {change: change{before: func(j *job) { rescaleStep(j, j.keyed(0).Count("step")) }, after: func(j *job) { rescaleStep(j, stream.KeyBy(j.source(0), timedEvent.n).Count("step")) }},
			plan: "refused step the type of its key was text and is integer now" + asItWas},
		"another key function, without Combine": {change: change{before: combined, after: func(j *job) {
			rescaleStep(j, stream.KeyBy(stream.AssignTime(stream.From(j.top, "in", j.sources[0]), "time", timedEvent.time, bound), func(e timedEvent) string { return e.Key + "x" }).Count("step"))
		}}, plan: "kept step with the values that Combine held\nrefused step its key function gives earlier values other keys than it did, so it would not find their state" + orKeep},
		"inputs swapped": {change: change{before: joined(0, 1), after: joined(1, 0)},
			plan: "refused step its inputs have changed places, so the values that it holds would be on the wrong side" + orKeep},
		"another kind": {change: change{before: largest(false), after: sums(func(*int64, timedEvent) {})}, plan: `refused step it was of the kind "reduce" and is of the kind "aggregate" now` + asItWas},
		"no CloseIdle": {change: change{before: fullJoin(true), after: fullJoin(false), idle: true},
			plan: "refused step the step has no place for its notes of what CloseIdle has emitted: declare the step as it was, or give that up with --drop-state step.closed"},
		"no CloseIdle, by name": {change: change{before: fullJoin(true), after: fullJoin(false), flags: "drop:step.closed"}, plan: "dropped step its notes of what CloseIdle has emitted"},

		"Every added":    {change: change{before: plain, after: count("step", func(k keyed) keyed { return k.Every(time.Second) })}},
		"Every removed":  {change: change{before: count("step", func(k keyed) keyed { return k.Every(time.Second) }), after: plain}},
		"expiry added":   {change: change{before: plain, after: expiring}, plan: "added step expiry: its keys count as written now"},
		"expiry removed": {change: change{before: expiring, after: plain}, plan: "kept step with the values that waited for event time\nremoved step expiry: its keys are kept for good"},
		"expiry removed while values wait": {change: change{before: func(j *job) { rescaleStep(j, stream.Aggregate(j.keyed(0).ExpireAfter(time.Hour), "step", add)) }, after: sums(add)},
			plan: "kept step with the values that waited for event time\nremoved step expiry: its keys are kept for good"},

		"Combine added":                {change: change{before: plain, after: combined}, plan: "added step Combine"},
		"Combine removed":              {change: change{before: combined, after: plain}, plan: "kept step with the values that Combine held"},
		"Combine removed from Reduce":  {change: change{before: largest(true), after: largest(false)}, plan: "kept step with the values that Combine held"},
		"Combine follows a rename":     {change: change{before: combined, after: count("new", keyed.Combine), flags: "step=new"}, plan: "renamed new from step"},
		"Combine removed and renamed":  {change: change{before: combined, after: count("new", nil), flags: "step=new"}, plan: "renamed new from step\nkept new with the values that Combine held"},
		"Combine added to windows":     {change: change{before: windowCount("step", 10*time.Second, false), after: windowCount("step", 10*time.Second, true)}, plan: "added step Combine"},
		"Combine removed from windows": {change: change{before: windowCount("step", 10*time.Second, true), after: windowCount("step", 10*time.Second, false)}, plan: "kept step with the values that Combine held"},
		"Combine replaced by expiry": {change: change{before: combined, after: expiring}, plan: "added step expiry: its keys count as written now\nrefused step Combine has held values back, " +
			"which the step cannot take now: remove Combine before other changes to the step, or give these values up with --drop-state step-combine"},
		"AssignTime removed": {change: change{before: plain, after: func(j *job) {
			rescaleStep(j, stream.KeyBy(stream.From(j.top, "in", j.sources[0]), timedEvent.key).Count("step"))
		}}, plan: "removed time"},
		"AssignTime renamed": {change: change{before: windowCount("step", 8*time.Second, false), after: func(j *job) {
			in := stream.AssignTime(stream.From(j.top, "in", j.sources[0]), "when", timedEvent.time, bound)
			rescaleStep(j, stream.Window(stream.KeyBy(in, timedEvent.key), stream.Hopping(8*time.Second, 4*time.Second)).DropLate().Count("step"))
		}}, plan: "removed time\nadded when"},

		"a state and timers added": {change: change{before: keeps(n), after: keeps(n, hidden, timers("t"))},
			plan: "added step the state \"m\", which begins empty\nadded step the set of timers \"t\", which begins empty"},
		"a state and timers removed": {change: change{before: keeps(n, hidden, timers("t")), after: keeps(n)},
			plan: `refused step the step has no place for the state "m": open it in the processor's method Open, or give that up with --drop-state step.m
refused step the step has no place for the set of timers "t": open it in the processor's method Open, or give that up with --drop-state step.t`},
		"a state and timers dropped": {change: change{before: keeps(n, counterStep("m", timedEvent.key, time.Hour, false), timers("t")), after: keeps(n, counterStep("m", timedEvent.key, time.Hour, false)), flags: "drop:step.m drop:step.t"},
			plan: "dropped step the state \"m\"\ndropped step the set of timers \"t\""},
		"a state expires": {change: change{before: keeps(n), after: keeps(counterStep("n", timedEvent.key, time.Hour, true))}, plan: `added step expiry: the keys of "n" count as written now`},
		"a state has other keys": {change: change{before: keeps(n), after: keeps(counterStep("n", timedEvent.n, 0, true))},
			plan: `refused step the keys of the state "n" were of the type text and are of integer now: open it as it was, or give it up with --drop-state step.n`},
		"a state becomes timers": {change: change{before: keeps(n), after: keeps(timers("n"))},
			plan: `refused step the state "n" is the set of timers "n" now: take another name for the new one, or give the old one up with --drop-state step.n`},
		"other keys than the input's": {change: change{before: strays, after: strays, tasks: [2]int{1, 1}}},
		"other keys than the input's, rescaled": {change: change{before: strays, after: strays, tasks: [2]int{1, 2}}, plan: "rescaled result 1 -> 2 tasks\nrescaled step 1 -> 2 tasks\n" +
			`refused step the state "n" has entries that tuples of several keys share, so it cannot go from 1 to 2 tasks: keep their number, ` +
			`or use "askback edit" on a savepoint to delete, or load with a "group", the entries that "askback state" marks so, or give it up with --drop-state step.n`},
	} {
		t.Run(name, func(t *testing.T) {
			plan, results, err := c.run(t)
			switch {
			case plan != c.plan || err != nil:
				t.Errorf("%v, and the plan\n%s\nwant\n%s", err, plan, c.plan)
			case strings.Contains(plan, "refused"):
			case c.empty:
				rescaleSame(t, results, uninterrupted(t, c.after, length/2))
			default:
				rescaleSame(t, results, uninterrupted(t, c.after, 0))
			}
		})
	}
}

// Keys that were written without expiry expire, though they are not written again.
func TestExpiryAddedLater(t *testing.T) {
	early := func(e timedEvent) string { return fmt.Sprint(e.N < length/2, e.Key) }
	fold := func(expire bool) func(*job) {
		return func(j *job) {
			in := stream.KeyBy(j.source(0), early)
			if expire {
				in = in.ExpireAfter(10 * time.Second)
			}
			collect(j, "result", stream.Map(in.Count("step"), "when", func(e stream.Entry[string, int64]) string {
				return fmt.Sprint(strings.HasPrefix(e.Key, "true"), *j.sources[0].next < length)
			}))
		}
	}
	_, results, err := change{before: fold(false), after: fold(true)}.run(t)
	if !slices.Contains(results, "result true true") || slices.Contains(results, "result true false") {
		t.Errorf("the old keys of a fold are kept until the end: %v, %q", err, slices.Compact(results))
	}
	process := func(open func(*stream.Context) (*stream.State[string, int], error)) func(*job) {
		return keeps(func(c *stream.Context) (func(timedEvent) any, error) {
			s, err := open(c)
			return func(e timedEvent) any {
				s.Put(early(e), 1)
				_, ok := s.Get("truek0")
				return ok
			}, err
		})
	}
	_, results, err = change{tasks: [2]int{1, 1},
		before: process(func(c *stream.Context) (*stream.State[string, int], error) {
			return stream.OpenState[string, int](c, "n")
		}),
		after: process(func(c *stream.Context) (*stream.State[string, int], error) {
			return stream.OpenExpiringState[string, int](c, "n", 10*time.Second)
		}),
	}.run(t)
	if !slices.Contains(results, "result 160 true") || !slices.Contains(results, "result "+strconv.Itoa(length-1)+" false") {
		t.Errorf("the old keys of a Process expire at once, or never: %v, %q", err, results)
	}
}

type closer struct {
	open   func() error
	closed *int
}

func (c *closer) Open(*stream.Context) error { return c.open() }
func (c *closer) Close() error               { *c.closed++; return nil }

// Compare closes the processors that it opens, and tells of those that fail.
func TestProcessorsAreClosed(t *testing.T) {
	j, closed := newJob(1, false), 0
	j.top = stream.New("closed")
	in := j.source(0)
	for name, open := range map[string]func() error{"a": func() error { return nil }, "b": func() error { return errors.New("no") }, "c": func() error { panic("no") }} {
		stream.Process(name, func() *closer { return &closer{open, &closed} }, stream.On(in, func(*closer, *stream.Context, timedEvent, func(int)) error { return nil }))
	}
	plan := must.Get(j.top.Builder().Build())
	closed = 0
	err := runtime.Compare(plan, new(savepoint.Manifest), savepoint.Choices{}).Err()
	if want := "step \"b\": it cannot be prepared: no\nstep \"c\": it cannot be prepared: panic: no"; fmt.Sprint(err) != want || closed != 3 {
		t.Errorf("%d are closed, and %v; want 3, and %s", closed, err, want)
	}
}
