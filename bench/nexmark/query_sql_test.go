package nexmark

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// midnight is when the streams of the tests begin.
const midnight = 1436918400000

// bids returns events with the bids.
func bids(all ...Bid) (events []Event) {
	for i := range all {
		all[i].Time += midnight
		events = append(events, Event{Time: all[i].Time, Bid: &all[i]})
	}
	return events
}

// same compares results without regard to their order.
func same[T comparable](t *testing.T, query string, got []T, want ...T) {
	t.Helper()
	if !maps.Equal(counted(got), counted(want)) {
		t.Errorf("%s returns\n%+v, want\n%+v", query, got, want)
	}
}

func counted[T comparable](all []T) map[T]int {
	n := map[T]int{}
	for _, v := range all {
		n[v]++
	}
	return n
}

// Windows hold their first millisecond and not that after their last one.
func TestWindows(t *testing.T) {
	for _, c := range []struct {
		time, tumble int64
		hop          []int64
	}{
		{0, 0, []int64{0, -2000, -4000, -6000, -8000}},
		{1999, 0, []int64{0, -2000, -4000, -6000, -8000}},
		{2000, 0, []int64{2000, 0, -2000, -4000, -6000}},
		{9999, 0, []int64{8000, 6000, 4000, 2000, 0}},
		{10_000, 10_000, []int64{10_000, 8000, 6000, 4000, 2000}},
	} {
		hop := hop(midnight + c.time)
		for i := range hop {
			hop[i] -= midnight
		}
		if got := tumble(midnight+c.time) - midnight; got != c.tumble || !slices.Equal(hop, c.hop) {
			t.Errorf("%d ms: windows %d and %d, want %d and %d", c.time, got, hop, c.tumble, c.hop)
		}
	}
}

func TestSessions(t *testing.T) {
	events := bids(Bid{Bidder: 1, Time: 12_000}, Bid{Bidder: 2, Time: 0}, Bid{Bidder: 1, Time: 0}, Bid{Bidder: 1, Time: 9_999}, Bid{Bidder: 1, Time: 22_000})
	same(t, "q11", Q11(events),
		Session{1, 3, midnight, midnight + 22_000},
		Session{1, 1, midnight + 22_000, midnight + 32_000},
		Session{2, 1, midnight, midnight + 10_000})
	later := func(e *Event) int64 { return e.Time + 5_000 }
	same(t, "q12", Q12(events, later),
		Session{1, 1, midnight, midnight + 10_000},
		Session{1, 2, midnight + 10_000, midnight + 20_000},
		Session{1, 1, midnight + 20_000, midnight + 30_000},
		Session{2, 1, midnight, midnight + 10_000})
}

func TestStatelessQueries(t *testing.T) {
	const hour = 3_600_000
	same(t, "q13", Q13(bids(Bid{Auction: 31_007, Price: 5}, Bid{Auction: 8}), map[int64]string{1007: "x", 7: "y"}),
		Enriched{Auction: 31_007, Price: 5, Time: midnight, Value: "x"})
	same(t, "q14", Q14(bids(
		Bid{Price: 1_101_321}, // 999,999.468
		Bid{Price: 1_101_322, Extra: []byte("accent")},
		Bid{Price: 2_000_000, Time: 7 * hour},
		Bid{Price: 55_066_079, Time: 19*hour - 1},
		Bid{Price: 55_066_080}, // 50,000,000.64
	)),
		Calculated{0, 0, 1_000_000_376, "nightTime", midnight, "accent", 2},
		Calculated{0, 0, 1_816_000_000, "otherTime", midnight + 7*hour, "", 0},
		Calculated{0, 0, 49_999_999_732, "dayTime", midnight + 19*hour - 1, "", 0})
	same(t, "q21", Q21(bids(
		Bid{Channel: []byte("Apple"), URL: []byte("x&channel_id=9")},
		Bid{Channel: []byte("channel-7"), URL: []byte("x?query=1&channel_id=7&z")},
		Bid{Channel: []byte("channel-8"), URL: []byte("x?query=1")},
	)), BidChannel{Channel: "Apple", ChannelID: "0"}, BidChannel{Channel: "channel-7", ChannelID: "7"})
	same(t, "q22", Q22(bids(Bid{URL: []byte("https://h/a/b/c/item.htm")}, Bid{URL: []byte("https://h/a")}, Bid{URL: []byte("h")})),
		BidFolders{Folders: [3]string{"a", "b", "c"}}, BidFolders{Folders: [3]string{"a"}}, BidFolders{})
}

