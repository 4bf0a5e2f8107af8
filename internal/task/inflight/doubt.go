package inflight

import (
	"encoding/json"
	"slices"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The output of a sink that was down may have some of the tuples in flight. Only the task that
// inherits a position can tell which, so each tuple goes straight to that one. They are the first
// items of their channels. So the sink knows their new ids from the savepoint, and no mark travels.

// unsure reports whether a flight has such tuples, and the next plan has that sink.
func (r *routing) unsure(f *savepoint.Flight) bool {
	if !f.Unsure || !r.keeps(f.To) {
		return false
	}
	sink := r.was.Step(f.To)
	return !r.choices.WritesAgain(r.now(f.To)) || r.keepsKeys && sink != nil && sink.Connector == "httpsink"
}

func (r *routing) keeps(step string) bool {
	return r.tasks[r.now(step)] > 0 && r.choices.Was(r.now(step)) == step && !slices.Contains(r.choices.Drop, step)
}

// writtenAgain is said for a sink that cannot say it beforehand: no probation waits for its output.
const writtenAgain = "its output was down: what that has of the tuples in flight, or of later ones, is written again"

// noteAway tells what becomes of the sinks that were down.
func (r *routing) noteAway(f *savepoint.Flight) {
	if f.Unsure && !r.keeps(f.To) {
		r.note(f.To, savepoint.Dropped, "its output was down, and may hold some of the tuples in flight too")
	}
	// The output may be back, and have had some of them since before the savepoint.
	if f.Unsure && r.keeps(f.To) && !r.unsure(f) && !slices.Contains(f.Away, f.To) {
		r.note(r.now(f.To), savepoint.Kept, "%s", writtenAgain)
	}
	for _, step := range f.Away {
		if !f.Unsure && !r.keeps(step) {
			r.note(step, savepoint.Dropped, "its output was down: rows that it held back there stay unpublished")
		}
		if r.keeps(step) && r.choices.WritesAgain(r.now(step)) {
			r.note(r.now(step), savepoint.Kept, "%s", writtenAgain)
		}
	}
}

// channelsTo returns those of an edge to one task.
func channelsTo(t *topology.Task, e *topology.Edge) []*topology.Channel {
	return slices.DeleteFunc(slices.Clone(t.In), func(ch *topology.Channel) bool { return ch.Edge != e })
}

// reachesAll reports whether a link has a channel to each task of its reader.
func (l *Link) reachesAll() bool {
	return l.Edge != nil && !slices.ContainsFunc(l.Edge.To.Tasks, func(t *topology.Task) bool { return len(channelsTo(t, l.Edge)) == 0 })
}

// A Delivery is a tuple of an Unsure route, with its place in the next plan.
type Delivery struct {
	*Piece
	Item   []byte
	Via    *topology.Channel
	Seq    msgid.Seq
	Origin gather.Origin
}

// Deal yields the tuples of such a route. It has no watermarks: a sink needs none.
func (c Cargo) Deal(r *Route, yield func(*Delivery) error) error {
	var ways [][]*topology.Channel
	for _, t := range r.Edge.To.Tasks {
		ways = append(ways, channelsTo(t, r.Edge))
	}
	var origins gather.Origins
	pieces, sent := c.Of(r), map[*topology.Channel]msgid.Seq{}
	for _, p := range pieces {
		if len(p.origins) > 0 && json.Unmarshal(p.origins, &origins) != nil { // it adds to the map
			return savepoint.ErrDamaged
		}
	}
	for _, p := range pieces {
		ch, err := msgid.ParseChannel(p.Channel)
		if err != nil {
			return err
		}
		d := Delivery{Piece: &p}
		for id, rest := (msgid.ID{Channel: ch, Seq: p.First}), p.Payload; len(rest) > 0 && p.Flight.Tuples > 0; id.Seq++ {
			n, item, err := tuple.Skip(rest)
			if err != nil {
				return err
			}
			if d.Item, rest = rest[:n], rest[n:]; item != tuple.Data {
				continue
			}
			if d.Origin = origins.Of(id); d.Origin.Fate == gather.Unwritten {
				d.Origin.Cell = ch.Target.Index
			}
			way := ways[d.Origin.Cell%len(ways)]
			d.Via = way[p.Sender.Target(len(way))]
			sent[d.Via]++
			d.Seq = sent[d.Via]
			if err := yield(&d); err != nil {
				return err
			}
		}
	}
	return nil
}
