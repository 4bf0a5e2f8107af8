package inflight

import (
	"encoding/json"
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

// Waiting is what a parked task has of one channel. All but the frames concerns a sink that is or
// was down.
type Waiting struct {
	Frames  []channel.Frame
	GivenUp msgid.Ranges // tuples in them that are not in flight
	Origins gather.Origins
	Away    []string // see savepoint.Flight
}

// Export yields the entries of the frames that wait on a channel, whose watermark is at. There is
// one in any case, since every channel bounds event time. It returns a flight for the channel's own edge, and one for
// each other edge whose tuples it carries.
func (g *Graph) Export(
	ch *topology.Channel, at int64, w Waiting, yield func(*savepoint.Entry),
) ([]savepoint.Flight, error) {
	x := export{Graph: g, channel: ch, at: at, yield: yield}
	x.flightOf(ch.Edge)
	for _, frame := range w.Frames {
		if err := x.frame(&frame, w.GivenUp); err != nil {
			return nil, err
		}
	}
	var all []savepoint.Flight
	for _, f := range x.flights {
		if x.behind || f.Tuples > 0 && g.timed(f.From) { // an earlier move may have left its tasks so
			f.Behind = g.steps[ch.Edge.To]
		}
		var origins []byte
		if f.Away, f.Unsure = w.Away, len(w.Origins) > 0 && f.Tuples > 0; f.Unsure {
			origins, _ = json.Marshal(w.Origins) // it has only numbers and strings
		}
		x.put(f, 0, origins)
		all = append(all, *f)
	}
	return all, nil
}

// An export is one call of Graph.Export.
type export struct {
	*Graph
	channel *topology.Channel
	at      int64 // its watermark before the next item
	behind  bool  // event time waits in its frames
	yield   func(*savepoint.Entry)

	edges   []*topology.Edge // the channel's own is the first
	flights []*savepoint.Flight
}

// flightOf returns the flight of an edge, and begins it at the first call.
func (x *export) flightOf(e *topology.Edge) *savepoint.Flight {
	if i := slices.Index(x.edges, e); i >= 0 {
		return x.flights[i]
	}
	l := x.where(func(l *Link) bool { return l.Edge == e })[0]
	f := &savepoint.Flight{Link: l.Link, ID: e.Stream.String() + ">" + e.To.Name, Branch: x.after(l.To)}
	f.Spread, f.Passive = !l.forwards(), slices.DeleteFunc(slices.Clone(f.Branch), x.active)
	for _, other := range x.where(func(o *Link) bool { return o != l && o.From == l.From && o.Output == l.Output }) {
		f.Others, f.Beside = append(f.Others, other.To), append(f.Beside, lacking(x.after(other.To), f.Beside)...)
	}
	x.edges, x.flights = append(x.edges, e), append(x.flights, f)
	return f
}

func (x *export) active(step string) bool { return !x.passive(step) }

// frame cuts a frame into pieces. It cuts at each watermark, at each tuple that is given up, and around each tuple of
// another edge, which is a piece by itself and loses its tag.
func (x *export) frame(frame *channel.Frame, givenUp msgid.Ranges) error {
	var cur tuple.Cursor
	own, payload, first, from := x.flights[0], frame.Payload(), frame.First, 0
	for cur.Reset(payload, x.channel.Origin(first)); from < len(payload); {
		before := cur.Offset()
		item, err := cur.Next()
		if err != nil {
			return err
		}
		f := x.flightOf(x.channel.EdgeOf(cur.Tuple()))
		kept := item == tuple.Data && !givenUp.Contains(cur.Seq())
		if kept {
			f.Tuples++
		}
		if kept && f == own || item == tuple.Root || item == tuple.Sample {
			continue
		}
		if from < before || f == own {
			x.put(own, first, payload[from:before])
		}
		first, from = cur.Seq()+1, cur.Offset()
		switch {
		case kept:
			x.put(f, cur.Seq(), payload[cur.Start():from])
		case item == tuple.Watermark:
			x.behind, x.at = true, max(x.at, cur.Watermark())
		case item == tuple.End:
			x.behind, x.at = x.behind || eventtime.Moment(x.at).Known(), int64(eventtime.End)
		}
	}
	return nil
}

func (x *export) put(f *savepoint.Flight, first msgid.Seq, payload []byte) {
	key := func(t *topology.Task) int64 { return int64(lane.TaskKey(t.Alias.Index, t.Operator.Parallel)) }
	x.yield(&savepoint.Entry{
		Step: savepoint.FlightLane, Table: f.ID, Key: []byte(x.channel.ID.String()), Value: payload,
		Notes: []int64{key(x.channel.Source), key(x.channel.Target), int64(first), x.at},
	})
}