func TestReports(t *testing.T) {
	const day = 24 * 3_600_000
	events := bids(
		Bid{Auction: 1, Bidder: 1, Price: 9_999, Channel: []byte("a"), Time: 60_000},
		Bid{Auction: 1, Bidder: 2, Price: 10_000, Channel: []byte("a")},
		Bid{Auction: 2, Bidder: 2, Price: 999_999, Channel: []byte("b")},
		Bid{Auction: 1, Bidder: 1, Price: 1_000_000, Channel: []byte("a"), Time: day},
	)
	second := Levels{All: Counts{1, 1, 1}, High: Counts{1, 1, 1}}
	same(t, "q15", Q15(events),
		DayReport{"2015-07-15", Levels{All: Counts{3, 2, 2}, Low: Counts{1, 1, 1}, Middle: Counts{2, 1, 2}}},
		DayReport{"2015-07-16", second})
	same(t, "q16", Q16(events),
		ChannelReport{"a", "2015-07-15", "00:01", Levels{All: Counts{2, 2, 1}, Low: Counts{1, 1, 1}, Middle: Counts{1, 1, 1}}},
		ChannelReport{"b", "2015-07-15", "00:00", Levels{All: Counts{1, 1, 1}, Middle: Counts{1, 1, 1}}},
		ChannelReport{"a", "2015-07-16", "00:00", second})
	same(t, "q17", Q17(events),
		AuctionReport{1, "2015-07-15", 2, 1, 1, 0, 9_999, 10_000, 9_999, 19_999},
		AuctionReport{2, "2015-07-15", 1, 0, 1, 0, 999_999, 999_999, 999_999, 999_999},
		AuctionReport{1, "2015-07-16", 1, 0, 0, 1, 1_000_000, 1_000_000, 1_000_000, 1_000_000})
}

func TestLastAndHighest(t *testing.T) {
	events := bids(
		Bid{Auction: 1, Bidder: 1, Price: 7, Time: 5},
		Bid{Auction: 1, Bidder: 1, Price: 8, Time: 5},
		Bid{Auction: 1, Bidder: 1, Price: 9, Time: 4},
		Bid{Auction: 1, Bidder: 2, Price: 8, Time: 1})
	same(t, "q18", Q18(events), events[1].Bid.row(), events[3].Bid.row())
	same(t, "q19", Q19(events), Ranked{events[2].Bid.row(), 1}, Ranked{events[1].Bid.row(), 2}, Ranked{events[3].Bid.row(), 3}, Ranked{events[0].Bid.row(), 4})
}

// A whole stream has these properties.
func TestQueriesOfAStream(t *testing.T) {
	events := generator(t, Config{Delay: 10 * time.Millisecond}).Events(0, 5_000)
	all := bidsOf(events)
	if len(all) != 4_600 || len(Q0(events)) != 5_000 || len(Q1(events)) != len(all) || len(Q22(events)) != len(all) {
		t.Errorf("of 5,000 events %d are bids", len(all))
	}
	if b, r := all[7], Q1(events)[7]; r.Price != b.Price*89/100 || r.Extra != string(b.Extra) {
		t.Errorf("q1 makes %+v of %+v", r, b)
	}

	var inSessions, inWindows int64
	for _, s := range Q11(events) {
		inSessions += s.Bids
	}
	for _, s := range Q12(events, func(e *Event) int64 { return e.Time }) {
		inWindows += s.Bids
	}
	var ofChannels int64
	for _, r := range Q16(events) {
		ofChannels += r.All.Bids
	}
	if n := int64(len(all)); inSessions != n || inWindows != n || ofChannels != n || Q15(events)[0].All.Bids != n {
		t.Errorf("of %d bids %d are in sessions, %d in windows, %d of channels and %+v in the report", n, inSessions, inWindows, ofChannels, Q15(events))
	}

	ranks := map[int64]int64{} // the price of the tenth
	for _, r := range Q19(events) {
		if r.Rank == 10 {
			ranks[r.Auction] = r.Price
		}
	}
	for auction, tenth := range ranks {
		higher := 0
		for _, b := range all {
			if b.Auction == auction && b.Price > tenth {
				higher++
			}
		}
		if higher > 9 {
			t.Errorf("auction %d: %d bids are higher than the tenth", auction, higher)
		}
	}
	if len(ranks) == 0 {
		t.Error("no auction has ten bids")
	}

	joined := Q20(events)
	for _, r := range joined {
		if r.Auction.ID != r.Bid.Auction || r.Auction.Category != 10 {
			t.Errorf("q20 joins %+v", r)
		}
	}
	if len(joined) < 100 {
		t.Errorf("q20 returns %d bids", len(joined))
	}
	if known, n := Q21(events), len(all); len(known) < n*92/100 || len(known) > n*98/100 {
		t.Errorf("%d of %d bids have a channel id, want 95 in 100", len(known), n)
	}
}

// The order of events does not matter where it is not said to.
func TestQueriesInDisorder(t *testing.T) {
	ordered := generator(t, Config{Delay: 10 * time.Millisecond}).Events(0, 5_000)
	shuffled := generator(t, Config{Delay: 10 * time.Millisecond, Disorder: 500}).Events(0, 5_000)
	if shuffled[1].Time != ordered[453].Time {
		t.Errorf("the second event is of the time %d, want that of number 453", shuffled[1].Time)
	}
	same(t, "q3", Q3(shuffled), Q3(ordered)...)
	same(t, "q4", Q4(shuffled), Q4(ordered)...)
	same(t, "q5", Q5(shuffled), Q5(ordered)...)
	same(t, "q6", Q6(shuffled), Q6(ordered)...)
	same(t, "q8", Q8(shuffled), Q8(ordered)...)
	same(t, "q11", Q11(shuffled), Q11(ordered)...)
	same(t, "q17", Q17(shuffled), Q17(ordered)...)
}
