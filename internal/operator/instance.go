package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// An Instance is one task of an operator: its steps, as functions that call each other.
type Instance struct {
	op      *Operator
	steps   []*step
	assigns bool // one of them assigns event time
	emits   []*emitting
	ids     Identifier // the sink that is the operator, if it needs message ids

	written  uint64 // see Written
	withheld *bool  // see Withhold
	landing  bool   // see Host.Landing
	gates

	semantics string // of an operator of package topology

	task     bolt.Context // since Prepare
	rules    rules.Rules  // of the task's log, since Prepare
	exported bool
	choices  savepoint.Choices // of Import

	// See Description.
	description []byte
	describedAt int

	// See route.go.
	steerings []*steering // those that depend on the value
	taskKey   lane.Key
	lastKey   lane.Key // of the value that is being passed on

	// Of the running call.
	ctx    context.Context
	err    error
	out    tuple.Emitter
	at     *place  // where user code runs, as far as it is known; after a panic the culprit
	origin *Origin // nil if no step asks

	fields *tuple.Fields // of the tuple before: identifies its input
	from   inlet
	ready  Ref // see Decoded
	inlets map[*tuple.Fields]inlet
	keys   map[*tuple.Fields]func(tuple.Tuple) (string, bool) // see KeyOf

	fetchers map[*tuple.Fields]*fetcher // see Fetch

	blame reading.Blame // of an operator with a source
	guard *guard        // the innermost that is running

	// See skip.go.
	calls               context.Context // of the source, with the steps; nil before its first call, and in a bolt
	panicked, advancing bool

	unsent bool // see Irrevocable

	lastTick time.Time // see TickAtEnd
}

var (
	_ contract.Typed[*Instance]       = (*Instance)(nil)
	_ contract.Declarer[bolt.Context] = (*Instance)(nil)
	_ contract.Composed               = (*Instance)(nil)
	_ eventtime.Assigner              = (*Instance)(nil)
	_ eventtime.Inputs                = (*Instance)(nil)
	_ gather.Capable                  = (*Instance)(nil)
	_ reading.Capable                 = (*reader)(nil)
	_ position.Wrapper                = (*reader)(nil)
)

// Typed implements contract.Typed, also for the bolts and the spout that embed the instance.
func (x *Instance) Typed() *Instance { return x }

// A step is a Step in one task.
type step struct {
	*Step
	*Part
	tables []Table
	views  []Table         // see Host.Shows
	served []*Served       // see Host.Serves
	index  *timeline.Index // nil if it has none
	raw    *state.Store    // as user code has it; nil: it has not asked
	ofRows bool            // it is of package topology, so all maps in raw are its own
	oneKey bool            // see Host.OneKey
	heir   bool            // its writer has called Adopt
	muted  *muted          // nil unless it is such a sink
	left   [][]byte        // for its Carrier, during Import
	fields *Fields         // nil unless the task saves them
	guard  *guard          // nil unless it applies its policy in place

	rawServed int  // how many maps of package state are in served
	holds     bool // see Host.Holds

	unknown []string // the tables that were exported with entries without a home
	known   []string // and those with entries that have one

	samplers []*Sampler
	tags     map[string][]string // of the tables that it imports
	rerouted bool                // its values come by other keys than those of its state did; see Recall
	disputed []savepoint.Samples // those of its snapshot, if its key functions contradict them
}

func (o *Operator) newInstance() *Instance {
	x := &Instance{op: o, inlets: make(map[*tuple.Fields]inlet), fetchers: make(map[*tuple.Fields]*fetcher)}
	for i := range o.Steps {
		x.steps = append(x.steps, &step{Step: &o.Steps[i], samplers: newSamplers(o.Steps[i].Keyed)})
		x.assigns = x.assigns || o.Steps[i].Assigns
	}
	for _, s := range x.steps {
		x.make(s)
	}
	x.ids = x.steps[0].IDs
	return x
}

// make makes a step's part, and so those of the steps that it calls.
func (x *Instance) make(s *step) {
	if s.Part != nil {
		return
	}
	s.Part = s.Make(Host{x, s})
	for i, port := range s.Step.Ports {
		if s.Detaches {
			s.Part.Ports[i] = s.Part.Ports[i].detached(port.Type)
		}
		s.Part.Ports[i] = Host{x, s}.skippable(s.Part.Ports[i], port.Type)
		if len(x.steps) > 1 && x.op.Traced.Load() {
			s.Part.Ports[i] = s.Part.Ports[i].traced(x, s.Name, port.Type)
		}
	}
}

// detached returns the push as one that is given copies of the views in its values.
func (p Push) detached(t *Type) Push {
	detach := t.Detach()
	if detach == nil {
		return p
	}
	return Push{At: func(v Ref) {
		detach(v)
		p.At(v)
	}}
}

