package core

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// An offerSite is a slot with tasks a and b, of which b has a standby.
type offerSite struct {
	fakeEnv
	m      *Manager
	now    time.Time
	offers []*cluster.Offer
	given  *cluster.Assignment // last
}

func newOfferSite() *offerSite {
	s := &offerSite{fakeEnv: fakeEnv{spare: true}, now: time.Now()}
	s.m = NewManager(s, fakeSlot, time.Second, true, nil)
	w := desire(5, "a", "b")
	w.Record.Placement = append(w.Record.Placement, cluster.Placement{Supervisor: "you", Standbys: w.Placement.Tasks[1:]})
	s.m.Update(w, false)
	s.pass(0)
	s.pass(time.Second)
	return s
}

func (s *offerSite) Offer(q *cluster.Offer) { s.offers = append(s.offers, q) }

func (s *offerSite) Start(_ *Desired, a *cluster.Assignment) (Run, error) {
	s.given = a
	return Run{PID: 7}, nil
}

func (s *offerSite) Send(a *cluster.Assignment, _ bool) bool {
	s.given = a
	return true
}

func (s *offerSite) pass(d time.Duration) {
	s.now = s.now.Add(d)
	s.m.Step(s.now)
}

func (s *offerSite) dies(e End) {
	s.m.Dying(s.now)
	s.m.Exited(s.now, e)
	s.pass(0)
}

func TestOfferHoldsTasksBack(t *testing.T) {
	for name, c := range map[string]struct {
		then     func(*offerSite)
		tasks    int
		revision uint64
	}{
		"no answer yet":      {func(s *offerSite) { s.pass(OfferTimeout - 1) }, 1, 4},
		"no answer":          {func(s *offerSite) { s.pass(OfferTimeout) }, 2, 5},
		"no nimbus":          {func(s *offerSite) { s.m.Offered(s.now, s.offers[0], 0) }, 2, 5},
		"declined":           {func(s *offerSite) { s.m.Offered(s.now, s.offers[0], 5) }, 2, 5},
		"another write":      {func(s *offerSite) { s.m.Update(desire(6, "a", "b"), false) }, 1, 4},
		"the record is late": {func(s *offerSite) { s.m.Offered(s.now, s.offers[0], 6); s.pass(2 * OfferTimeout) }, 1, 4},
		"taken":              {func(s *offerSite) { s.m.Offered(s.now, s.offers[0], 6); s.m.Update(desire(6, "a"), false) }, 1, 6},
	} {
		s := newOfferSite()
		s.dies(End{ByOthers: true})
		if s.m.Run() == nil || len(s.offers) != 1 || len(s.given.Tasks) != 1 || s.given.Tasks[0].Operator != "a" {
			t.Fatalf("after %d offers the next process has %+v", len(s.offers), s.given)
		}
		c.then(s)
		if s.pass(0); len(s.given.Tasks) != c.tasks || s.given.Revision != c.revision {
			t.Errorf("%s: %v at revision %d", name, s.given.Tasks, s.given.Revision)
		}
	}
}

// A worker that keeps crashing is offered once. One that is killed from outside is offered each time.
func TestCrashesDoNotBounce(t *testing.T) {
	for killed, want := range map[bool]int{false: 1, true: 5} {
		s := newOfferSite()
		for range 5 {
			s.dies(End{ByOthers: killed})
			s.pass(mostDelay)
			s.pass(time.Second)
		}
		if len(s.offers) != want {
			t.Errorf("killed %v: %d offers, want %d", killed, len(s.offers), want)
		}
	}
}
