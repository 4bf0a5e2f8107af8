package results

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

type timedEvent struct {
	Key  string
	At   time.Time
	N    int64
	Note []byte
}

func (e timedEvent) key() string     { return e.Key }
func (e timedEvent) time() time.Time { return e.At }
func (e timedEvent) n() int64        { return e.N }

const (
	length  = 300 // of a source
	further = 20  // values among which one is followed by a watermark
	bound   = 3 * time.Second
)

// events returns about four a second, out of order. With late some come after the bound.
func events(r *rand.Rand, late bool) (all []timedEvent) {
	for i := range int64(length) {
		behind := r.Int64N(int64(bound))
		if late && r.IntN(15) == 0 {
			behind *= 8
		}
		at := time.Unix(1e9, i*int64(250*time.Millisecond)-behind).UTC()
		all = append(all, timedEvent{fmt.Sprint("k", r.IntN(1+r.IntN(24))), at, i, []byte{byte(i)}})
	}
	return all
}

// A job is the topology of a case with some number of tasks, and what all its runs have emitted.
type job struct {
	top     *stream.Topology
	tasks   int
	sources [2]script
	pause   int
	results []string
}

func newJob(seed uint64, late bool) *job {
	j, r := &job{pause: -1}, rand.New(rand.NewPCG(seed, 0))
	for i := range j.sources {
		j.sources[i] = script{events(r, late), new(int), &j.pause}
	}
	return j
}

func (j *job) start(t testing.TB, tasks int, declare func(*job)) *serialRun {
	j.top, j.tasks = stream.New("rescale"), tasks
	declare(j)
	return start(t, j.top)
}

func (j *job) source(i int) stream.Stream[timedEvent] {
	name := fmt.Sprint("in", i)
	return stream.AssignTime(stream.From(j.top, name, j.sources[i]).IdleAfter(time.Hour), name+"-time", timedEvent.time, bound)
}

func (j *job) keyed(i int) stream.Keyed[string, timedEvent] {
	return stream.KeyBy(j.source(i), timedEvent.key)
}

func (j *job) clocked() stream.Keyed[string, timedEvent] {
	return stream.KeyBy(j.source(0).ByProcessingTime(), timedEvent.key)
}

// leaping has some values from a wrong clock, and untimed does not tell when its values happened.
func (j *job) leaping() stream.Keyed[string, timedEvent] {
	return stream.KeyBy(j.source(0).TimeBy(func(e timedEvent) time.Time { return e.At.AddDate(int(operator.Flag(e.N%7 == 0)), 0, 0) }), timedEvent.key)
}

func (j *job) untimed() stream.Keyed[string, timedEvent] {
	keys := stream.Map(j.source(0), "wrap", func(e timedEvent) [1]timedEvent { return [1]timedEvent{e} })
	return stream.KeyBy(stream.Map(keys, "unwrap", func(e [1]timedEvent) timedEvent { return e[0] }), timedEvent.key)
}

// merged has many values of the same time, which are ordered by their channels.
func (j *job) merged() stream.Keyed[string, timedEvent] {
	second := func(e timedEvent) time.Time { return e.At.Truncate(time.Second).Add(time.Second) }
	return stream.KeyBy(stream.Merge(j.source(0), j.source(1)).TimeBy(second), timedEvent.key)
}

func collect[T any](j *job, name string, s stream.Stream[T]) {
	stream.Filter(s, name, func(v T) bool {
		j.results = append(j.results, fmt.Sprint(name, " ", v))
		return false
	})
}

// rescaleStep gives a step the job's number of tasks, and collects what it emits.
func rescaleStep[T any](j *job, s stream.Stream[T]) stream.Stream[T] {
	collect(j, "result", s.Parallel(j.tasks))
	return s
}

func windows(of stream.Windows, revised bool) func(*job) {
	return rescaleWindowed(func(j *job) stream.Windowed[string, timedEvent] { return stream.Window(j.keyed(0), of) }, revised)
}

func idleWindows(of stream.Windows) func(*job) {
	return rescaleWindowed(func(j *job) stream.Windowed[string, timedEvent] { return stream.Window(j.keyed(0), of).CloseIdle() }, false)
}

