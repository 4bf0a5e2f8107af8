package topology

import (
	"errors"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// MaxChannels is the greatest number of virtual channels of one plan.
const MaxChannels = 1_000_000

// A Plan is a topology compiled: every task and every virtual channel, numbered. The same program gives the same
// plan in every process, so numbers and version may travel in messages. A plan is not changed once it is built;
// any number of goroutines may read it.
type Plan struct {
	Name      string
	Version   uint64        // a hash of all that gives messages and logs their meaning; never 0
	Operators []*Operator   // in the order declared
	Tasks     []*Task       // by number: operator by operator
	Strategy  bolt.Strategy // under which it runs; its name is in the version
	MaxLinger time.Duration // see Builder.MaxLinger; 0: the default. Not in the version
	MaxDrift  time.Duration // how far ahead of the others an input of a task may be in event time; 0: as it likes. Not in the version
	Channels  []*Channel    // by number: operator by operator, stream by stream, source by source, target by target
}

// A Task is one parallel instance of an operator.
type Task struct {
	Number   int // its index in Plan.Tasks
	Alias    msgid.Alias
	Operator *Operator
	In       []*Channel // input by input, then by index of the source
	Out      []*Channel // stream by stream, edge by edge, then by index of the target
}

// A Channel is a virtual channel: the tuples that one source task sends to one target task. There is one
// for each stream between them; see Carrier.
type Channel struct {
	Number         uint32 // its index in Plan.Channels
	ID             msgid.Channel
	Edge           *Edge
	Source, Target *Task
	In             int // its index in Target.In
	Out            int // its index in Source.Out

	// Carrier is the first channel between the same two tasks; mostly it is this one. The tuples of all their streams
	// travel on it, and so keep their order. The other channels have only watermarks and their end. A step of a
	// table gets each stream on its own channel, since rounds give its changes their order.
	Carrier *Channel
}

// Sink reports whether no operator of the user's reads the task's output.
func (t *Task) Sink() bool {
	for _, c := range t.Out {
		if !c.Target.Operator.System {
			return false
		}
	}
	return true
}

// Warnings lists what delays results or leaves tasks without work. Each names a step and the remedy.
func (p *Plan) Warnings() (all []string) {
	for _, o := range p.Operators {
		all = append(all, o.warnings...)
		if o.typed != nil {
			all = append(all, o.typed.Warnings...)
		}
	}
	return all
}

// Refusal returns why the plan could give a wrong result, with the steps and the remedies, or nil. Such a plan gets
// no input. It runs only to drain and save what an earlier release has stored for it.
func (p *Plan) Refusal() error {
	var all []error
	for _, o := range p.Operators {
		all = append(all, o.refusals...)
		if o.typed != nil {
			all = append(all, o.typed.Refusals...)
		}
	}
	return errors.Join(all...)
}

// Operator returns the operator of that name, or nil if there is none.
func (p *Plan) Operator(name string) *Operator {
	for _, o := range p.Operators {
		if o.Name == name {
			return o
		}
	}
	return nil
}

// Task returns the task of that alias, or nil if there is none.
func (p *Plan) Task(alias msgid.Alias) *Task {
	o := p.Operator(alias.Operator)
	if o == nil || alias.Index < 0 || alias.Index >= len(o.Tasks) {
		return nil
	}
	return o.Tasks[alias.Index]
}

// Channel returns the channel of that number, or nil if there is none.
func (p *Plan) Channel(number uint32) *Channel {
	if uint64(number) >= uint64(len(p.Channels)) {
		return nil
	}
	return p.Channels[number]
}

// number makes and numbers the tasks and channels of resolved operators.
func (p *Plan) number() {
	for _, o := range p.Operators {
		for _, e := range o.Inputs {
			e.streams = e.From.streamsFor(o)
		}
		for i := range o.Parallel {
			t := &Task{Number: len(p.Tasks), Alias: msgid.Alias{Operator: o.Name, Index: i}, Operator: o}
			o.Tasks = append(o.Tasks, t)
			p.Tasks = append(p.Tasks, t)
		}
	}
	into := make(map[*Edge][]*Channel)
	for _, o := range p.Operators {
		for _, s := range o.Streams {
			for _, e := range s.Edges {
				first := len(p.Channels)
				p.connect(e)
				into[e] = p.Channels[first:]
			}
		}
	}
	// A task's inputs are in the order of its own subscriptions, not of the sources.
	for _, o := range p.Operators {
		for _, e := range o.Inputs {
			for _, c := range into[e] {
				c.In = len(c.Target.In)
				c.Target.In = append(c.Target.In, c)
			}
		}
	}
	for _, t := range p.Tasks {
		t.chooseCarriers()
	}
}

// streamsFor returns the operator's streams, with the steps under whose names a reader has subscribed to them.
func (o *Operator) streamsFor(reader *Operator) (all []tuple.Stream) {
	for _, s := range o.Streams {
		known := tuple.Stream{Name: s.Name, Fields: s.Fields}
		for _, e := range s.Edges {
			if e.To == reader {
				known.Step = e.Step
			}
		}
		all = append(all, known)
	}
	return all
}

// chooseCarriers sets the Carrier of each input.
func (t *Task) chooseCarriers() {
	shares := len(t.Operator.Inputs) > 1 && t.Operator.keepsOrder()
	first := map[*Task]*Channel{}
	for _, c := range t.In {
		c.Carrier = c
		if !shares || c.Source.Operator.System {
			continue
		}
		if first[c.Source] == nil {
			first[c.Source] = c
		}
		c.Carrier = first[c.Source]
	}
}

// keepsOrder reports whether the operator gets the streams of one task in the order in which that has emitted on them.
func (o *Operator) keepsOrder() bool {
	inRounds := func(s meaning.Step) bool {
		return s.Kind.HasRows() || s.Kind == meaning.Rounds || s.Kind == meaning.TableEnrich
	}
	return !o.System && (o.typed == nil || !slices.ContainsFunc(o.typed.Steps, inRounds))
}

// Origin returns where the items of a frame come from, given the number of its first one.
func (c *Channel) Origin(first msgid.Seq) tuple.Origin {
	return tuple.Origin{Channel: &c.ID, First: first, Fields: c.Edge.Stream.Fields, Streams: c.Edge.streams}
}

// EdgeOf returns the subscription by which a tuple of the channel has come.
func (c *Channel) EdgeOf(t tuple.Tuple) *Edge {
	fields := t.Fields()
	if fields == c.Edge.Stream.Fields {
		return c.Edge
	}
	for _, e := range c.Edge.To.Inputs {
		if e.Stream.Fields == fields {
			return e
		}
	}
	return c.Edge
}

// connect adds the channels of one edge and joins them to their sources.
func (p *Plan) connect(e *Edge) {
	for _, source := range e.From.Tasks {
		for _, target := range e.To.Tasks[:e.Targets()] {
			c := &Channel{
				Number: uint32(len(p.Channels)),
				ID:     msgid.Channel{Source: source.Alias, Stream: e.Stream.Name, Target: target.Alias},
				Edge:   e,
				Source: source,
				Target: target,
				Out:    len(source.Out),
			}
			source.Out = append(source.Out, c)
			p.Channels = append(p.Channels, c)
		}
	}
}
