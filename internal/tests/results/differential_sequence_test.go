package results

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// Each key of a random pipeline has the sequence that a loop gives it, whatever is fused or killed.
func TestSequences(t *testing.T) {
	from, n := seedRange()
	seen, failures := map[string]int{}, 0
	for seed := from; seed < from+n && failures < *mostFailures; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runSequence(t, seed, seen) }) {
			failures++
		}
	}
	t.Logf("%d pipelines from seed %d: %v", n, from, seen)
	for _, what := range []string{"forward", "by last key", "by sink key", "results", "kills"} {
		if n >= defaultSeeds && !t.Failed() && seen[what] < int(n)/10 {
			t.Errorf("the pipelines have too little of %q", what)
		}
	}
}

// A link is a value of these pipelines. The high bits of ID are its partition, and more bits are a finer key.
type link struct {
	ID, At int64
	N      uint64
}

const partitionShift = 4

func (v link) when() time.Time { return time.Unix(v.At, 0) }

// A course is a pipeline that is being drawn, with what a loop makes of its input.
type course struct {
	*rand.Rand
	s     stream.Stream[link]
	want  []link
	steps int
	tasks int
	shift int // values whose IDs are equal without that many bits keep their order
	keyed bool
	timed bool
	ends  []*ending
}

func runSequence(t *testing.T, seed uint64, seen map[string]int) {
	c := &course{Rand: rand.New(rand.NewPCG(seed, 45)), shift: partitionShift, timed: true}
	h := streamtest.New(t, streamtest.WithStrategy([]strategy.Strategy{strategy.Backtrack, strategy.Backtrack, strategy.Barrier}[c.IntN(3)]))
	c.tasks = 1 + c.IntN(3)
	for i := range int64(60 + c.IntN(60)) {
		c.want = append(c.want, link{ID: c.Int64N(int64(c.tasks) << partitionShift), At: 1_700_000_000 + i, N: c.Uint64()})
	}
	in := &links{all: c.want}
	c.s = stream.From(h.Topology(), "in", in).Parallel(c.tasks)
	if c.IntN(3) == 0 {
		c.s.Isolate()
	}
	c.s = stream.AssignTime(c.s, "clock", link.when, 0)
	for range 2 + c.IntN(5) {
		if legs[c.IntN(len(legs))](c); c.IntN(5) == 0 {
			c.end(c.s, c.want)
		}
	}
	c.end(c.s, c.want)
	tasks, plan := h.Tasks(), h.Plan()
	defer func() {
		if t.Failed() || *onlyPipeline != 0 {
			t.Logf("go test ./internal/tests/results -run TestSequences -seed %d\n%s", seed, plan)
		}
	}()
	if strings.Contains(plan, "order ends") {
		t.Error("the plan says that order ends")
	}
	for in.there < len(in.all) {
		in.there = min(len(in.all), in.there+1+c.IntN(40))
		for n := c.IntN(150); n > 0 && h.Step(); n-- {
		}
		switch c.IntN(6) {
		case 0:
			h.Checkpoint()
		case 1:
			h.Restart()
		}
		h.Kill(tasks[c.IntN(len(tasks))])
		seen["kills"]++
	}
	in.closed = true
	h.Finish()
	for _, routing := range []string{"forward", "by last key", "by sink key"} {
		seen[routing] += strings.Count(plan, routing)
	}
	for _, e := range c.ends {
		e.compare(t)
		seen["results"] += len(e.want)
	}
}

func (c *course) name(kind string) string {
	c.steps++
	return fmt.Sprint(kind, c.steps)
}

// width draws the tasks of the next step. Values without a key would lose their order towards more.
func (c *course) width() int {
	switch {
	case c.IntN(3) == 0:
		return c.tasks
	case c.keyed:
		return 1 + c.IntN(4)
	}
	return 1 + c.IntN(c.tasks)
}

// finer draws a key whose values are in order.
func (c *course) finer() int { return max(0, c.shift-c.IntN(3)) }

// end adds a sink.
func (c *course) end(s stream.Stream[link], want []link) {
	e := &ending{name: c.name("out"), want: want, shift: c.shift, got: map[int][]link{}}
	c.ends = append(c.ends, e)
	switch c.IntN(3) {
	case 0:
		stream.To(s, e.name, e).Parallel(c.width())
	case 1:
		e.shift = c.finer()
		stream.To(s, e.name, keyedEnding{e}).Parallel(1 + c.IntN(4))
	default:
		e.shift = c.finer()
		stream.ToKeyed(stream.KeyBy(s, e.key), e.name, e).Parallel(1 + c.IntN(4))
	}
}

// An ending is a sink whose tasks keep what they get in their snapshots.
type ending struct {
	name  string
	shift int
	want  []link
	got   map[int][]link // by task
}

func (e *ending) key(v link) int64         { return v.ID >> e.shift }
func (e *ending) New() stream.Writer[link] { return &keeper{to: e} }

// compare checks that one task has got all values of a key, in their order.
func (e *ending) compare(t *testing.T) {
	want := byKey(e.want, e.key)
	for task, values := range e.got {
		for key, got := range byKey(values, e.key) {
			if !slices.Equal(got, want[key]) {
				t.Fatalf("%s.%d has of key %d\n%v, want\n%v", e.name, task, key, got, want[key])
			}
			delete(want, key)
		}
	}
	if len(want) > 0 {
		t.Fatalf("%s lacks %v", e.name, want)
	}
}

func byKey(values []link, key func(link) int64) map[int64][]link {
	of := map[int64][]link{}
	for _, v := range values {
		of[key(v)] = append(of[key(v)], v)
	}
	return of
}

type keyedEnding struct{ *ending }

func (e keyedEnding) NewKey() func([]byte, link) []byte {
	return func(dst []byte, v link) []byte { return strconv.AppendInt(dst, e.key(v), 10) }
}

type keeper struct {
	to   *ending
	task int
	got  []link
}

func (k *keeper) Prepare(ctx bolt.Context) error        { k.task = ctx.Task().Alias.Index; return nil }
func (k *keeper) Write(_ context.Context, v link) error { k.got = append(k.got, v); return nil }
func (k *keeper) Snapshot() ([]byte, error)             { return json.Marshal(k.got) }
func (k *keeper) Restore(b []byte) error                { return json.Unmarshal(b, &k.got) }
func (k *keeper) Commit() error                         { k.to.got[k.task] = k.got; return nil }

// links is a source whose tasks read one partition each.
type links struct {
	all    []link
	there  int // of all
	closed bool
}

func (l *links) New() stream.Reader[link] { return &linkReader{from: l} }

type linkReader struct {
	reader
	from *links
}

func (r *linkReader) Next(_ context.Context, out func(link)) error {
	if r.run++; r.run%4 == 0 { // a short input makes many frames
		return spout.ErrIdle
	}
	for i := r.next; i < r.from.there; i++ {
		if v := r.from.all[i]; int(v.ID>>partitionShift) == r.task {
			r.next = i + 1
			out(v)
			return nil
		}
	}
	if r.from.closed {
		return io.EOF
	}
	return spout.ErrIdle
}