func clockedWindows(of stream.Windows) func(*job) {
	return rescaleWindowed(func(j *job) stream.Windowed[string, timedEvent] { return stream.Window(j.clocked(), of) }, false)
}

func rescaleWindowed[K any](in func(*job) stream.Windowed[K, timedEvent], revised bool) func(*job) {
	return func(j *job) {
		w := in(j)
		if revised {
			w = w.Lateness(4 * time.Second).Early(2 * time.Second)
		}
		results := rescaleStep(j, stream.AggregateWindow(w, "step", stream.Both(stream.Sum(timedEvent.n), stream.First[timedEvent](), func(n int64, e timedEvent) string {
			return fmt.Sprint(n, e)
		})))
		if collect(j, "late", stream.Late[timedEvent](results)); revised {
			collect(j, "revision", stream.Revisions(results))
		}
	}
}

// A reminder has expiring state and timers, both by the key of its input.
type reminder struct {
	sums   *stream.State[string, total]
	timers *stream.Timers[string]
}

type total struct{ sum, count int64 } // fields that only state can keep

func (p *reminder) Open(c *stream.Context) (err error) {
	if p.sums, err = stream.OpenExpiringState[string, total](c, "sums", 4*time.Second); err != nil {
		return err
	}
	p.timers, err = stream.OpenTimers(c, "remind", func(_ *stream.Context, key string, at time.Time, out func(string)) error {
		sum, ok := p.sums.Get(key)
		out(fmt.Sprint(key, at, sum, ok))
		return nil
	})
	return err
}

func (p *reminder) take(_ *stream.Context, e timedEvent, out func(string)) error {
	s := p.sums.At(e.Key)
	s.sum, s.count = s.sum+e.N, s.count+1
	if _, set := p.timers.Get(e.Key); !set {
		p.timers.Set(e.Key, e.At.Add(5*time.Second))
	}
	out(fmt.Sprint(e.N, *s))
	return nil
}

func process(in func(*job) stream.Keyed[string, timedEvent]) func(*job) {
	return func(j *job) {
		rescaleStep(j, stream.Process("step", func() *reminder { return new(reminder) }, stream.OnKeyed(in(j), (*reminder).take)))
	}
}

// over adds floats, whose sum depends on how they are grouped.
func over(in func(*job) stream.Keyed[string, timedEvent]) func(*job) {
	return func(j *job) {
		sum := stream.Sum(func(e timedEvent) float64 { return float64(e.N) / 7 })
		collect(j, "late", stream.Late[timedEvent](rescaleStep(j, stream.AggregateOver(in(j), "step", 8*time.Second, sum))))
	}
}

func rescaleFirst(j *job) stream.Keyed[string, timedEvent] { return j.keyed(0) }

