package results

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream/streamtest"
)

var (
	pipelineCount = flag.Uint64("seeds", 0, "how many pipelines to run; the default is 38, and 20,000 at night")
	firstPipeline = flag.Uint64("first", 1, "the first seed")
	onlyPipeline  = flag.Uint64("seed", 0, "run this seed alone")
)

const defaultSeeds = 300

// Random pipelines emit what the oracle does, whatever is killed.
func TestPipelines(t *testing.T) { runSeeds(t, nil) }

func seedRange() (from, n uint64) {
	from, n = *firstPipeline, *pipelineCount
	switch {
	case *onlyPipeline != 0:
		from, n = *onlyPipeline, 1
	case n != 0:
	default:
		n = nightly.Seeds[uint64](defaultSeeds, 20_000)
	}
	return from, n
}

// runSeeds returns how many pipelines it has run.
func runSeeds(t *testing.T, d *state.Disk) uint64 {
	from, n := seedRange()
	failures, checked := 0, tally{}
	for seed := from; seed < from+n && failures < *mostFailures; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, seed, d, &checked) }) {
			failures++
		}
	}
	t.Logf("%d pipelines from seed %d: %+v", n, from, checked)
	if n >= defaultSeeds && !t.Failed() && min(checked.Results, checked.Due, checked.Late, checked.Kills) < int(n)/5 {
		t.Errorf("the pipelines check too little: %+v", checked)
	}
	return n
}

var mostFailures = flag.Int("failures", 3, "stop after that many seeds have failed")

// A tally counts what the runs have checked.
type tally struct {
	Results int // compared at the end
	Due     int // found before the end of the input
	Late    int // values on the stream Late
	Kills   int
}

var features = []string{
	"strategy backtrack", "strategy barrier", "Isolate", "Rebalance", "restart", "kill at a result",
	"IdleAfter", "MaxAhead", "silent task", "task that ends early", "task with one value",
	"read far ahead", "quiet time", "disorder", "wrong clock", "late values", "values after CloseIdle",
	"Map", "Filter", "FlatMap", "by local day", "by local hour",
	"Lookup", "Backoff", "Cache", "Drop", "answers that change", "Nondeterministic",
	"Sort", "Sort of each key", "Deduplicate", "ExpireAfter", "Count", "Reduce", "Aggregate", "Combine of a fold",
	"expiring state", "expiring state in order", "timers", "input without event time",
	"Tumbling", "Hopping", "Offset", "Sessions", "Days", "Weeks", "Months", "Offset of a calendar", "Combine", "Lateness", "Early",
	"windows of results",
	"Inner join", "Left join", "Right join", "Full join", "Keyless", "Enrich", "DeleteWhen",
	"CloseIdle of windows", "CloseIdle of ExpireAfter", "CloseIdle of Sort", "CloseIdle of Deduplicate", "CloseIdle of timers",
	"CloseIdle of expiring state", "CloseIdle of Join", "CloseIdle of Enrich",
}

// The seeds that CI runs have each feature several times.
func TestFeatures(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(defaultSeeds) {
		for feature := range draw(1 + seed).features {
			counts[feature]++
		}
	}
	for _, feature := range features {
		if counts[feature] < 3 {
			t.Errorf("%d pipelines have the feature %q: want at least 3", counts[feature], feature)
		}
	}
	t.Log(counts)
}

// A trial is one run of a scenario.
type trial struct {
	*builder
	t       *testing.T
	sent    []value
	checked *tally
}

// runSeed runs one pipeline. With a disk, all state is on that.
func runSeed(t *testing.T, seed uint64, d *state.Disk, checked *tally) {
	s := draw(seed)
	var tasks []string
	var plan string
	done, ended := 0, false
	defer func() {
		if t.Failed() || !ended || *onlyPipeline != 0 {
			t.Logf("go test ./internal/tests/results -run TestPipelines -seed %d\n%s%d of %d actions were done\n%s",
				seed, s.describe(tasks), done, len(s.schedule), plan)
		}
	}()
	h := streamtest.New(t, streamtest.WithStrategy(s.strategy), streamtest.WithTime(s.clock))
	h.Topology().OnDisk(d)
	r := trial{builder: build(h, s), t: t, checked: checked}
	tasks, plan = h.Tasks(), h.Plan()
	if len(r.untimed) > 0 {
		h.Checkpoint() // all tasks have their rule before any value
	}
	for _, a := range s.schedule {
		r.do(a, tasks)
		done++
	}
	for _, src := range slices.Concat(s.sources, r.untimed) {
		src.closed = true
	}
	h.Finish()
	if s.timing == punctual {
		r.compare()
	} else {
		r.conserve()
	}
	ended = true
}

