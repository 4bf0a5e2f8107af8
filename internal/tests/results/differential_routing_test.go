package results

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

type linkPipe = stream.Stream[link]

func (v link) id() int64 { return v.ID }

func passed[T any](s stream.Stream[T], name string) stream.Stream[T] {
	return stream.Map(s, name, func(v T) T { return v })
}

func chainedByID(s linkPipe, more ...stream.Input[*chainer, link]) linkPipe {
	return stream.Process("chain", func() *chainer { return &chainer{key: link.id} }, append(more, stream.OnKeyed(stream.KeyBy(s, link.id), (*chainer).take))...)
}

// A picky is a sink whose key and whose writers panic at key 7.
type picky struct{ keyedEnding }

type pickyKeeper struct{ keeper }

func (p picky) New() stream.Writer[link] { return &pickyKeeper{keeper{to: p.ending}} }

func (p picky) NewKey() func([]byte, link) []byte {
	return func(dst []byte, v link) []byte { return append(dst, byte(v.ID), byte(1/(v.ID-7))) }
}

func (k *pickyKeeper) Write(ctx context.Context, v link) error {
	if v.ID == 7 {
		panic("seven")
	}
	return k.keeper.Write(ctx, v)
}

// Keeping the order leaves no task without work, or the plan says so. It also says where order ends.
func TestRoutings(t *testing.T) {
	refused := func(in linkPipe) stream.Stream[stream.Dead[link]] {
		return stream.DeadLetters[link](stream.TryMap(in, "try", func(context.Context, link) (link, error) { return link{}, errors.New("bad") }))
	}
	for name, c := range map[string]struct {
		declare     func(in linkPipe, e *ending) // in has two tasks
		busy        int                          // tasks of the sink
		plan, warns string
	}{
		"as many": {func(in linkPipe, e *ending) { stream.To(in, "out", e) }, 2, "in forward", ""},
		"fewer":   {func(in linkPipe, e *ending) { stream.To(chainedByID(in).Parallel(5), "out", e).Parallel(3) }, 3, "chain forward", ""},
		"no key":  {func(in linkPipe, e *ending) { stream.To(in, "out", e).Parallel(4) }, 4, "in shuffle, order ends", ""},
		"last key, two channels later": {func(in linkPipe, e *ending) {
			stream.To(passed(passed(chainedByID(in), "a").Drop().Global(), "b"), "out", e).Parallel(4)
		}, 4, "b by last key", ""},
		"some without key": {func(in linkPipe, e *ending) {
			stream.To(passed(stream.Merge(chainedByID(in), in), "a"), "out", e).Parallel(4)
		}, 4, "a by last key, order ends", ""},
		"results at the end": {func(in linkPipe, e *ending) {
			stream.To(chainedByID(in, stream.OnEnd((*chainer).end)), "out", e).Parallel(4)
		}, 2, "chain by last key", "they reach 2 of its 4 tasks"},
		"sink key": {func(in linkPipe, e *ending) { stream.To(in, "out", keyedEnding{e}).Parallel(4) }, 4, "in by sink key", ""},
		"sink key that panics": {func(in linkPipe, e *ending) {
			stream.To(in, "out", picky{keyedEnding{e}}).Drop().IncludePanics()
		}, 2, "in by sink key", ""},
		"ToKeyed behind Rebalance": {func(in linkPipe, e *ending) {
			stream.ToKeyed(stream.KeyBy(passed(in.Rebalance(), "a"), link.id), "out", e)
		}, 2, "in shuffle, order ends", ""},
		"sorted again": {func(in linkPipe, e *ending) {
			timed := stream.AssignTime(in, "time", link.when, 0)
			stream.To(stream.KeyBy(passed(timed.Rebalance(), "a"), link.id).Sort("sort").DropLate(), "out", keyedEnding{e})
		}, 2, "in shuffle, order ends", ""},
		"dead letters by key": {func(in linkPipe, e *ending) {
			counts := stream.KeyBy(refused(in), func(d stream.Dead[link]) int64 { return d.Value.ID }).Count("count").Parallel(4)
			stream.To(stream.Map(counts, "a", func(e stream.Entry[int64, int64]) link { return link{ID: e.Key} }), "out", e)
		}, 4, "try:dead by key", ""},
	} {
		t.Run(name, func(t *testing.T) {
			h, e, in := streamtest.New(t), &ending{got: map[int][]link{}}, &links{there: 2 << partitionShift, closed: true}
			for id := range int64(in.there) {
				in.all = append(in.all, link{ID: id})
			}
			c.declare(stream.From(h.Topology(), "in", in).Parallel(2), e)
			plan, err := h.Topology().Builder().Build()
			must.Do(t, err)
			if warnings := strings.Join(plan.Warnings(), "\n"); !strings.Contains(plan.String(), c.plan+"  ") || !strings.Contains(warnings, c.warns) || c.warns == "" && warnings != "" {
				t.Errorf("want %q and the warning %q in\n%s", c.plan, c.warns, plan)
			}
			h.Finish()
			busy := 0
			for _, got := range e.got {
				busy += min(1, len(got))
			}
			if busy != c.busy {
				t.Errorf("%d tasks have got values, want %d", busy, c.busy)
			}
		})
	}
}

// A task of AssignTime that gets no values holds no window back.
func TestEventTimePassesTasksWithoutValues(t *testing.T) {
	checked := func(in pipe) pipe { return passed(passed(in, "a").Drop(), "b").Drop() }
	sorted := func(in pipe) pipe {
		return stream.KeyBy(stream.AssignTime(in, "first", value.when, 0), func(value) int { return 1 }).Sort("sort").DropLate()
	}
	for name, c := range map[string]struct {
		ended  bool // the source's second task
		before func(pipe) pipe
		tasks  int
	}{
		"its source is idle":   {false, func(in pipe) pipe { return checked(in.IdleAfter(idleAfter)) }, 2},
		"its source has ended": {true, checked, 2},
		"it has no key":        {true, sorted, 2},
		"three have no key":    {true, sorted, 4},
	} {
		t.Run(name, func(t *testing.T) {
			h, src := streamtest.New(t), &source{queues: make([][]value, 2), ended: map[int]bool{1: c.ended}}
			timed := stream.AssignTime(c.before(stream.From(h.Topology(), "in", src).Parallel(2)), "time", value.when, 0).Parallel(c.tasks)
			out := streamtest.Out(h, "out", stream.WindowAll(timed, stream.Tumbling(10*time.Second)).DropLate().Count("count"))
			for i := range 100 { // the first task is never idle
				src.queues[0] = append(src.queues[0], value{At: time.Unix(1_700_000_000+int64(i), 0)})
				if h.Advance(idleAfter / 4); i == 30 {
					h.Kill("time")
				}
			}
			h.Checkpoint()
			got := out.Values()
			if len(got) < 8 || h.Late() > 0 {
				t.Errorf("%d of 10 windows are closed, and %d values are late", len(got), h.Late())
			}
			for _, r := range got {
				if r.Value != 10 {
					t.Errorf("%+v, want 10 values", r)
				}
			}
		})
	}
}
