package stream

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
)

// A ruledContext is the context of a task under some rules.
type ruledContext struct {
	bolt.Context
	store *state.Store
	rules rules.Rules
}

func (c ruledContext) State() *state.Store { return c.store }

func (c ruledContext) Task() bolt.Task { return bolt.Task{Parallel: 1, Rules: int(c.rules)} }

type sighting struct {
	Key    string
	Minute int64
}

func (s sighting) at() time.Time { return time.Unix(60*s.Minute, 0) }

// A sightings lets the first value of each key in ten minutes pass.
type sightings struct{ seen *State[string, bool] }

func (s *sightings) Open(c *Context) (err error) {
	s.seen, err = OpenExpiringState[string, bool](c, "seen", 10*time.Minute)
	return err
}

// Formats 1 and 2 hold the watermark before each write as its time. Keys go on from the times of their values.
func TestExpiringStateGoesOnFromFormat2(t *testing.T) {
	var passed []string
	top := New("upgrade")
	timed := AssignTime(From(top, "in", Slice[sighting]()), "clock", sighting.at, 0)
	Process("first", func() *sightings { return new(sightings) }, On(timed, func(s *sightings, _ *Context, v sighting, _ func(int)) error {
		if _, ok := s.seen.Get(v.Key); !ok {
			s.seen.Put(v.Key, true)
			passed = append(passed, fmt.Sprint(v.Key, v.Minute))
		}
		return nil
	}))
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	var snapshot []byte
	run := func(r rules.Rules, values ...sighting) {
		store := state.NewStore()
		x := newStepTask(t, top, "first", ruledContext{store: store, rules: r})
		if snapshot != nil {
			check(store.Apply(snapshot))
		}
		for _, v := range values {
			x.part.Ports[0].At(operator.RefTo(&v))
			x.advance(v.at())
		}
		if x.host.Failed() {
			t.Fatal("the step has failed")
		}
		if names := store.Unopened(); len(names) > 0 {
			t.Fatalf("%q are not opened", names)
		}
		store.Begin(true)
		for done := false; !done; {
			var err error
			done, err = store.Step(100)
			check(err)
		}
		snapshot = store.Take()
	}
	run(rules.Second, sighting{"a", 0}, sighting{"b", 60}, sighting{"b", 60}, sighting{"c", 64}, sighting{"d", 66})
	run(rules.Latest, sighting{"c", 73})
	run(rules.Latest, sighting{"c", 74}, sighting{"d", 75}, sighting{"d", 76})
	if want := []string{"a0", "b60", "b60", "c64", "d66", "c74", "d76"}; !slices.Equal(passed, want) {
		t.Errorf("%q, want %q", passed, want)
	}
}
