package nexmark

import (
	"cmp"
	"slices"
)

// Q0 passes all events on.
func Q0(events []Event) []Event { return events }

// Q1 converts the prices of bids from dollars to euros, at 89 in 100, and drops fractions.
func Q1(events []Event) (results []BidRow) {
	for _, b := range bidsOf(events) {
		row := b.row()
		row.Price = b.Price * 89 / 100
		results = append(results, row)
	}
	return results
}

// An AuctionPrice is a result of Q2.
type AuctionPrice struct{ Auction, Price int64 }

// Q2 selects the bids on every 123rd auction.
func Q2(events []Event) (results []AuctionPrice) {
	for _, b := range bidsOf(events) {
		if b.Auction%123 == 0 {
			results = append(results, AuctionPrice{b.Auction, b.Price})
		}
	}
	return results
}

// A LocalItem is a result of Q3.
type LocalItem struct {
	Name, City, State string
	Auction           int64
}

// Q3 returns the auctions of category 10 whose sellers live in Oregon, Idaho or California, whichever of the two came first.
func Q3(events []Event) (results []LocalItem) {
	people := peopleOf(events)
	for _, a := range auctionsOf(events) {
		for _, p := range people {
			state := string(p.State)
			if a.Category == 10 && a.Seller == p.ID && (state == "OR" || state == "ID" || state == "CA") {
				results = append(results, LocalItem{string(p.Name), string(p.City), state, a.ID})
			}
		}
	}
	return results
}

// A CategoryPrice is a result of Q4.
type CategoryPrice struct{ Window, Category, Price int64 }

// Q4 returns the average winning bid of each category, for the auctions that expire in each window of 10 s, every 2 s. Beam's
// model returns only the last one of each category; the SQL has no windows.
func Q4(events []Event) (results []CategoryPrice) {
	type key struct{ window, category int64 }
	sum, n := map[key]int64{}, map[key]int64{}
	for _, w := range Q9(events) {
		for _, start := range hop(w.Auction.Expires) {
			k := key{start, w.Auction.Category}
			sum[k] += w.Bid.Price
			n[k]++
		}
	}
	for k := range sum {
		results = append(results, CategoryPrice{k.window, k.category, average(sum[k], n[k])})
	}
	return results
}

// An AuctionCount is a result of Q5.
type AuctionCount struct{ Window, Auction, Bids int64 }

// Q5 returns the auctions with the most bids in each window of 10 s, every 2 s.
func Q5(events []Event) (results []AuctionCount) {
	counts := map[int64]map[int64]int64{} // by window and auction
	for _, b := range bidsOf(events) {
		for _, start := range hop(b.Time) {
			if counts[start] == nil {
				counts[start] = map[int64]int64{}
			}
			counts[start][b.Auction]++
		}
	}
	for start, bids := range counts {
		var most int64
		for _, n := range bids {
			most = max(most, n)
		}
		for auction, n := range bids {
			if n == most {
				results = append(results, AuctionCount{start, auction, n})
			}
		}
	}
	return results
}

// A SellerPrice is a result of Q6.
type SellerPrice struct{ Seller, Price int64 }

// Q6 returns the average of each seller's last ten winning bids, at the end of the stream. The last ones are those bid last,
// and of several bid at the same time the highest.
func Q6(events []Event) (results []SellerPrice) {
	wins := map[int64][]AuctionBid{}
	for _, w := range Q9(events) {
		wins[w.Auction.Seller] = append(wins[w.Auction.Seller], w)
	}
	for seller, won := range wins {
		slices.SortFunc(won, func(a, b AuctionBid) int {
			return cmp.Or(cmp.Compare(a.Bid.Time, b.Bid.Time), cmp.Compare(a.Bid.Price, b.Bid.Price))
		})
		won = won[max(0, len(won)-10):]
		var sum int64
		for _, w := range won {
			sum += w.Bid.Price
		}
		results = append(results, SellerPrice{seller, average(sum, int64(len(won)))})
	}
	return results
}

// Q7 returns the highest bids of each window of 10 s, all of them if several are as high. Beam's model returns the last of
// them; its query and the SQL, all.
func Q7(events []Event) (results []BidRow) {
	highest := map[int64]int64{}
	for _, b := range bidsOf(events) {
		highest[tumble(b.Time)] = max(highest[tumble(b.Time)], b.Price)
	}
	for _, b := range bidsOf(events) {
		if b.Price == highest[tumble(b.Time)] {
			results = append(results, b.row())
		}
	}
	return results
}

// A NewSeller is a result of Q8.
type NewSeller struct {
	ID      int64
	Name    string
	Reserve int64
}

// Q8 returns the auctions whose sellers arrived in the same window of 10 s. The SQL returns each seller once.
func Q8(events []Event) (results []NewSeller) {
	people := peopleOf(events)
	for _, a := range auctionsOf(events) {
		for _, p := range people {
			if a.Seller == p.ID && tumble(a.Time) == tumble(p.Time) {
				results = append(results, NewSeller{p.ID, string(p.Name), a.Reserve})
			}
		}
	}
	return results
}

// Q9 returns the winning bid of each auction that has one: the highest that is not below the reserve and was made before the
// auction expired; the earliest of equal ones, and of those at the same time the first event. A bid that came before its
// auction counts. The SQL knows no reserve, and leaves such bids out.
func Q9(events []Event) (results []AuctionBid) {
	best := map[int64]*Bid{}
	auctions := map[int64]*Auction{}
	for _, a := range auctionsOf(events) {
		auctions[a.ID] = a
	}
	for _, b := range bidsOf(events) {
		a := auctions[b.Auction]
		if a == nil || b.Price < a.Reserve || b.Time >= a.Expires {
			continue
		}
		if old := best[a.ID]; old == nil || b.Price > old.Price || b.Price == old.Price && b.Time < old.Time {
			best[a.ID] = b
		}
	}
	for id, b := range best {
		results = append(results, AuctionBid{auctions[id].row(), b.row()})
	}
	return results
}
