package sim

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
)

// resolve finds out which steps the operators of a plan consist of, and which outputs its streams carry: a step that is not
// the first of an operator was fused with the step that it reads.
func (k *typed) resolve(p *topology.Plan) (*grouped, error) {
	g := &grouped{k: k, op: map[*step]*topology.Operator{}, steps: map[string][]*step{}, streams: map[*topology.Stream]carried{}}
	for _, st := range k.steps {
		op := p.Operator(st.name)
		if op == nil && len(st.inputs) > 0 {
			op = g.op[st.inputs[0].from.step]
		}
		if op == nil {
			return nil, fmt.Errorf("sim: step %s is in no operator", st.name)
		}
		if st.tasks > 0 && st.tasks != op.Parallel {
			return nil, fmt.Errorf("sim: step %s is in operator %s, which has %d tasks, not %d", st.name, op.Name, op.Parallel, st.tasks)
		}
		g.op[st] = op
		g.steps[op.Name] = append(g.steps[op.Name], st)
	}
	for _, op := range p.Operators {
		for _, s := range op.Streams {
			for _, e := range s.Edges {
				if e.To.System || op.System {
					continue
				}
				if e.Routing() == meaning.ByLastKey && s.Name != topology.DeadStream {
					return nil, fmt.Errorf("sim: %s reads %v, which only the oracle of partitions follows: rebalance the flow", e.To.Name, e)
				}
				c, err := g.carried(e)
				if err != nil {
					return nil, err
				}
				g.streams[s] = c
			}
		}
	}
	return g, g.complete()
}

// grouped lists how the steps of a typed shape were fused.
type grouped struct {
	k       *typed
	op      map[*step]*topology.Operator
	steps   map[string][]*step // by operator, as declared
	streams map[*topology.Stream]carried
}

// carried is the output that a stream carries.
type carried struct {
	from *stepOutput
	key  keyKind
}

// carried returns the output that the stream of an edge carries.
func (g *grouped) carried(e *topology.Edge) (carried, error) {
	var found []carried
	for _, r := range g.between(e.From, e.To) {
		c := carried{r.from, r.key}
		if r.grouping == e.Grouping && (r.from.kind == deadValue) == (e.Stream.Name == topology.DeadStream) && !slices.Contains(found, c) {
			found = append(found, c)
		}
	}
	if len(found) > 1 {
		found = slices.DeleteFunc(found, func(c carried) bool { return c.from.name != e.Stream.Name })
	}
	if len(found) != 1 {
		return carried{}, fmt.Errorf("sim: stream %v to %s, %v: it may carry %d outputs of steps", e.Stream, e.To.Name, e.Grouping, len(found))
	}
	return found[0], nil
}

// between returns how the steps of one operator read those of another.
func (g *grouped) between(from, to *topology.Operator) (list []reading) {
	for _, st := range g.steps[to.Name] {
		for _, r := range st.inputs {
			if g.op[r.from.step] == from && from != to {
				list = append(list, r)
			}
		}
	}
	return list
}

// complete reports an output that a step of another operator reads, and no stream carries.
func (g *grouped) complete() error {
	for _, st := range g.k.steps {
		for _, r := range st.inputs {
			from, to := g.op[r.from.step], g.op[st]
			if from == to {
				continue
			}
			if !slices.ContainsFunc(to.Inputs, func(e *topology.Edge) bool { return g.streams[e.Stream] == carried{r.from, r.key} }) {
				return fmt.Errorf("sim: no stream carries the output of step %[2]s that step %[1]s reads", st.name, r.from.step.name)
			}
		}
	}
	return nil
}
