package nexmark

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// A Recording is a stretch of a stream that is played again and again. To make an event takes longer than some queries need for it, most of it for
// texts; to play one is several times as fast. Any goroutine may use it.
//
// Each time the events are later, and refer to people and auctions that are as much newer, as if the stream had gone on. Only what was drawn for them
// repeats: prices, texts, and how far back they refer.
type Recording struct {
	config Config
	events []Event // the second n events of the stream: in the first ones few people are there
}

// Record records n events, a multiple of 5,000: then the hot people and auctions are the same ones relative to the others each time.
func Record(c Config, n int64) (*Recording, error) {
	g, err := New(c)
	switch {
	case err != nil:
		return nil, err
	case n < 1 || n%(hotOf*epoch) > 0:
		return nil, fmt.Errorf("nexmark: a recording of %d events: take a multiple of %d", n, hotOf*epoch)
	case g.Disorder > 1:
		return nil, fmt.Errorf("nexmark: Disorder is %d: a recording is in order", g.Disorder)
	}
	return &Recording{config: g.Config, events: g.Events(n, 2*n)}, nil
}

// Play returns a player, which is for one goroutine.
func (r *Recording) Play() *Player { return &Player{Recording: r} }

// A Player plays a recording, from any place on.
type Player struct {
	*Recording
	event   Event
	person  Person
	auction Auction
	bid     Bid
}

// Event returns the event at a place, from 0 on. It is valid until the next call, and its texts are not to be changed.
func (p *Player) Event(place int64) *Event {
	n := int64(len(p.events))
	round, i := place/n, place%n
	from, e := &p.events[i], &p.event
	*e = Event{Time: p.Time(place)}
	newPeople, newAuctions := round*n/epoch*people, round*n/epoch*auctions
	switch {
	case from.Bid != nil:
		b := &p.bid
		*b = *from.Bid
		b.Auction, b.Bidder, b.Time = b.Auction+newAuctions, b.Bidder+newPeople, e.Time
		e.Bid = b
	case from.Auction != nil:
		a := &p.auction
		*a = *from.Auction
		a.ID, a.Seller, a.Time, a.Expires = a.ID+newAuctions, a.Seller+newPeople, e.Time, a.Expires+e.Time-from.Time
		e.Auction = a
	default:
		q := &p.person
		*q = *from.Person
		q.ID, q.Time = q.ID+newPeople, e.Time
		e.Person = q
	}
	return e
}

// Events returns the events from one place to before another, to be kept.
func (p *Player) Events(from, to int64) []Event { return clones(from, to, p.Event) }

// Time returns the event time at a place, in milliseconds since 1970.
func (r *Recording) Time(place int64) int64 {
	return r.config.Base + (int64(len(r.events))+place)*int64(r.config.Delay)/1e6
}

// PlaceAt returns the first place whose event time is not before this one, in milliseconds since 1970.
func (r *Recording) PlaceAt(ms int64) int64 {
	delay := int64(r.config.Delay)
	return ((ms-r.config.Base)*1e6+delay-1)/delay - int64(len(r.events))
}

// WriteTo writes the recording for a program in another language: big-endian integers of 64 bits, and texts as their length in 32 bits and their
// bytes. First come the number of events, the base and the delay in nanoseconds; then each event, as 0, 1 or 2 in a byte and the fields of the person, auction or bid, in their order.
func (r *Recording) WriteTo(w io.Writer) (written int64, err error) {
	out := bufio.NewWriter(w)
	put := func(fields ...any) {
		b := out.AvailableBuffer()
		for _, f := range fields {
			if text, ok := f.([]byte); ok {
				b = binary.BigEndian.AppendUint32(b, uint32(len(text)))
			}
			b, _ = binary.Append(b, binary.BigEndian, f) // it takes numbers and bytes
		}
		n, _ := out.Write(b)
		written += int64(n)
	}
	put(int64(len(r.events)), r.config.Base, int64(r.config.Delay))
	for _, e := range r.events {
		switch p, a, b := e.Person, e.Auction, e.Bid; {
		case p != nil:
			put(byte(0), p.ID, p.Name, p.Email, p.CreditCard, p.City, p.State, p.Time, p.Extra)
		case a != nil:
			put(byte(1), a.ID, a.Item, a.Description, a.InitialBid, a.Reserve, a.Time, a.Expires, a.Seller, a.Category, a.Extra)
		default:
			put(byte(2), b.Auction, b.Bidder, b.Price, b.Channel, b.URL, b.Time, b.Extra)
		}
	}
	return written, out.Flush() // which returns the first error
}