// steps has each kind of step with state. Those of one source get late values, too: where there are two,
// a new task does not know the last watermark of the other.
var steps = []struct {
	name    string
	late    bool
	declare func(*job)
}{
	{"count", true, func(j *job) { rescaleStep(j, j.keyed(0).Count("step")) }},
	{"count every", true, func(j *job) { rescaleStep(j, j.keyed(0).Every(time.Second).Count("step")) }},
	{"count combined", true, func(j *job) { rescaleStep(j, j.keyed(0).Combine().Count("step")) }},
	{"reduce combined", true, func(j *job) {
		rescaleStep(j, stream.Reduce(j.keyed(0).Combine(), "step", func(sum, e timedEvent) timedEvent { sum.N += e.N; return sum }))
	}},
	{"aggregate", true, func(j *job) {
		rescaleStep(j, stream.Aggregate(j.keyed(0), "step", func(all *[]byte, e timedEvent) { *all = append(*all, e.Note...) }))
	}},
	{"expiring count", true, func(j *job) { rescaleStep(j, j.keyed(0).ExpireAfter(2*time.Second).Count("step")) }},
	{"expiring aggregate", false, func(j *job) {
		rescaleStep(j, stream.Aggregate(j.merged().ExpireAfter(2*time.Second), "step", func(all *[]int64, e timedEvent) { *all = append(*all, e.N) }))
	}},
	{"tumbling", true, windows(stream.Tumbling(5*time.Second).Offset(time.Second), false)},
	{"tumbling revised", true, windows(stream.Tumbling(5*time.Second), true)},
	{"hopping", true, windows(stream.Hopping(10*time.Second, 4*time.Second), false)},
	{"hopping revised", true, windows(stream.Hopping(10*time.Second, 4*time.Second), true)},
	{"days", true, windows(stream.Days(time.UTC).Offset(time.Hour+47*time.Minute), false)},
	{"all time", true, windows(stream.AllTime(), false)},
	{"sessions", true, windows(stream.Sessions(time.Second), false)},
	{"sessions revised", true, windows(stream.Sessions(time.Second), true)},
	{"windows combined", false, func(j *job) {
		in := stream.AssignTime(stream.From(j.top, "in", j.sources[0]), "time", timedEvent.time, bound)
		rescaleStep(j, stream.Window(stream.KeyBy(in, timedEvent.key), stream.Hopping(10*time.Second, 4*time.Second)).Combine().DropLate().Count("step"))
	}},
	{"count windows", true, func(j *job) { rescaleStep(j, stream.AggregateLast(j.keyed(0), "step", 6, 4, stream.Sum(timedEvent.n))) }},
	{"join", false, func(j *job) {
		rescaleStep(j, stream.Join(j.keyed(0), j.keyed(1), stream.Between(-time.Second, 2*time.Second)).DropLate().Full("step"))
	}},
	{"window join", false, func(j *job) {
		rescaleStep(j, stream.Join(j.keyed(0), j.keyed(1), stream.SameWindow(3*time.Second)).DropLate().Left("step"))
	}},
	{"enrich", false, func(j *job) {
		rescaleStep(j, stream.Enrich(j.keyed(0), j.keyed(1)).DeleteWhen(func(e timedEvent) bool { return e.N%5 == 0 }).DropLate().Left("step"))
	}},
	{"sort", true, func(j *job) {
		sorted := j.keyed(0).Sort("sort").Parallel(j.tasks)
		collect(j, "late", stream.Late[timedEvent](sorted))
		rescaleStep(j, stream.AggregateLast(stream.KeyBy(sorted, timedEvent.key), "step", 3, 3, stream.Collect(func(all []timedEvent) string { return fmt.Sprint(all) })))
	}},
	{"over", true, over(rescaleFirst)},
	{"over merged", false, over((*job).merged)},
	{"deduplicate", true, func(j *job) { rescaleStep(j, j.keyed(0).Deduplicate("step", 2*time.Second).DropLate()) }},
	{"deduplicate merged", false, func(j *job) {
		rescaleStep(j, j.merged().Deduplicate("step", 2*time.Second).DropLate())
	}},
	{"process", true, process(rescaleFirst)},
	{"process merged", false, process((*job).merged)},
	{"process leaping", true, process((*job).leaping)},
	{"process untimed", true, process((*job).untimed)},
	{"subkeys", true, subkeys(rescaleFirst)},
	{"subkeys leaping", true, subkeys((*job).leaping)},
	{"subkeys untimed", true, subkeys((*job).untimed)},
	{"beside rules", false, besideRules},
	{"expiring untimed", true, func(j *job) { rescaleStep(j, j.untimed().ExpireAfter(2*time.Second).Count("step")) }},
	{"words", true, func(j *job) {
		words := stream.Map(j.source(0), "words", func(e timedEvent) []byte { return []byte(e.Key) })
		rescaleStep(j, stream.KeyBy(words, func(w []byte) []byte { return w }).Count("step"))
	}},
	{"sessions by bytes", true, rescaleWindowed(func(j *job) stream.Windowed[[]byte, timedEvent] {
		return stream.Window(stream.KeyBy(j.source(0), func(e timedEvent) []byte { return []byte(e.Key[2:]) }), stream.Sessions(time.Second))
	}, false)},
	{"one key", true, rescaleWindowed(func(j *job) stream.Windowed[struct{}, timedEvent] {
		return stream.WindowAll(j.source(0), stream.Tumbling(5*time.Second))
	}, false)},
	{"sort all", false, func(j *job) {
		sorted := stream.Sort(stream.Merge(j.source(0), j.source(1)).TimeBy(timedEvent.time), "sort").DropLate()
		rescaleStep(j, stream.AggregateLast(stream.KeyBy(sorted, timedEvent.key), "step", 3, 3, stream.Sum(timedEvent.n)))
	}},
	{"hopping clocked", false, clockedWindows(stream.Hopping(10*time.Second, 4*time.Second))},
	{"sessions clocked", false, clockedWindows(stream.Sessions(7 * time.Second))},
	{"expiring clocked", false, func(j *job) { rescaleStep(j, j.clocked().ExpireAfter(7*time.Second).Count("step")) }},

	// CloseIdle goes by what one task has, so these keep one task.
	{"hopping idle", true, idleWindows(stream.Hopping(10*time.Second, 4*time.Second))},
	{"sessions idle", true, idleWindows(stream.Sessions(2 * time.Second))},
	{"join idle", false, fullJoin(true)},
	{"process idle", false, func(j *job) {
		rescaleStep(j, stream.Process("step", func() *reminder { return new(reminder) }, stream.OnKeyed(j.merged(), (*reminder).take)).CloseIdle())
	}},
}

