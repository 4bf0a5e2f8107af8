package results

import (
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
)

var inputKey = regexp.MustCompile(`k\d+`)

// subkeys is process with three entries and timers for each key of the input, of which one has that very key.
func subkeys(in func(*job) stream.Keyed[string, timedEvent]) func(*job) {
	take := func(p *reminder, c *stream.Context, e timedEvent, out func(string)) error {
		e.Key += []string{"", "/a", "/b"}[e.N%3]
		return p.take(c, e, out)
	}
	return func(j *job) {
		rescaleStep(j, stream.Process("step", func() *reminder { return new(reminder) }, stream.OnKeyed(in(j), take)))
	}
}

type pair struct {
	Key string
	N   int64
}

// A rescaleRuled processor has expiring rules, timers that make entries, and a map of package state.
type rescaleRuled struct {
	rules  *stream.State[int64, int64]
	timers *stream.Timers[pair]
	rung   *state.Map[string, int64]
}

func (p *rescaleRuled) Open(c *stream.Context) error {
	var errs [3]error
	p.rules, errs[0] = stream.OpenExpiringState[int64, int64](c, "rules", 3*time.Second)
	p.rung, errs[1] = state.Open[string, int64](c, "rung")
	p.timers, errs[2] = stream.OpenTimers(c, "ring", func(_ *stream.Context, key pair, at time.Time, out func(string)) error {
		name := fmt.Sprint(key)
		if *p.rung.Entry(name)++; *p.rung.Entry(name) == 3 {
			p.rung.Delete(name)
		}
		n, _ := p.rung.Get(name)
		out(fmt.Sprint(key, at, n))
		return nil
	})
	return errors.Join(errs[:]...)
}

func besideRules(j *job) {
	rescaleStep(j, stream.Process("step", func() *rescaleRuled { return new(rescaleRuled) },
		stream.OnKeyed(j.keyed(0), func(p *rescaleRuled, _ *stream.Context, e timedEvent, out func(string)) error {
			p.timers.Set(pair{e.Key, e.N % 2}, e.At.Add(2*time.Second))
			rule, _ := p.rules.Get(e.N % 9)
			out(fmt.Sprint(e.N, rule))
			return nil
		}),
		stream.On(j.source(1).Broadcast(), func(p *rescaleRuled, _ *stream.Context, e timedEvent, _ func(string)) error {
			if *p.rules.At(e.N % 9) += e.N; e.N%7 == 0 {
				p.rules.Delete(e.N % 4)
			}
			return nil
		})))
}
