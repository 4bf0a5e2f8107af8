package stream

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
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
func (c ruledContext) Task() bolt.Task     { return bolt.Task{Rules: int(c.rules)} }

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
	step := Process("first", func() *sightings { return new(sightings) }, On(timed, func(s *sightings, _ *Context, v sighting, _ func(int)) error {
		if _, ok := s.seen.Get(v.Key); !ok {
			s.seen.Put(v.Key, true)
			passed = append(passed, fmt.Sprint(v.Key, v.Minute))
		}
		return nil
	})).from[0].from.node
	c := operatorsOf(top)
	for _, n := range top.nodes {
		c.connect(n)
	}
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	var snapshot []byte
	run := func(r rules.Rules, values ...sighting) {
		x, store := newInstance(c.of[step]), state.NewStore()
		check(x.Prepare(ruledContext{store: store, rules: r}))
		if snapshot != nil {
			check(store.Apply(snapshot))
		}
		for _, v := range values {
			x.port(step)[0].at(unsafe.Pointer(&v))
			x.advance(v.at())
		}
		check(x.err)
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

func TestRanks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var all []int64
	var ranks ranks
	for i := range 8 * maxBlock {
		if n := len(all); n > 0 && r.IntN(8*maxBlock) < i {
			j := r.IntN(n)
			ranks.remove(all[j])
			all = slices.Delete(all, j, j+1)
		} else {
			all = append(all, r.Int64N(300))
			ranks.add(all[n])
		}
		limit, want := r.Int64N(300), 0
		for _, at := range all {
			if at <= limit {
				want++
			}
		}
		if got := ranks.upTo(limit); got != want {
			t.Fatalf("step %d: %d times up to %d, want %d", i, got, limit, want)
		}
	}
}