// Each kind of step goes from n tasks to m, twice in a run, and has the results of one task that was not interrupted. Its
// state is exported whole, or copied ahead. A new task that is restored at once emits the same in the same order.
func TestSameResults(t *testing.T) {
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			revised := 0
			for seed := range nightly.Seeds[uint64](6, 300) {
				r := rand.New(rand.NewPCG(seed, 1))
				pauses := []int{r.IntN(length/2 - further), length/2 + r.IntN(length/2-further)}
				tasks := []int{1 + r.IntN(5), 1 + r.IntN(5), 1 + r.IntN(5)}
				if seed == 1 {
					pauses[0] = 1 // event time begins with the second value
				}
				idle := strings.HasSuffix(c.name, "idle")
				if idle {
					tasks = []int{1, 1, 1}
				}
				results := func(rescale, ahead, restart bool) (all []string, late uint64) {
					j, chance := newJob(seed, c.late), rand.New(rand.NewPCG(seed, 2))
					now := j.start(t, map[bool]int{true: tasks[0], false: 1}[rescale], c.declare)
					for i, pause := range pauses {
						var copies *copies
						if ahead {
							copies = now.copyAhead(chance)
						}
						j.pause = pause
						if now.read(); idle && i == 0 {
							now.idle()
						}
						tick := began.Add(time.Duration(i+1) * 5 * time.Second)
						if rescale {
							if seed%3 == 0 && !ahead {
								now.restart()
							}
							now.tick(tick, 1) // so the clock of one task is ahead
							entries := must.Get(now.export(j.top))
							if ahead {
								entries = copies.rest()
								revised += copies.revised
							}
							now = j.start(t, tasks[i+1], c.declare)
							if must.Do(t, now.load(entries)); restart {
								now.restart()
							}
						}
						if now.tick(tick, math.MaxInt); idle {
							j.pause += further
							now.read()
							now.idle()
						}
					}
					j.pause = -1
					now.finish()
					for _, k := range now.tasks {
						n, _ := k.code.(bolt.LateCounter).Late()
						late += n
					}
					return j.results, late
				}
				want, wantLate := results(false, false, false)
				slices.Sort(want)
				check := func(how string, got []string, late uint64) {
					if got = slices.Sorted(slices.Values(got)); len(want) < 10 || !slices.Equal(got, want) || late != wantLate {
						t.Fatalf("seed %d, %s, tasks %v, pauses %v: %d results and %d late, want %d and %d\nmissing %q\nextra %q",
							seed, how, tasks, pauses, len(got), late, len(want), wantLate, without(want, got), without(got, want))
					}
				}
				got, late := results(true, false, seed%2 == 0)
				if check("whole", got, late); seed%2 == 0 && seed < 6 {
					continue // CI has no time for all
				}
				got, late = results(true, true, false)
				check("ahead", got, late)
				if again, _ := results(true, true, true); !slices.Equal(again, got) {
					t.Fatalf("seed %d, tasks %v, pauses %v: restored tasks emit other results, or in another order\n%q\n%q", seed, tasks, pauses, without(again, got), without(got, again))
				}
			}
			if revised == 0 && nightly.Full() && c.name != "count combined" && c.name != "reduce combined" { // their few keys stay in the combiner
				t.Error("no entry was revised")
			}
		})
	}
}