func (r *trial) do(a action, tasks []string) {
	switch h := r.h; a.kind {
	case send:
		a.from.queues[a.from.task] = append(a.from.queues[a.from.task], a.values...)
		r.sent = append(r.sent, a.values...)
	case end:
		a.from.ended[a.from.task] = true
	case run:
		for i := 0; i < a.steps && h.Step(); i++ {
		}
	case settle:
		h.Settle()
	case checkpoint:
		h.Checkpoint()
	case kill:
		h.KillAt(h.Steps()+a.steps, tasks[a.victim%len(tasks)])
		r.checked.Kills++
	case ambush:
		r.ambush(a.stage)
	case restart:
		h.Restart()
	case idle:
		for range a.steps {
			h.Advance(idlePeriod)
		}
	case await:
		r.await()
	}
}

func (r *trial) ambush(st *stage) {
	before := len(r.results[st].Values())
	for i := 0; i < 1000 && r.h.Step(); i++ {
		if len(r.results[st].Values()) > before {
			if r.h.Kill(st.name); r.witnesses[st] != nil {
				r.h.Kill(st.name + "-witness")
			}
			r.checked.Kills++
			return
		}
	}
}

// expect calls f for each stage that has a sink, with what has reached that and what the oracle has for the input.
func (r *trial) expect(in []value, f func(i int, got, want []value)) {
	for i, st := range r.stages {
		if in = st.plain(in); !st.observed {
			continue
		}
		got := r.results[st].Values()
		if st.blur == nil {
			f(i, got, in)
			continue
		}
		f(i, mapped(got, st.blur), mapped(in, st.blur))
		in = got
	}
}

// compare checks the results of a run in which no value may be late.
func (r *trial) compare() {
	if n := r.h.Late(); n > 0 || len(r.lateValues()) > 0 {
		r.t.Errorf("%d values are late:%s", n, lines(difference(r.lateValues(), nil)))
	}
	r.expect(r.sent, r.same)
}

func (r *trial) same(i int, got, want []value) {
	st := r.stages[i]
	r.checked.Results += len(want)
	if missing, extra := difference(want, got), difference(got, want); len(missing)+len(extra) > 0 {
		r.t.Fatalf("stage %s has wrong results\nmissing:%s\nsurplus:%s", st.name, lines(missing), lines(extra))
	}
	if st.ordered != nil {
		newest := map[string]time.Time{}
		for _, v := range got {
			if v.At.Before(newest[st.ordered(v)]) {
				r.t.Errorf("stage %s emits %v after a later value", st.name, v)
			}
			newest[st.ordered(v)] = v.At
		}
	}
	if witness := r.witnesses[st]; witness != nil {
		one, other := r.results[st].Values(), witness.Values()
		if a, b := difference(one, other), difference(other, one); len(a)+len(b) > 0 {
			r.t.Errorf("the readers of stage %s disagree\none:%s\nthe other:%s", st.name, lines(a), lines(b))
		}
	}
	if revisions := r.revisions[st]; revisions != nil {
		if missing := difference(want, revisions.Values()); len(missing) > 0 {
			r.t.Errorf("stage %s has results that no revision told:%s", st.name, lines(missing))
		}
	}
}

func (r *trial) lateValues() (late []value) {
	for _, out := range r.late {
		late = append(late, out.Values()...)
	}
	return late
}

