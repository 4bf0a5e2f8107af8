package results

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/askback/askback/strategy"
)

// A scenario is all that a seed draws.
type scenario struct {
	*rand.Rand
	strategy strategy.Strategy
	unit     time.Duration // all durations are multiples of it
	maxAhead time.Duration
	timing   timing
	clock    time.Time // of the machine, at the start
	closes   bool      // all sources declare IdleAfter, and steps may declare CloseIdle
	sources  []*source
	stages   []*stage
	schedule []action
	wrong    time.Time // of the value from a wrong clock; zero if there is none
	features map[string]bool
}

const defaultMaxAhead = 48 * time.Hour

func draw(seed uint64) *scenario {
	s := &scenario{Rand: rand.New(rand.NewPCG(seed, 24)), features: map[string]bool{}, maxAhead: defaultMaxAhead}
	s.strategy = pick(s, strategy.Backtrack, strategy.Backtrack, strategy.Barrier)
	s.note(fmt.Sprint("strategy ", s.strategy))
	s.unit = pick(s, time.Second, time.Minute, time.Hour, time.Hour, 6*time.Hour)
	s.timing = pick(s, punctual, punctual, punctual, punctual, punctual, punctual, punctual, punctual, resumed, unruly)
	s.closes = s.timing == resumed || s.IntN(5) < 2
	if s.chance(3) {
		s.maxAhead = s.units(8, 40)
		s.note("MaxAhead")
	}
	for i := range pick(s, 1, 2, 2, 3) {
		src := &source{name: fmt.Sprint("in", i), queues: make([][]value, pick(s, 1, 1, 1, 2, 2, 3)), ended: map[int]bool{}}
		src.bound = s.units(0, 3)
		src.idles = s.closes || s.chance(2)
		src.isolated = len(src.queues) == 1 && s.chance(6) || seed%7 == 0
		if src.idles {
			s.note("IdleAfter")
		}
		s.sources = append(s.sources, src)
	}
	s.drawStages()
	s.drawSchedule()
	return s
}

func pick[T any](s *scenario, of ...T) T { return of[s.IntN(len(of))] }

// chance is true once in n times.
func (s *scenario) chance(n int) bool { return s.IntN(n) == 0 }

func (s *scenario) between(least, most int) int { return least + s.IntN(most-least+1) }

func (s *scenario) units(least, most int) time.Duration {
	return time.Duration(s.between(least, most)) * s.unit
}

// note records that the scenario has a feature.
func (s *scenario) note(feature string) { s.features[feature] = true }

func (s *scenario) longestBound() (d time.Duration) {
	for _, src := range s.sources {
		d = max(d, src.bound)
	}
	return d
}

// reach returns how far beyond the time of a value the stages may have something to wait for.
func (s *scenario) reach() (d time.Duration) {
	for _, st := range s.stages {
		d += st.reach
	}
	return d
}

func (s *scenario) describe(tasks []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "strategy %v, MaxAhead %v, clock in %d, timing %s\n",
		s.strategy, s.maxAhead, s.clock.Year(), []string{"punctual", "resumed", "unruly"}[s.timing])
	for _, src := range s.sources {
		fmt.Fprintf(&b, "  %s: %d tasks, bound %v, IdleAfter %v, isolated %v\n",
			src.name, len(src.queues), src.bound, src.idles, src.isolated)
	}
	for _, st := range s.stages {
		fmt.Fprintf(&b, "  %s: %s\n", st.name, strings.Join(st.text, ", "))
	}
	b.WriteString("schedule\n")
	for _, a := range s.schedule {
		fmt.Fprintf(&b, "  %s\n", a.describe(tasks))
	}
	return b.String()
}