// A task that is restored from format 2 converts its state at its first call. An export before that has it all.
func TestExportAfterUpgrade(t *testing.T) {
	for name, declare := range map[string]func(*job){
		"process":  process(rescaleFirst),
		"expiring": func(j *job) { rescaleStep(j, j.keyed(0).ExpireAfter(2*time.Second).Count("step")) },
		"windows":  idleWindows(stream.Hopping(10*time.Second, 4*time.Second)),
	} {
		results := func(rescale bool) []string {
			j := newJob(1, false)
			now := j.start(t, 2, declare)
			now.reopen(2)
			j.pause = length / 2
			now.read()
			if _, err := now.export(j.top); err == nil {
				t.Errorf("%s: the state of format 2 is exported", name)
			}
			if now.restart(); rescale {
				entries := must.Get(now.export(j.top))
				now = j.start(t, 3, declare)
				must.Do(t, now.load(entries))
			}
			j.pause = -1
			now.finish()
			return slices.Sorted(slices.Values(j.results))
		}
		if got, want := results(true), results(false); !slices.Equal(got, want) {
			t.Errorf("%s: missing %q, extra %q", name, without(want, got), without(got, want))
		}
	}
}

func without(all, others []string) []string {
	rest := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(others, s) })
	return rest[:min(len(rest), 3)]
}

// But for serials, an export does not depend on the slots and the numbers that a task has given out: one that went through
// other tasks is the same, but for its order.
func TestEntriesDoNotDependOnTheTask(t *testing.T) {
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			keyed := func(all []operator.Entry) (texts []string) {
				for _, e := range all {
					key := e.Key
					if strings.HasPrefix(c.name, "subkeys") || c.name == "beside rules" { // it has that of the input within it
						key = inputKey.Find(key)
					}
					if e.Scope == operator.OfKey && e.Hash != tuple.Hash(key) {
						t.Errorf("%+v has not the hash of its key", e)
					}
					if e.Table == "left" || e.Table == "right" || strings.Contains(e.Table, "held") || strings.HasPrefix(e.Table, "state.Map") {
						e.Notes = e.Notes[1:] // the serial, by which a revision names the entry
					}
					if e.Scope == operator.OfKey && !strings.HasSuffix(c.name, "combined") { // an import passes these on
						texts = append(texts, fmt.Sprint(e))
					}
				}
				return slices.Sorted(slices.Values(texts))
			}
			exports := map[int][]string{}
			for _, tasks := range []int{1, 4} {
				j := newJob(1, c.late)
				now := j.start(t, tasks, c.declare)
				j.pause = length / 2
				now.read()
				exports[tasks] = keyed(must.Get(now.export(j.top)))
			}
			if !slices.Equal(exports[1], exports[4]) || len(exports[1]) == 0 && !strings.HasSuffix(c.name, "combined") {
				t.Errorf("%d entries of one task, and %d of four: %q, %q", len(exports[1]), len(exports[4]), without(exports[1], exports[4]), without(exports[4], exports[1]))
			}
		})
	}
}

