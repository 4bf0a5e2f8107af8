package sink

import (
	"context"
	"maps"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

// A Position is what an output has of one task's input. IDs has each tuple up to the last one of its
// channel, but for gaps.
type Position struct {
	IDs  msgid.Set
	Sums Sums
}

// Positioned is the runtime of a sink that commits a Position with its records.
//
// A gap is a tuple that the output has refused, and that was given up. Later records move the position
// past it before the task's log knows of the refusal. So the position keeps the gap, by which a
// restored task gives the tuple up again, until a stored snapshot covers it.
type Positioned struct {
	Runtime
	At Position // where Resume or Reach has left it

	inputs  map[msgid.Channel]*input
	current *input
	gaps    msgid.Set
	covered msgid.Set // the gaps before the last snapshot
}

type input struct {
	channel msgid.Channel
	skipTo  msgid.Seq // the last tuple of At
	taken   msgid.Seq // the one that came last
}

// Resume goes on from the position that the output has. For option, see Expect.
func (p *Positioned) Resume(at Position, option string) error {
	p.At, p.inputs, p.current, p.gaps = at, nil, nil, filled(at.IDs).Minus(at.IDs)
	return p.Expect(at.Sums, option)
}

func filled(ids msgid.Set) (all msgid.Set) {
	for ch, ranges := range ids.All() {
		all.Advance(ch, ranges.Last())
	}
	return all
}

// Admit reports whether a tuple is to be written. If not, the output has it, or has refused it before.
// A refused one must not be written even if it could be by now: it might undo a later record.
func (p *Positioned) Admit(id msgid.ID) (write, refused bool) {
	in := p.current
	if in == nil || in.channel != id.Channel {
		in = p.turnTo(id.Channel)
	}
	in.taken = id.Seq
	if fate := p.Fate(id); fate >= gather.Written {
		return false, fate == gather.Refused
	}
	gap := !p.gaps.Empty() && p.gaps.Contains(id)
	if id.Seq <= in.skipTo && in.skipTo > 0 {
		return false, gap
	}
	if gap { // it is tried again
		var one msgid.Set
		one.AddID(id)
		p.gaps = p.gaps.Minus(one)
	}
	return true, false
}

func (p *Positioned) turnTo(ch msgid.Channel) *input {
	if p.inputs == nil {
		p.inputs = map[msgid.Channel]*input{}
	}
	if p.current = p.inputs[ch]; p.current == nil {
		p.current = &input{channel: ch}
		p.inputs[ch] = p.current
	}
	if ids := p.At.IDs.Of(ch); !ids.Empty() {
		p.current.skipTo = ids.Last()
	}
	return p.current
}

// After returns the position of a commit of these tuples.
func (p *Positioned) After(ids []msgid.ID, sums Sums) Position {
	next := Position{filled(p.At.IDs), maps.Clone(p.At.Sums)}
	for i, id := range ids {
		if i+1 == len(ids) || ids[i+1].Channel != id.Channel {
			next.IDs.Advance(id.Channel, id.Seq)
			next.Sums.Note(sums[id.Channel])
		}
	}
	next.IDs = next.IDs.Minus(p.gaps)
	return next
}

// Reach notes that such a commit has succeeded.
func (p *Positioned) Reach(at Position) { p.At, p.current = at, nil }

// Reject makes a tuple a gap, unless it comes again.
func (p *Positioned) Reject(id msgid.ID) { p.gaps.AddID(id) }

// Cover is called at each snapshot of a sink that calls Reject.
func (p *Positioned) Cover() {
	var taken msgid.Set
	for ch, in := range p.inputs {
		taken.Advance(ch, in.taken)
	}
	p.covered = p.gaps.Intersect(taken)
}

// Stored is that of gather.Sink.
func (p *Positioned) Stored() { p.gaps, p.covered = p.gaps.Minus(p.covered), msgid.Set{} }

// WrittenIDs is that of gather.Capabilities.
func (p *Positioned) WrittenIDs(context.Context) (msgid.Set, error) { return p.At.IDs, nil }
