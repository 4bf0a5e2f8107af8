package stream_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func TestRescaleIsParallel(t *testing.T) {
	declared := func(parallel map[string]int) *topology.Builder {
		with := func(name string, s stream.Stream[int]) stream.Stream[int] {
			if parallel[name] > 0 {
				s.Parallel(parallel[name])
			}
			return s
		}
		top := stream.New("t")
		s := with("in", stream.From(top, "in", stream.Generate(10, func(i int64) int { return int(i) })))
		s = with("a", stream.Map(s, "a", func(v int) int { return v }))
		with("b", stream.Map(s, "b", func(v int) int { return v })).Isolate()
		b := top.Builder()
		b.Bolt("own", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).
			Shuffle("in").Parallel(max(1, parallel["own"]))
		return b
	}
	printed := func(b *topology.Builder) string {
		plan, err := b.Build()
		if err != nil {
			t.Error(err)
			return ""
		}
		return plan.String()
	}
	b := declared(nil)
	was := printed(b)
	var all sync.WaitGroup
	for _, parallel := range []map[string]int{{"in": 3}, {"a": 2}, {"in": 2, "b": 5}, {"a": 2, "own": 4}} {
		want := printed(declared(parallel))
		all.Go(func() {
			if got := printed(b.Rescale(parallel)); got != want || got == was {
				t.Errorf("%v:\n%s\nwant\n%s", parallel, got, want)
			}
		})
	}
	all.Wait()
	if printed(b) != was {
		t.Error("the original has changed")
	}
	chained := b.Override(map[string]int{"b": 5}).Rescale(map[string]int{"own": 4, "a": 7}).Rescale(map[string]int{"a": 2})
	if printed(chained) != printed(declared(map[string]int{"b": 5, "own": 4, "a": 2})) {
		t.Error("earlier numbers are lost")
	}
	for says, parallel := range map[string]map[string]int{`no step "c"`: {"c": 2}, "take 1 to": {"a": 0}, `"a": -1 tasks`: {"a": -1}} {
		if _, err := b.Rescale(parallel).Build(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v", parallel, err)
		}
	}
}
