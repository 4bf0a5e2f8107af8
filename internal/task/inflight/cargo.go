package inflight

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// A Piece is some consecutive items of a channel of the earlier plan. Its entry has the flight's ID
// for its table, the channel for its key, and the numbers for its notes.
type Piece struct {
	Route          *Route
	Flight         *savepoint.Flight
	Channel        string
	Sender, Target lane.Key // see lane.TaskKey
	First          msgid.Seq
	Watermark      int64 // of the channel, before the first item
	Payload        []byte

	origins []byte // of the channel, as JSON: the value of its last entry, which has no items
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

// Of returns the pieces of some routes, less what new filters reject, by their watermarks. So each channel
// keeps its order, also where it has carried several of the routes, and no tuple comes behind a watermark that it was
// ahead of. No watermark passes the least channel's last one, since a new sender may get any old sender's input.
//
// If a step between two flights is gone, the tuples that had passed it come first, and the only
// watermark comes last.
func (c Cargo) Of(routes ...*Route) (all []Piece) {
	least := int64(eventtime.End)
	for _, r := range routes {
		var own []Piece
		for i := range r.Flights {
			for _, p := range c[r.Flights[i].ID] {
				if p.Route, p.Flight = r, &r.Flights[i]; p.First == 0 {
					least, p.origins, p.Payload = min(least, p.Watermark), p.Payload, nil
				}
				own = append(own, p)
			}
		}
		all = append(all, r.sift(own)...)
	}
	if len(routes) > 1 {
		slices.SortStableFunc(all, func(a, b Piece) int {
			return cmp.Or(cmp.Compare(a.Channel, b.Channel), cmp.Compare(a.First, b.First))
		})
	}
	slices.SortStableFunc(all, func(a, b Piece) int { return cmp.Compare(a.Watermark, b.Watermark) })
	for i := range all {
		all[i].Watermark = min(all[i].Watermark, least)
	}
	if slices.ContainsFunc(routes, (*Route).staged) {
		slices.SortStableFunc(all, func(a, b Piece) int { return cmp.Compare(len(a.Flight.Branch), len(b.Flight.Branch)) })
		for i := range all {
			all[i].Watermark = int64(eventtime.None)
		}
		all = append(all, Piece{Route: routes[0], Flight: new(savepoint.Flight), Watermark: least})
	}
	return all
}
