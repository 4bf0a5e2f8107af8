package jobs

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
)

// A caller is one version of a program that checks three numbers, and gives them to a ForEach.
type caller struct {
	inBolt         bool   // the steps cannot be fused with the source
	fails          string // the step that does, at the number 1
	apart, filters bool
}

func (p caller) program(j *job) *stream.Topology {
	fault := func(step string, v int) error {
		if step == p.fails && v == 1 {
			return bolt.Permanent(errors.New("no ones"))
		}
		return nil
	}
	top := stream.New("job")
	in := from(j, top, "in", 1, 2, 3)
	if p.inBolt {
		in = stream.Map(in.Isolate(), "same", func(v int) int { return v })
	}
	in = stream.TryMap(in, "check", func(_ context.Context, v int) (int, error) { return v, fault("check", v) })
	if p.apart && p.fails == "check" {
		in.Isolate()
	}
	if p.filters {
		in = stream.Filter(in, "good", func(v int) bool { return v != 1 })
	}
	out := stream.ForEach(in, "call", func(ctx context.Context, v int) error {
		if err := fault("call", v); err != nil {
			return err
		}
		return sink[int]{j}.Write(ctx, v)
	})
	if p.apart {
		out.Isolate()
	}
	return top
}

// A failed step is fused, and fails again at its tuples in flight. Each remedy that the error names must work.
func TestRemediesForAFusedStepInFlight(t *testing.T) {
	const onProbation, moved = "--drop-state check.in-flight", "keep its plan"
	for name, c := range map[string]struct {
		fails, says string
		next        caller
		options     []askback.Option
		want        []string
	}{
		"a sink is repaired": {fails: "call", says: moved, want: []string{"1", "2", "3"}},
		"a filter precedes a sink": {
			fails: "call", says: moved, next: caller{fails: "call", filters: true}, want: []string{"2", "3"},
		},
		"the tuples of a step are dropped": {
			fails: "check", says: onProbation, next: caller{fails: "check"},
			options: []askback.Option{askback.WithDropState("check.in-flight")},
		},
	} {
		for _, inBolt := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, in a bolt: %v", name, inBolt), func(t *testing.T) {
				t.Parallel()
				j, next := newJob(t), c.next
				j.mustFail(caller{inBolt: inBolt, fails: c.fails, apart: true}.program(j), "no ones")
				j.mustFail(caller{inBolt: inBolt, fails: c.fails}.program(j), c.says)
				next.inBolt = inBolt
				j.must(next.program(j), c.options...)
				if c.want != nil {
					j.want(c.want...)
				}
			})
		}
	}
}
