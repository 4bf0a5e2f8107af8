package results

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// An instants counts the values of each key and time, and emits the count by a timer at that time plus a delay.
type instants struct {
	delay  time.Duration
	expire time.Duration // of the counts, which makes values wait; 0: never
	counts *stream.State[string, int]
	timers *stream.Timers[string]
}

func (p *instants) Open(c *stream.Context) (err error) {
	if p.expire > 0 {
		p.counts, err = stream.OpenExpiringState[string, int](c, "counts", p.expire)
	} else {
		p.counts, err = stream.OpenState[string, int](c, "counts")
	}
	if err != nil {
		return err
	}
	fire := func(_ *stream.Context, key string, _ time.Time, out func(string)) error {
		n, _ := p.counts.Get(key)
		p.counts.Delete(key)
		out(fmt.Sprint(key, " ", n))
		return nil
	}
	p.timers, err = stream.OpenTimers(c, "due", fire)
	return err
}

func instantOf(e event) string { return fmt.Sprint(e.Key, " ", e.At.Sub(noon)) }

func (p *instants) take(_ *stream.Context, e event, _ func(string)) error {
	key := instantOf(e)
	n, _ := p.counts.Get(key)
	p.counts.Put(key, n+1)
	p.timers.Set(key, e.At.Add(p.delay))
	return nil
}

func countInstants(name string, s stream.Stream[event], p instants) stream.Stream[string] {
	input := stream.OnKeyed(stream.KeyBy(s, instantOf), (*instants).take)
	return stream.Process(name, func() *instants { return new(p) }, input)
}

// A timer follows all values of its time, whether these wait or not. It sees a key that expires at its
// time, and CloseIdle fires it.
func TestTimersFollowTheirValues(t *testing.T) {
	const seed = 72
	r := rand.New(rand.NewPCG(seed, 0))
	var values []event
	for i := range time.Duration(30) {
		values = append(values, at(string(rune('a'+r.IntN(2))), i/6*time.Second))
	}
	var want []string
	for _, e := range values {
		equal := slices.DeleteFunc(slices.Clone(values), func(other event) bool { return other != e })
		want = append(want, fmt.Sprint(instantOf(e), " ", len(equal)))
	}
	slices.Sort(want)
	want = slices.Compact(want)
	byTasks := map[int]instants{1: {}, 2: {expire: time.Hour}, 3: {delay: time.Second, expire: time.Second}}
	for tasks, p := range byTasks {
		idleKills(t, func(t testing.TB, h *streamtest.Harness) {
			in, timed := idleInput(h, "in", tasks)
			out := streamtest.Out(h, "out", countInstants("count", timed, p).Parallel(2).CloseIdle())
			in.Send(values...)
			idleRest(h)
			same(t, out.Values(), want...)
			if t.Failed() {
				t.Logf("seed %d, %d tasks", seed, tasks)
			}
		})
	}
}
