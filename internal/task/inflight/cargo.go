package inflight

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A Piece is some consecutive items of a channel of the earlier plan. Its entry has the flight's ID
// for its table, the channel for its key, and the numbers for its notes.
type Piece struct {
	Flight         *savepoint.Flight
	Channel        string
	Sender, Target lane.Key // see lane.TaskKey
	First          msgid.Seq
	Watermark      int64 // of the channel, before the first item
	Payload        []byte

	origins []byte // of the channel, as JSON: the value of its last entry, which has no items
}

// Waiting is what a parked task has of one channel. All but the frames concerns a sink that is or
// was down.
type Waiting struct {
	Frames  []channel.Frame
	GivenUp msgid.Ranges // tuples in them that are not in flight
	Origins gather.Origins
	Away    []string // see savepoint.Flight
}

// Export yields the entries of the frames that wait on a channel, whose watermark is at. There is
// one in any case, since every channel bounds event time.
func (g *Graph) Export(ch *topology.Channel, at int64, w Waiting, yield func(*savepoint.Entry)) (savepoint.Flight, error) {
	l := g.where(func(l *Link) bool { return l.Edge == ch.Edge })[0]
	f := savepoint.Flight{Link: l.Link, ID: ch.Edge.Stream.String() + ">" + ch.Edge.To.Name, Branch: g.after(l.To)}
	f.Spread, f.Passive = !l.forwards(), slices.DeleteFunc(slices.Clone(f.Branch), func(s string) bool { return !g.passive(s) })
	for _, other := range g.where(func(o *Link) bool { return o != l && o.From == l.From && o.Output == l.Output }) {
		f.Others, f.Beside = append(f.Others, other.To), append(f.Beside, lacking(g.after(other.To), f.Beside)...)
	}
	put := func(first msgid.Seq, payload []byte) {
		key := func(t *topology.Task) int64 { return int64(lane.TaskKey(t.Alias.Index, t.Operator.Parallel)) }
		yield(&savepoint.Entry{
			Step: savepoint.FlightLane, Table: f.ID, Key: []byte(ch.ID.String()), Value: payload,
			Notes: []int64{key(ch.Source), key(ch.Target), int64(first), at},
		})
	}
	var cur tuple.Cursor
	for _, frame := range w.Frames {
		payload, first, from := frame.Payload(), frame.First, 0
		for cur.Reset(payload, tuple.Origin{Channel: &ch.ID, First: first}); from < len(payload); {
			item, err := cur.Next()
			switch {
			case err != nil:
				return f, err
			case item == tuple.Data && w.GivenUp.Contains(cur.Seq()):
				put(first, payload[from:cur.Start()])
				first, from = cur.Seq()+1, cur.Offset()
			case item == tuple.Data:
				f.Tuples++
			case item == tuple.None:
				put(first, payload[from:])
				from = len(payload)
			case item == tuple.Watermark, item == tuple.End:
				put(first, payload[from:cur.Start()])
				if first, from = cur.Seq()+1, cur.Offset(); item == tuple.Watermark || eventtime.Moment(at).Known() {
					f.Behind = g.steps[ch.Edge.To]
				}
				if at = max(at, cur.Watermark()); item == tuple.End {
					at = int64(eventtime.End)
				}
			}
		}
	}
	if f.Tuples > 0 && g.timed(l.From) { // an earlier move may have left its tasks so
		f.Behind = g.steps[ch.Edge.To]
	}
	var origins []byte
	if f.Away, f.Unsure = w.Away, len(w.Origins) > 0 && f.Tuples > 0; f.Unsure {
		origins, _ = json.Marshal(w.Origins) // it has only numbers and strings
	}
	put(0, origins)
	return f, nil
}

// A Cargo holds the pieces of a savepoint, by the ID of their flight.
type Cargo map[string][]Piece

// Add takes an entry of savepoint.FlightLane.
func (c Cargo) Add(e *savepoint.Entry) error {
	if len(e.Notes) != 4 {
		return fmt.Errorf("%w: tuples in flight cannot be read", savepoint.ErrDamaged)
	}
	c[e.Table] = append(c[e.Table], Piece{
		Channel: string(e.Key), Sender: lane.Key(e.Notes[0]), Target: lane.Key(e.Notes[1]), First: msgid.Seq(e.Notes[2]),
		Watermark: e.Notes[3], Payload: slices.Clone(e.Value),
	})
	return nil
}

// Of returns the pieces of a route, less what new filters reject, by their watermarks. So each channel
// keeps its order, and no tuple comes behind a watermark that it was ahead of. No watermark passes the
// least channel's last one, since a new sender may get any old sender's input.
//
// If a step between two flights is gone, the tuples that had passed it come first, and the only
// watermark comes last.
func (c Cargo) Of(r *Route) (all []Piece) {
	least := int64(eventtime.End)
	for i := range r.Flights {
		for _, p := range c[r.Flights[i].ID] {
			if p.Flight = &r.Flights[i]; p.First == 0 {
				least, p.origins, p.Payload = min(least, p.Watermark), p.Payload, nil
			}
			all = append(all, p)
		}
	}
	all = r.sift(all)
	slices.SortStableFunc(all, func(a, b Piece) int { return cmp.Compare(a.Watermark, b.Watermark) })
	for i := range all {
		all[i].Watermark = min(all[i].Watermark, least)
	}
	if r.staged() {
		slices.SortStableFunc(all, func(a, b Piece) int { return cmp.Compare(len(a.Flight.Branch), len(b.Flight.Branch)) })
		for i := range all {
			all[i].Watermark = int64(eventtime.None)
		}
		all = append(all, Piece{Flight: new(savepoint.Flight), Watermark: least})
	}
	return all
}
