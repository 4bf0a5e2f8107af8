package results

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/askback/askback/stream"
)

// A service answers with a value. One that changes never gives the same answer twice.
type service struct {
	changes bool
	flaky   bool // the first call for some values fails
	refuses bool // all calls for some values fail

	mu    sync.Mutex
	calls int
	asked map[string]bool
}

func (s *service) ask(_ context.Context, v value) (value, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	if text := v.String(); s.flaky && v.N%3 == 0 && !s.asked[text] {
		s.asked[text] = true
		return value{}, errors.New("try again")
	}
	if s.refuses && !known(v) {
		return value{}, errors.New("unknown")
	}
	if v = answer(v); s.changes {
		v.Raw = quoted("call %d", s.calls)
	}
	return v, nil
}

func known(v value) bool { return v.N%5 != 0 }

func answer(v value) value {
	v.N, v.Raw = v.N+7, quoted("answer #%x", hash(v.String()))
	return v
}

// asking draws a service for a stage. Where its answers change, all readers of the stage must see the same ones.
func (s *scenario) asking(st *stage, changes bool) *service {
	st.plain = func(in []value) []value { return mapped(in, answer) }
	if changes {
		st.observed = true
		st.blur = func(v value) value {
			v.Raw = nil
			return v
		}
	}
	return &service{changes: changes, asked: map[string]bool{}}
}

// A question is a value with its text: as a key alone it would be the same in all zones.
type question struct {
	Text  string
	Value value
}

func questionOf(v value) question { return question{v.String(), v} }

func lookup(s *scenario, st *stage) {
	s.has(st, "Lookup")
	svc, calls := s.asking(st, s.chance(2)), pick(s, 1, 2, 64)
	options := []stream.LookupOption{stream.InFlight(calls), stream.Timeout(time.Hour)}
	st.say("%d in flight", calls)
	if svc.changes {
		s.has(st, "answers that change")
	}
	if svc.flaky = s.chance(2); svc.flaky {
		s.has(st, "Backoff")
		options = append(options, stream.Backoff(1, time.Microsecond, time.Microsecond))
	}
	if s.chance(2) {
		s.has(st, "Cache")
		options = append(options, stream.Cache(pick(s, 1, 100), time.Minute))
	}
	if svc.refuses = s.chance(3); svc.refuses {
		s.has(st, "Drop")
		st.plain = func(in []value) []value { return mapped(filtered(in, known), answer) }
	}
	ask := func(ctx context.Context, q question) (value, error) { return svc.ask(ctx, q.Value) }
	st.build = func(_ *builder, in pipe) pipe {
		answers := placed(st, stream.LookupBy(in, st.name, questionOf, ask, func(_, answer value) value { return answer }, options...))
		if svc.refuses {
			answers = answers.Drop()
		}
		return answers
	}
}

func nondeterministic(s *scenario, st *stage) {
	s.has(st, "Nondeterministic")
	svc := s.asking(st, true)
	st.build = func(_ *builder, in pipe) pipe {
		return placed(st, stream.TryMap(in, st.name, svc.ask).Nondeterministic())
	}
}
