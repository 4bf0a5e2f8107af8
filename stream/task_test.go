package stream

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/testkit/must"
)

// A stepTask is one task of an operator by itself, without channels. Its first step takes values from
// the test, and its output is dropped.
type stepTask struct {
	*operator.Instance
	host operator.Host
	part *operator.Part // of the first step
}

// lowered returns the operator that begins with a step.
func lowered(t testing.TB, top *Topology, step string) *operator.Operator {
	t.Helper()
	c := operatorsOf(top, bridge.Request{})
	for _, n := range top.nodes {
		c.connect(n)
	}
	if len(top.problems)+len(c.problems) > 0 {
		t.Fatal(top.problems, c.problems)
	}
	return c.lower(c.chains[slices.IndexFunc(c.chains, func(o *chain) bool { return o.name() == step })])
}

func newStepTask(t testing.TB, top *Topology, step string, ctx bolt.Context) (k stepTask) {
	op := lowered(t, top, step)
	first := op.Steps[0].Make
	op.Steps[0].Make = func(h operator.Host) *operator.Part {
		k.host, k.part = h, first(h)
		k.part.Bolt = nil
		return k.part
	}
	k.Instance = op.Bolt().(*operator.Instance)
	must.Do(t, k.Prepare(ctx))
	return k
}

func (k stepTask) advance(to time.Time) { k.host.Advance(to.UnixNano()) }
