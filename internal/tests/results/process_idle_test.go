package results

import (
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A chaser sets a timer a minute after each value, and an hour after each timer. It counts in state that expires.
type chaser struct {
	counts *stream.State[string, int]
	timers *stream.Timers[string]
}

func newChaser() *chaser { return new(chaser) }

func (k *chaser) Open(c *stream.Context) (err error) {
	if k.counts, err = stream.OpenExpiringState[string, int](c, "counts", 30*time.Second); err != nil {
		return err
	}
	k.timers, err = stream.OpenTimers(c, "timers", func(_ *stream.Context, key string, at time.Time, out func(string)) error {
		out(fmt.Sprint(key, " rings at ", at.Sub(noon)))
		k.timers.Set(key, at.Add(time.Hour))
		return nil
	})
	return err
}

func (k *chaser) take(_ *stream.Context, e event, out func(string)) error {
	*k.counts.At(e.Key)++
	k.timers.Set(e.Key, e.At.Add(time.Minute))
	out(fmt.Sprint(e.Key, " of ", k.counts.Len()))
	return nil
}

func (k *chaser) rule(c *stream.Context, key string, out func(string)) error {
	out(fmt.Sprint("rule of ", k.counts.Len(), c.EventTime().Format(" 2006 15:04:05")))
	if key != "" {
		k.timers.Set(key, noon.Add(time.Hour))
	}
	return nil
}

// An input without event time holds back neither timers nor expiry, and may go on when the others have ended.
func TestProcessWithRulesWithoutEventTime(t *testing.T) {
	killHereAndThere(t, []string{"chase"}, func(t testing.TB, h *streamtest.Harness) {
		in, timed := clockedIn(h, "in", 0)
		rules := streamtest.In[string](h, "rules")
		out := streamtest.Out(h, "out", stream.Process("chase", newChaser,
			stream.OnKeyed(stream.KeyBy(timed, event.key), (*chaser).take), stream.On(rules.Stream().Broadcast(), (*chaser).rule)))
		in.Send(at("a", 0), at("b", 2*time.Minute))
		restore(h)
		rules.Send("")
		h.Settle()
		in.Close()
		restore(h)
		rules.Send("r")
		h.Finish()
		wantLines(t, out.Values(), "a of 1", "b of 1", "a rings at 1m0s", "rule of 1 2026 12:02:00",
			"b rings at 3m0s", "a rings at 1h1m0s", "rule of 1 2262 23:47:16", "r rings at 1h0m0s")
	})
}

// fallSilent lets time pass in stages, for a source that is killed begins to count its silence anew.
func fallSilent(h *streamtest.Harness) {
	for range 4 {
		h.Advance(time.Second)
	}
}

// CloseIdle releases the values that wait and fires their timers, but does not follow a wrong clock. Timers that are
// set afterwards fire, too.
func TestProcessClosesWhenIdle(t *testing.T) {
	for _, merged := range []bool{false, true} {
		killHereAndThere(t, []string{"chase"}, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[event](h, "in")
			timed := stream.AssignTime(in.Stream().IdleAfter(time.Second), "clock", event.when, 10*time.Second)
			want := []string{"a of 1", "b of 2", "x of 1", "a rings at 1m0s", "b rings at 1m1s"}
			if merged {
				other := streamtest.In[event](h, "other").Stream().IdleAfter(time.Second)
				timed = stream.Merge(timed, stream.AssignTime(other, "other-clock", event.when, 0))
				want = append(want[:2], want[3:]...)
			}
			out := streamtest.Out(h, "out", stream.Process("chase", newChaser, stream.OnKeyed(stream.KeyBy(timed, event.key), (*chaser).take)).CloseIdle())
			in.Send(at("a", 0), at("b", time.Second), at("x", eightyYears))
			fallSilent(h)
			wantLines(t, out.Values(), want...)
		}, streamtest.WithTime(noon.Add(time.Hour)))
	}
}

func TestTimersFireAgainAfterCloseIdle(t *testing.T) {
	killHereAndThere(t, []string{"dunning"}, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream().IdleAfter(time.Second), "clock", event.when, 0)
		out := streamtest.Out(h, "out", stream.Process("dunning", newDunning, stream.OnKeyed(stream.KeyBy(timed, event.key), (*dunning).take)).CloseIdle())
		in.Send(at("a", 0))
		fallSilent(h)
		in.Send(at("b", time.Second), at("", 2*time.Minute))
		h.Settle()
		wantLines(t, out.Values(), "remind a", "cancel a", "remind b")
		fallSilent(h)
		wantLines(t, out.Values(), "remind a", "cancel a", "remind b", "cancel b")
	}, streamtest.WithTime(noon.Add(time.Hour)))
}
