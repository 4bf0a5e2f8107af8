//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// dormant is a job that has had another program. Since then it has lost the step "counts", its step
// "sums" is called "totals", and the values of that step have gained a field.
var dormant = Scenario{Shape: "dormant", Prepare: prepareDormant, Build: buildDormant, Got: Published, Want: wantDormant}

func init() { All = append(All, under(dormant, strategy.Backtrack)...) }

// FirstOfDormant returns the first program of the scenario "dormant". It writes the same lines.
func FirstOfDormant(e *Env) topology.Topology {
	type total struct{ Sum int64 }
	t := stream.New("dormant")
	users := stream.KeyBy(e.events(t, "events", stream.Generate(e.Size, eventOf)), event.user)
	users.Count("counts")
	sums := stream.Aggregate(users, "sums", func(s *total, v event) { s.Sum += v.Amount })
	e.write(stream.Map(sums, "line", func(r stream.Entry[string, total]) string { return line(r.Key, r.Value.Sum) }))
	return t
}

func buildDormant(e *Env) topology.Topology {
	type total struct{ Sum, Last int64 }
	t := stream.New("dormant")
	users := stream.KeyBy(e.events(t, "events", stream.Generate(e.Size, eventOf)), event.user)
	sums := stream.Aggregate(users, "totals", func(s *total, v event) { *s = total{s.Sum + v.Amount, v.N} })
	e.write(stream.Map(sums, "line", func(r stream.Entry[string, total]) string { return line(r.Key, r.Value.Sum) }))
	return t
}

// prepareDormant runs both programs for some events.
func prepareDormant(e *Env) error {
	if err := drainAt(*e, 100, FirstOfDormant); err != nil {
		return err
	}
	return drainAt(*e, 200, buildDormant, askback.WithRenameState("sums", "totals"))
}

// drainAt runs a program slowly, and drains it when it has read the event of a number.
func drainAt(e Env, last int64, build func(*Env) topology.Topology, more ...askback.Option) error {
	drain := make(chan struct{})
	begin := sync.OnceFunc(func() { close(drain) })
	e.Read = func(_ string, n int64) {
		time.Sleep(10 * time.Millisecond) // a drain waits for the 3 s of a probation, in which the source reads on
		if n >= last {
			begin()
		}
	}
	options := append(more, askback.WithDir("store"), askback.WithDrain(drain, 0))
	r, err := askback.Run(context.Background(), build(&e), options...)
	if err == nil && !r.Drained {
		return errors.New("the run ended before it was drained")
	}
	return err
}

func wantDormant(size int64) (want []string) {
	for user, events := range group(eventsOf(size), event.user) {
		want = append(want, line(user, sum(events)))
	}
	return want
}