// conserve checks a run of one stage with late values: each value is in its results, or on the stream Late.
func (r *trial) conserve() {
	st, late := r.stages[0], r.lateValues()
	r.checked.Late += len(late)
	if extra := difference(late, r.sent); len(extra) > 0 || len(r.late) > 0 && r.h.Late() != uint64(len(late)) {
		r.t.Fatalf("%d values are counted as late, and %d are on the stream Late; these were not sent:%s",
			r.h.Late(), len(late), lines(extra))
	}
	inTime := func(v value) bool {
		return !slices.ContainsFunc(late, func(l value) bool { return string(l.Raw) == string(v.Raw) })
	}
	if st.places == nil {
		r.expect(filtered(r.sent, inTime), r.same)
		return
	}
	results := r.results[st].Values()
	for _, v := range r.sent {
		in, all := len(filtered(results, func(result value) bool { return result.N&v.N != 0 })), st.places(v)
		least, most := all, all
		switch {
		case v.N == 0:
			continue
		case !inTime(v) && st.sessionKey != nil && st.closes: // it has missed a closed session, and may be in an open one
			least = 0
		case !inTime(v):
			least, most = 0, all-1
		case r.timing == unruly: // a value beyond its bound counts in those of its windows that are still open
			least = 1
		case st.sessionKey != nil && r.missedSession(v, results):
			r.t.Errorf("value %v is left out of a session that it belongs to, and is not on the stream Late", v)
		}
		if in < least || in > most {
			r.t.Errorf("value %v is in %d of its %d windows; on the stream Late: %v\nresults:%s",
				v, in, all, !inTime(v), lines(difference(results, nil)))
		}
	}
}

// missedSession reports whether v happened during a session of its key that it is not in.
func (r *trial) missedSession(v value, results []value) bool {
	return slices.ContainsFunc(results, func(session value) bool {
		return session.Key == r.stages[0].sessionKey(v) && session.N&v.N == 0 && !v.At.After(session.At) &&
			slices.ContainsFunc(r.sent, func(member value) bool { return session.N&member.N != 0 && !member.At.After(v.At) })
	})
}

// await lets idle time pass until the results have come that need no further value. A harness passes the news of
// idleness on by one operator in each period, and a kill sets it back.
func (r *trial) await() {
	mark := r.watermark()
	for period := 1; ; period++ {
		r.h.Advance(idlePeriod)
		var missing []string
		due := 0
		r.expect(r.sent, func(i int, got, want []value) {
			want = filtered(want, func(v value) bool { return r.due(i, v, mark) })
			due += len(want)
			for _, text := range difference(want, got) {
				missing = append(missing, r.stages[i].name+": "+text)
			}
		})
		if len(missing) == 0 {
			r.checked.Due += due
			return
		}
		if period == 30 {
			r.t.Fatalf("after %d idle periods, with event time at %v or beyond, these results have not come:%s",
				period, mark, lines(missing))
		}
	}
}

// watermark returns a time that event time must reach while no value is sent: that of the slowest task that it waits
// for, or that of the fastest one if all are idle or have ended. It is zero if there is none.
func (r *trial) watermark() time.Time {
	var waited, all []time.Time
	for _, src := range r.sources {
		for task, queue := range src.queues {
			var mark time.Time
			if right := filtered(queue, func(v value) bool { return !v.At.Equal(r.wrong) }); len(right) > 1 {
				mark = slices.MaxFunc(right, byTime).At.Add(-src.bound - 100*time.Millisecond)
			}
			if all = append(all, mark); !src.idles && !src.ended[task] {
				waited = append(waited, mark)
			}
		}
	}
	if len(waited) > 0 {
		return slices.MinFunc(waited, time.Time.Compare)
	}
	return slices.MaxFunc(all, time.Time.Compare)
}

// due reports whether a result of stage i must come while no value is sent.
func (r *trial) due(i int, result value, mark time.Time) bool {
	reach, closed := time.Duration(0), true
	for _, st := range r.stages[:i+1] {
		if st.atEnd {
			return false
		}
		reach += st.reach
		closed = closed && (st.closes || !st.waits)
	}
	switch {
	case r.stages[i].untimed:
		return closed && r.wrong.IsZero()
	case !r.wrong.IsZero() && !result.At.Before(r.wrong):
		return false
	}
	return closed || result.At.Add(reach).Before(mark)
}

func lines(texts []string) string {
	if len(texts) == 0 {
		return " none"
	}
	return "\n    " + strings.Join(texts, "\n    ")
}