// CloseIdle moves the event time of one task only. When tasks are joined, no window is emitted twice and no value is lost.
func TestTasksAtDifferentTimes(t *testing.T) {
	for name, of := range map[string]stream.Windows{"tumbling": stream.Tumbling(5 * time.Second), "hopping": stream.Hopping(10*time.Second, 4*time.Second), "sessions": stream.Sessions(2 * time.Second)} {
		for seed := range uint64(10) {
			seen, values := map[string]bool{}, map[int64]bool{}
			declare := func(j *job) {
				all := stream.Collect(func(all []timedEvent) []timedEvent { return all })
				results := stream.AggregateWindow(stream.Window(j.keyed(0), of).CloseIdle(), "step", all).Parallel(j.tasks)
				stream.Filter(stream.Late[timedEvent](results), "late", func(e timedEvent) bool { values[e.N] = true; return false })
				stream.Filter(results, "result", func(r stream.Result[string, []timedEvent]) bool {
					if window := fmt.Sprint(r.Key, r.Start); seen[window] {
						t.Errorf("%s, seed %d: %s is emitted twice", name, seed, window)
					} else {
						seen[window] = true
					}
					for _, e := range r.Value {
						if values[e.N] = true; e.At.Before(r.Start) || !e.At.Before(r.End) {
							t.Errorf("%s, seed %d: %v is in the window from %v to %v", name, seed, e, r.Start, r.End)
						}
					}
					return false
				})
			}
			j := newJob(seed, false)
			before := j.start(t, 3, declare)
			j.pause = length / 2
			before.read()
			emitted := len(seen)
			before.idle()
			if len(seen) == emitted {
				t.Fatalf("%s, seed %d: CloseIdle has closed no window", name, seed)
			}
			entries := must.Get(before.export(j.top))
			after := j.start(t, 2, declare)
			must.Do(t, after.load(entries))
			j.pause = -1
			if after.finish(); len(values) != length {
				t.Errorf("%s, seed %d: %d of %d values are in a result or late", name, seed, len(values), length)
			}
		}
	}
}

// A rescaleKeeper counts values in a state of its own choice.
type rescaleKeeper struct {
	open  func(c *stream.Context) (func(timedEvent), error)
	count func(timedEvent)
}

func (k *rescaleKeeper) Open(c *stream.Context) (err error) {
	k.count, err = k.open(c)
	return err
}

// A saver is a keeper with a snapshot of its own, which may open a map of package state.
type saver struct {
	rescaleKeeper
	opens bool
	seen  []byte
}

func (s *saver) Snapshot() ([]byte, error) { return s.seen, nil }

func (s *saver) Restore(b []byte) error { s.seen = b; return nil }

func (s *saver) Prepare(c bolt.Context) (err error) {
	if s.opens {
		_, err = state.Open[string, int](c, "own")
	}
	return err
}

func countsBy[K any](name string, key func(timedEvent) K) func(*stream.Context) (func(timedEvent), error) {
	return func(c *stream.Context) (func(timedEvent), error) {
		s, err := stream.OpenState[K, int](c, name)
		return func(e timedEvent) { *s.At(key(e))++ }, err
	}
}

// State that cannot be divided by the keys of the input stays with its task, or is refused by the step's name.
func TestStateThatCannotBeDivided(t *testing.T) {
	declare := func(open func(*stream.Context) (func(timedEvent), error), keyed bool) func(*job) {
		return func(j *job) {
			take := func(k *rescaleKeeper, _ *stream.Context, e timedEvent, _ func(int)) error { k.count(e); return nil }
			in := j.source(0)
			input := stream.On(in, take)
			if keyed {
				input = stream.OnKeyed(stream.KeyBy(in, timedEvent.key), take)
			}
			rescaleStep(j, stream.Process("step", func() *rescaleKeeper { return &rescaleKeeper{open: open} }, input))
		}
	}
	for name, c := range map[string]struct {
		before, after func(*job)
		tasks         int
		want          string
	}{
		"no keys":       {before: declare(countsBy("n", timedEvent.key), false), tasks: 3, want: "n is not divided by the keys"},
		"as many tasks": {before: declare(countsBy("n", timedEvent.n), false), tasks: 2},
		"another name":  {before: declare(countsBy("n", timedEvent.key), true), after: declare(countsBy("m", timedEvent.key), true), tasks: 2, want: "no place for its exported n"},
		"a state named snapshot": {before: func(j *job) {
			take := func(k *saver, _ *stream.Context, e timedEvent, _ func(int)) error {
				k.count(e)
				k.seen = append(k.seen, e.Note...)
				return nil
			}
			rescaleStep(j, stream.Process("step", func() *saver { return &saver{rescaleKeeper: rescaleKeeper{open: countsBy("snapshot", timedEvent.n)}} }, stream.On(j.source(0), take)))
		}, tasks: 2},
		"a snapshot": {before: func(j *job) {
			take := func(*saver, *stream.Context, timedEvent, func(int)) error { return nil }
			rescaleStep(j, stream.Process("step", func() *saver { return &saver{rescaleKeeper: rescaleKeeper{open: countsBy("n", timedEvent.n)}} }, stream.On(j.source(0), take)))
		}, tasks: 3, want: "Snapshot() is not divided by the keys"},
		"package state in Prepare": {before: func(j *job) {
			take := func(*saver, *stream.Context, timedEvent, func(int)) error { return nil }
			rescaleStep(j, stream.Process("step", func() *saver {
				return &saver{rescaleKeeper: rescaleKeeper{open: countsBy("n", timedEvent.n)}, opens: true}
			}, stream.On(j.source(0), take)))
		}, tasks: 3, want: "is not divided by the keys"},
		"package state": {tasks: 3, want: "state.Map[string] n is not divided by the keys", before: declare(func(c *stream.Context) (func(timedEvent), error) {
			m, err := state.Open[string, int](c, "n")
			return func(e timedEvent) { *m.Entry(e.Key)++ }, err
		}, false)},
	} {
		j := newJob(1, false)
		now := j.start(t, 2, c.before)
		j.pause = length / 2
		now.read()
		entries, err := now.export(j.top)
		if c.after == nil {
			c.after = c.before
		}
		if err == nil {
			now = j.start(t, c.tasks, c.after)
			err = now.load(entries)
		}
		switch {
		case c.want == "":
			if again := must.Get(now.export(j.top)); err != nil || len(entries) < length/2 || !reflect.DeepEqual(again, entries) {
				t.Errorf("%s: %d entries, and %d after the import: %v", name, len(entries), len(again), err)
			}
		case err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), `step "step"`):
			t.Errorf("%s: %v, want an error of the step with %q", name, err, c.want)
		}
	}
}

