package jobs

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

// An alarm fires when a shop has had no sale for a minute. That of the shop "again" repeats.
type alarm struct {
	keeper[string, int64]
	t *stream.Timers[string]
}

func (a *alarm) Open(c *stream.Context) (err error) {
	a.t, err = stream.OpenTimers(c, "t", func(_ *stream.Context, k string, at time.Time, out func(string)) error {
		if out("quiet " + k); k == "again" {
			a.t.Set(k, at.Add(900*time.Second))
		}
		return nil
	})
	return errors.Join(err, a.keeper.Open(c))
}

func alarms(in stream.Stream[sale]) stream.Stream[string] {
	return stream.Process("step", func() *alarm { return new(alarm) }, stream.OnKeyed(stream.KeyBy(in, sale.shop),
		func(a *alarm, c *stream.Context, s sale, out func(string)) error {
			a.t.Set(s.Shop, s.at().Add(time.Minute))
			out(fmt.Sprint(countUnder(sale.shop)(a.s, s), " late=", s.at().Before(c.EventTime())))
			return nil
		}))
}

func countedIn(w stream.Windows) func(stream.Stream[sale]) stream.Stream[string] {
	return func(in stream.Stream[sale]) stream.Stream[string] {
		return windows(stream.Window(stream.KeyBy(in, sale.shop), w).DropLate().Count("step"))
	}
}

func expiringCounts(in stream.Stream[sale]) stream.Stream[string] {
	counts := stream.KeyBy(in, sale.shop).ExpireAfter(10 * time.Second).Count("step")
	return stream.Map(counts, "text", func(e stream.Entry[string, int64]) string { return fmt.Sprint(e.Key, " ", e.Value) })
}

type timedCase struct {
	step func(stream.Stream[sale]) stream.Stream[string]
	want []string
}

// afterHistory returns a program whose step reads a history that ends, and perhaps live input. It
// may stop once the history has ended.
func afterHistory(j *job, step func(stream.Stream[sale]) stream.Stream[string], tasks int, live []sale) (*stream.Topology, askback.Option) {
	top := stream.New("job")
	in := stream.AssignTime(stream.From(top, "history", stream.Slice(append(sales("a", 1, 2), sales("again", 2)...)...)), "ht", sale.at, 0)
	stream.KeyBy(from[sale](j, top, "other"), sale.shop).Count("others").Parallel(tasks) // keeps the job alive
	if live != nil {
		in = stream.Merge(in, stream.AssignTime(from(j, top, "live", live...), "lt", sale.at, 0))
	}
	to(j, step(in))
	ended := make(chan struct{}, 1)
	j.until = func() bool { return len(ended) > 0 }
	return top, askback.OnProgress(func(p askback.Progress) {
		for _, t := range p.Tasks {
			if t.Alias.Operator == "history" && (t.State == askback.Finishing || t.State == askback.Complete) && len(ended) == 0 {
				ended <- struct{}{}
			}
		}
	})
}

// State is loaded from a history that ends, and the next program connects the live input.
func TestLiveInputAfterHistory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]timedCase{
		"timers":   {alarms, []string{"a 3 late=false", "a 4 late=false", "a 5 late=false", "b 1 late=false", "quiet again", "quiet b"}},
		"windows":  {countedIn(stream.Tumbling(10 * time.Second)), []string{"a 1000 2"}}, // that of b was emitted
		"sessions": {countedIn(stream.Sessions(10 * time.Second)), []string{"a 1000 2"}}, // b is late
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			j.must(afterHistory(j, c.step, 1, nil))
			j.must(afterHistory(j, c.step, 2, nil)) // event time ends once more
			j.want()
			top, watch := afterHistory(j, c.step, 2, append(sales("b", 3), sales("a", 1000, 1001, 1020)...))
			options := []askback.Option{watch}
			if name == "sessions" {
				options = append(options, askback.WithKeepState("step"))
			}
			j.must(top, options...)
			j.want(c.want...)
		})
	}
}