// targets returns the functions that take the values of some edges.
func (x *Instance) targets(of []Target) (pushes []Push) {
	for _, t := range of {
		s := x.steps[t.Step]
		x.make(s)
		to, edge := s.Part.Ports[t.Port], s.Edge
		if edge == nil || !s.Step.Ports[t.Port].Merged {
			pushes = append(pushes, to)
			continue
		}
		pushes = append(pushes, Push{At: func(v Ref) {
			*edge = t.Edge
			to.At(v)
		}})
	}
	return pushes
}

// fan joins several pushes to one that calls them in order, all but the last with a copy; of one it is that one, of none one that drops.
func (t *Type) fan(to []Push) Push {
	switch len(to) {
	case 0:
		return Push{At: func(Ref) {}}
	case 1:
		return to[0]
	}
	own, others, last := t.Make(), to[:len(to)-1], to[len(to)-1].At
	return Push{Of: to, At: func(v Ref) {
		for i := range others {
			t.Set(own, v)
			others[i].At(own)
		}
		last(v)
	}}
}

// begin begins a call.
func (x *Instance) begin(ctx context.Context, out tuple.Emitter) {
	x.ctx = ctx
	if x.err != nil {
		x.err = nil
	}
	if x.at != nil {
		x.at = nil
	}
	if !Same(x.out, out) {
		x.out = out
		for _, e := range x.emits {
			e.bind(out)
		}
	}
}

func (x *Instance) setErr(err error) {
	if x.err == nil {
		x.err = err
	}
}

// Execute implements bolt.Bolt.
func (x *Instance) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	x.begin(ctx, out)
	if x.ids != nil {
		x.ids.Identify(t.ID())
	}
	if f := t.Fields(); f != x.fields || x.from.take == nil {
		if err := x.locate(t, f); err != nil {
			return err
		}
	}
	if err := x.from.take(t); err != nil {
		return err
	}
	return x.err
}

// Push passes a tuple's value to the steps outside of a call. They must not emit.
func (x *Instance) Push(t tuple.Tuple) error {
	if err := x.locate(t, t.Fields()); err != nil {
		return err
	}
	return x.from.take(t)
}

// Decoded gives the next Execute the value of its tuple, as Push has passed it on. It is for a step with Part.Bolt.
func (x *Instance) Decoded(v Ref) { x.ready = v }

// orDecoded returns take as one that prefers the value of Decoded.
func (x *Instance) orDecoded(take func(tuple.Tuple) error, to Push) func(tuple.Tuple) error {
	return func(t tuple.Tuple) error {
		v := x.ready
		if v == nil {
			return take(t)
		}
		x.ready = nil
		to.At(v)
		return nil
	}
}

// locate finds the input of a tuple. The fields of each stream are a value of their own.
func (x *Instance) locate(t tuple.Tuple, f *tuple.Fields) error {
	take, ok := x.inlets[f]
	if !ok {
		from, stream := t.Source().Operator, t.Stream()
		in := x.op.input(from, stream)
		if in < 0 {
			return bolt.Permanent(fmt.Errorf("stream: operator %q does not read %s:%s", x.steps[0].Name, from, stream))
		}
		var err error
		if take, err = x.input(in, f); err != nil {
			return bolt.Permanent(err)
		}
		if x.steps[0].Followed && x.op.Inputs[in].Key == nil {
			take = x.carrying(take)
		}
		x.inlets[f] = take
	}
	x.fields, x.from = f, take
	return nil
}

// An inlet decodes the tuples of one input for the ports that read it.
type inlet struct {
	take  func(tuple.Tuple) error
	batch *Batch // nil: they are taken one by one
}

func (x *Instance) input(i int, f *tuple.Fields) (inlet, error) {
	in := &x.op.Inputs[i]
	to := x.fan(in.Type, x.targets(in.Targets), len(in.Targets), NoReuse)
	samplers := x.samplersOf(in)
	take, err := in.Type.take(f, to.sampled(samplers), x, in.Exact)
	if err != nil {
		return inlet{}, err
	}
	if x.steps[0].Bolt != nil {
		take = x.orDecoded(take, to) // Push has sampled it
	}
	from := inlet{take: take}
	if x.ids == nil && in.Type.dead == nil {
		r, _ := in.Type.reader(f, x, in.Exact) // take has made one
		if from.batch = x.newBatch(in.Type, r, to); to.Each == nil {
			from.batch.preload = x.preloader(in)
		}
		from.batch.samplers = samplers
	}
	if x.origin == nil {
		return from, nil
	}
	origin, first := x.origin, 0
	for _, before := range x.op.Inputs[:i] {
		first += before.Tasks
	}
	from.take = func(t tuple.Tuple) error {
		*origin = Origin{i, first + int(t.Source().Index)}
		return take(t)
	}
	return from, nil
}