func fullJoin(idle bool) func(*job) {
	return func(j *job) {
		join := stream.Join(j.keyed(0), j.keyed(1), stream.Between(0, time.Second)).DropLate()
		if idle {
			join = join.CloseIdle()
		}
		rescaleStep(j, join.Full("step"))
	}
}

func sums[A any](add func(*A, timedEvent)) func(*job) {
	return func(j *job) { rescaleStep(j, stream.Aggregate(j.keyed(0), "step", add)) }
}

// An import fails where a restore would, and reads the values of a type that was extended as a restore does.
func TestEntriesThatDoNotFit(t *testing.T) {
	type sum struct{ Sum, Count int64 }
	type extended struct{ Count, Least, Sum int64 }
	plain := sums(func(s *sum, e timedEvent) { s.Sum, s.Count = s.Sum+e.N, s.Count+1 })
	tumbling := windows(stream.Tumbling(5*time.Second), false)
	for name, c := range map[string]struct {
		before, after func(*job)
		first         func(*serialRun, *job, []operator.Entry) // comes before the import
		want          string
	}{
		"other values":  {before: sums(func(n *int64, e timedEvent) { *n += e.N }), after: sums(func(*uint64, timedEvent) {}), want: state.ErrKind.Error()},
		"extended":      {before: plain, after: sums(func(*extended, timedEvent) {})},
		"twice":         {before: plain, after: plain, want: "has begun", first: func(r *serialRun, _ *job, all []operator.Entry) { must.Do(t, r.load(all)) }},
		"exported":      {before: tumbling, after: tumbling, want: "has begun", first: func(r *serialRun, j *job, _ []operator.Entry) { must.Get(r.export(j.top)) }},
		"earlier rules": {before: plain, after: plain, want: "earlier format", first: func(r *serialRun, _ *job, _ []operator.Entry) { r.reopen(2) }},
	} {
		j := newJob(1, false)
		now := j.start(t, 2, c.before)
		j.pause = length / 2
		now.read()
		now.idle()
		entries := must.Get(now.export(j.top))
		if now = j.start(t, 1, c.after); c.first != nil {
			c.first(now, j, entries)
		}
		err := now.load(entries)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want an error with %q", name, err, c.want)
		}
		if c.want == "" {
			var want extended
			for _, e := range j.sources[0].values[:length/2] {
				if e.Key == "k0" {
					want.Sum, want.Count = want.Sum+e.N, want.Count+1
				}
			}
			j.pause = -1
			if now.finish(); !slices.Contains(j.results, fmt.Sprint("result {k0 ", want, "}")) {
				t.Errorf("%s: %v is not among %q", name, want, j.results)
			}
		}
	}
}