// The end of a history takes state that live input would need. The deploy that adds such input is refused.
func TestStateLostAtTheEndOfHistory(t *testing.T) {
	t.Parallel()
	type step = func(stream.Stream[sale]) stream.Stream[string]
	paired := func(f func(a, b stream.Keyed[string, sale]) stream.Stream[stream.Pair[sale, sale]]) step {
		return func(in stream.Stream[sale]) stream.Stream[string] {
			other := stream.Map(in, "copy", func(s sale) sale { return s }).TimeBy(sale.at)
			pairs := f(stream.KeyBy(in, sale.shop), stream.KeyBy(other, sale.shop))
			return stream.Map(pairs, "text", func(p stream.Pair[sale, sale]) string { return p.Left.Shop })
		}
	}
	for says, step := range map[string]step{
		"do not continue": countedIn(stream.Sessions(time.Hour)),
		"find no partners": paired(func(a, b stream.Keyed[string, sale]) stream.Stream[stream.Pair[sale, sale]] {
			return stream.Join(a, b, stream.Between(0, time.Hour)).DropLate().Inner("step")
		}),
		"rows have expired": paired(func(a, b stream.Keyed[string, sale]) stream.Stream[stream.Pair[sale, sale]] {
			return stream.Enrich(a, b).Expire(time.Hour).DropLate().Inner("step")
		}),
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			j, live := newJob(t), sales("a", 10, 20)
			j.must(afterHistory(j, step, 1, nil))
			j.must(afterHistory(j, step, 2, nil))
			j.must(afterHistory(j, step, 1, nil))
			top, watch := afterHistory(j, step, 1, live)
			if err := j.run(top, watch); err == nil || !strings.Contains(err.Error(), says) {
				t.Fatalf("the deploy that adds live input returns %v", err)
			}
			top, watch = afterHistory(j, step, 1, live)
			if j.must(top, watch, askback.WithKeepState("step")); !strings.Contains(j.told, says) {
				t.Errorf("the deploy that adds live input tells %s", j.told)
			}
			if j.must(afterHistory(j, step, 2, live)); strings.Contains(j.told, says) {
				t.Errorf("a deploy with live input tells %s", j.told)
			}
		})
	}
}

func TestLiveInputAfterFinalResults(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timedCase
		remedy askback.Option
	}{
		"--keep-state": {timedCase{expiringCounts, []string{"a 2", "again 1", "b 2"}}, askback.WithKeepState("step")},
		"--drop-state": {timedCase{countedIn(stream.AllTime()), nil}, askback.WithDropState("step")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, live := newJob(t), sales("b", 1000, 1001, 1020)
			j.must(afterHistory(j, c.step, 1, nil))
			top, watch := afterHistory(j, c.step, 1, live)
			j.refuses(name, top, watch)
			top, watch = afterHistory(j, c.step, 1, live)
			j.must(top, watch, c.remedy)
			j.want(c.want...)
		})
	}
}

// Two values from a wrong clock have moved event time ten years ahead.
func TestEventTimeCanBeTakenBack(t *testing.T) {
	t.Parallel()
	const far = 10 * 365 * 86400
	for name, c := range map[string]timedCase{
		"timers":   {alarms, []string{"a 3 late=false", "a 4 late=false", "a 5 late=false"}},
		"windows":  {countedIn(stream.Tumbling(10 * time.Second)), []string{"a 100 2"}},
		"hopping":  {countedIn(stream.Hopping(20*time.Second, 10*time.Second)), []string{"a 90 2", "a 100 2"}},
		"sessions": {countedIn(stream.Sessions(10 * time.Second)), []string{"a 100 2"}},
		"expiry":   {expiringCounts, []string{"a 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			in := append(sales("a", 1, 2), sales("wrong", far, far+1)...)
			program := func(in []sale) *stream.Topology {
				top := stream.New("job")
				timed := stream.AssignTime(from(j, top, "in", in...), "clock", sale.at, 0)
				to(j, c.step(timed.MaxAhead(2*far*time.Second)))
				return top
			}
			j.must(program(in))
			j.must(program(append(in, sales("a", 100, 101, 120)...)), askback.WithDropState("clock"))
			j.want(c.want...)
		})
	}
}
