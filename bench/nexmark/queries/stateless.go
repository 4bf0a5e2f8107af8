package queries

import (
	"bytes"

	"github.com/askback/askback/bench/nexmark"
	"github.com/askback/askback/stream"
)

// Q0 passes the bids on.
func Q0(events stream.Stream[nexmark.Event]) stream.Stream[nexmark.Bid] {
	return stream.FlatMap(events, "bids", func(e nexmark.Event, out func(nexmark.Bid)) {
		if e.Bid != nil {
			out(*e.Bid)
		}
	})
}

// Q1 converts the prices of bids from dollars to euros.
func Q1(events stream.Stream[nexmark.Event]) stream.Stream[nexmark.Bid] {
	return stream.Update(Q0(events), "euros", func(b *nexmark.Bid) { b.Price = b.Price * 89 / 100 })
}

// Q2 selects the bids on every 123rd auction.
func Q2(events stream.Stream[nexmark.Event]) stream.Stream[nexmark.AuctionPrice] {
	return stream.FlatMap(events, "selected", func(e nexmark.Event, out func(nexmark.AuctionPrice)) {
		if e.Bid != nil && e.Bid.Auction%123 == 0 {
			out(nexmark.AuctionPrice{Auction: e.Bid.Auction, Price: e.Bid.Price})
		}
	})
}

// Q13 adds to each bid the value that a table has for its auction. The table is small and does not change, so every task has all of it; a program
// reads it from a file before it declares its steps.
func Q13(events stream.Stream[nexmark.Event], table map[int64]string) stream.Stream[nexmark.Enriched] {
	return stream.FlatMap(events, "enriched", func(e nexmark.Event, out func(nexmark.Enriched)) {
		if b := e.Bid; b != nil {
			if value, ok := table[b.Auction%10_000]; ok {
				out(nexmark.Enriched{Auction: b.Auction, Bidder: b.Bidder, Price: b.Price, Time: b.Time, Value: value})
			}
		}
	})
}

// A Calculated is a result of Q14.
type Calculated struct {
	Bid              // its price is in thousandths of a cent
	TimeOfDay string // dayTime, nightTime or otherTime
	Extra     []byte
	Cs        int64 // how many letters c are in Extra
}

// Q14 converts the prices of bids at 0.908, and selects those between 1 and 50 million.
func Q14(events stream.Stream[nexmark.Event]) stream.Stream[Calculated] {
	const million = 1_000_000 * 1000
	return stream.FlatMap(events, "calculated", func(e nexmark.Event, out func(Calculated)) {
		if e.Bid == nil || e.Bid.Price*908 <= million || e.Bid.Price*908 >= 50*million {
			return
		}
		b := bidOf(e.Bid)
		b.Price *= 908
		out(Calculated{b, timeOfDay(b.at().UTC().Hour()), e.Bid.Extra, int64(bytes.Count(e.Bid.Extra, []byte("c")))})
	})
}

func timeOfDay(hour int) string {
	switch {
	case hour >= 8 && hour <= 18:
		return "dayTime"
	case hour <= 6 || hour >= 20:
		return "nightTime"
	}
	return "otherTime"
}

// A ChannelBid is a result of Q21.
type ChannelBid struct {
	Bid
	Channel, ChannelID []byte
}

// Q21 returns the bids whose channels have an id: four by their name, the others in the URL.
func Q21(events stream.Stream[nexmark.Event]) stream.Stream[ChannelBid] {
	return stream.FlatMap(events, "channels", func(e nexmark.Event, out func(ChannelBid)) {
		if e.Bid == nil {
			return
		}
		if id, ok := channelID(e.Bid); ok {
			out(ChannelBid{bidOf(e.Bid), e.Bid.Channel, id})
		}
	})
}

var known = [][]byte{[]byte("apple"), []byte("google"), []byte("facebook"), []byte("baidu")}

func channelID(b *nexmark.Bid) (id []byte, ok bool) {
	for i, name := range known {
		if bytes.EqualFold(b.Channel, name) {
			return []byte("0123")[i : i+1], true
		}
	}
	_, id, ok = bytes.Cut(b.URL, []byte("&channel_id="))
	id, _, _ = bytes.Cut(id, []byte("&"))
	return id, ok
}

// A BidFolders is a result of Q22.
type BidFolders struct {
	Bid
	Channel, First, Second, Third []byte
}

// Q22 returns the first three folders of the URLs of bids.
func Q22(events stream.Stream[nexmark.Event]) stream.Stream[BidFolders] {
	return stream.FlatMap(events, "folders", func(e nexmark.Event, out func(BidFolders)) {
		if e.Bid == nil {
			return
		}
		r, path := BidFolders{Bid: bidOf(e.Bid), Channel: e.Bid.Channel}, e.Bid.URL
		for range 3 { // https, nothing, and the host
			_, path, _ = bytes.Cut(path, []byte("/"))
		}
		for _, folder := range []*[]byte{&r.First, &r.Second, &r.Third} {
			*folder, path, _ = bytes.Cut(path, []byte("/"))
		}
		out(r)
	})
}
