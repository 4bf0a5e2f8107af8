package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bench/nexmark"
	"github.com/askback/askback/bench/nexmark/queries"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// At 10,000 events a second of event time, auctions are open for a third of a second at the most, and bids come 17 ms early.
const (
	earliestBid    = 100 * time.Millisecond
	longestAuction = 500 * time.Millisecond
)

// nexmarkWorkloads are the queries as programs have them, see package queries. Throughput is that of the events that the sources emit.
func nexmarkWorkloads() (all []*Workload) {
	add := func(name, about string, build func(s *Spec, restores bool) (*job, error)) {
		all = append(all, &Workload{Name: "nexmark-" + name, About: "Nexmark's events: " + about, Unit: "events", build: build, optimistic: true})
	}
	add("q0", "bids passed on", statelessQuery(queries.Q0))
	add("q0-apart", "the same to a sink in tasks of its own, as that of a connector", nexmarkQuery(queries.Q0, nil))
	add("q0-fused", "the same with that sink declared Fuse", nexmarkJob(fusedQ0))
	add("q1", "bids with the price in another currency", statelessQuery(queries.Q1))
	add("q2", "bids on one auction of 123", statelessQuery(queries.Q2))
	add("q3", "auctions of local sellers, a join for good", nexmarkQuery(queries.Q3, nil))
	add("q4", "average winning bid by category", nexmarkQuery(early(queries.Q4), func(r nexmark.CategoryPrice) int64 { return r.Window + nexmark.Window }))
	add("q5", "auctions with the most bids in 10 s, every 2 s", nexmarkQuery(queries.Q5, func(r nexmark.AuctionCount) int64 { return r.Window + nexmark.Window }))
	add("q6", "average of each seller's last ten winning bids, at the end", nexmarkQuery(early(queries.Q6), nil))
	add("q7", "highest bids of each 10 s", nexmarkQuery(queries.Q7, func(r queries.Bid) int64 { return r.Time - r.Time%nexmark.Window + nexmark.Window }))
	add("q8", "auctions of people who came in the same 10 s", nexmarkQuery(queries.Q8, nil))
	add("q9", "winning bids", nexmarkQuery(early(queries.Q9), func(w queries.Win) int64 { return w.Expires }))
	add("q11", "bids in each bidder's sessions", nexmarkQuery(queries.Q11, func(r nexmark.Session) int64 { return r.End }))
	add("q12", "bids of each bidder in 10 s of the machine's time", nexmarkQuery(queries.Q12, nil))
	add("q13", "bids with a value from a table of 10,000", statelessQuery(func(e stream.Stream[nexmark.Event]) stream.Stream[nexmark.Enriched] {
		return queries.Q13(e, sideInput())
	}))
	add("q14", "bids of some prices, with some calculation", statelessQuery(queries.Q14))
	add("q15", "bids, bidders and auctions of each day", nexmarkQuery(queries.Q15, nil))
	add("q16", "bids, bidders and auctions of each channel and day", nexmarkQuery(queries.Q16, nil))
	add("q17", "bids and prices of each auction and day", nexmarkQuery(queries.Q17, nil))
	add("q18", "last bid of each bidder on each auction, at the end", nexmarkQuery(queries.Q18, nil))
	add("q19", "ten highest bids on each auction, at the end", nexmarkQuery(queries.Q19, nil))
	add("q20", "bids on auctions of one category", nexmarkQuery(func(e stream.Stream[nexmark.Event]) stream.Stream[queries.AuctionBid] {
		return queries.Q20(e, earliestBid, longestAuction)
	}, nil))
	add("q21", "bids with the id of their channel", statelessQuery(queries.Q21))
	add("q22", "bids with the folders of their URL", statelessQuery(queries.Q22))
	return all
}

// early gives a query the bound within which bids come before their auctions.
func early[T any](query func(stream.Stream[nexmark.Event], time.Duration) stream.Stream[T]) func(stream.Stream[nexmark.Event]) stream.Stream[T] {
	return func(events stream.Stream[nexmark.Event]) stream.Stream[T] { return query(events, earliestBid) }
}

// sideInput makes the table of q13.
func sideInput() map[int64]string {
	table := make(map[int64]string, 10_000)
	for key := range int64(10_000) {
		table[key] = fmt.Sprint("value-", key)
	}
	return table
}

// nexmarkEvents is how many events are recorded, and played again and again: making them would take longer than some queries.
const nexmarkEvents = 100_000

// NexmarkRecording records the events that the sources of Nexmark's workloads play: 10,000 for each second of event time.
func NexmarkRecording() (*nexmark.Recording, error) {
	return nexmark.Record(nexmark.Config{}, nexmarkEvents)
}

// nexmarkQuery is events → query → sink. At returns the event time, in milliseconds since 1970, with which a result is due; without it latency is
// not measured.
func nexmarkQuery[T any](query func(stream.Stream[nexmark.Event]) stream.Stream[T], at func(T) int64) func(*Spec, bool) (*job, error) {
	return nexmarkJob(func(events stream.Stream[nexmark.Event], m *meter, rec *nexmark.Recording) {
		stream.To(query(events), "sink", resultSink[T]{m, rec, at})
	})
}

func fusedQ0(events stream.Stream[nexmark.Event], m *meter, rec *nexmark.Recording) {
	stream.To(queries.Q0(events), "sink", resultSink[nexmark.Bid]{m, rec, nil}).Fuse()
}

// statelessQuery ends in a sink that does nothing with a result, as Flink's does.
func statelessQuery[T any](query func(stream.Stream[nexmark.Event]) stream.Stream[T]) func(*Spec, bool) (*job, error) {
	return nexmarkJob(func(events stream.Stream[nexmark.Event], _ *meter, _ *nexmark.Recording) {
		stream.ForEach(query(events), "sink", func(context.Context, T) error { return nil })
	})
}

func nexmarkJob(declare func(stream.Stream[nexmark.Event], *meter, *nexmark.Recording)) func(*Spec, bool) (*job, error) {
	return func(s *Spec, restores bool) (*job, error) {
		rec, err := NexmarkRecording()
		if err != nil {
			return nil, err
		}
		j := numbered(s, restores, s.Parallel, s.Parallel)
		j.filters = true
		j.check = func(*Resume) (verdict, error) {
			return verdict{}, errors.New("the tests of package queries compare them with those of a plain program")
		}
		t := stream.New(s.Workload)
		events := stream.From(t, "events", eventSource{j.meter, rec}).Parallel(s.Parallel)
		declare(queries.Timed(events), j.meter, rec)
		j.topology = t.Builder()
		return j, nil
	}
}

type eventSource struct {
	m   *meter
	rec *nexmark.Recording
}

func (s eventSource) New() stream.Reader[nexmark.Event] {
	r, player := &feedReader[nexmark.Event]{feed: feed{m: s.m}}, s.rec.Play()
	r.emit = func(int64, spout.Emitter) error {
		r.out(*player.Event(nexmark.PlaceOf(r.next, int(r.index), int(r.of))))
		return nil
	}
	return r
}

// numberAt returns the number under which the sources emitted the event of a time: PlaceOf, the other way round.
func numberAt(place int64, sources int64) int64 {
	const epoch = 50
	return (place/epoch/sources*epoch+place%epoch)*sources + place/epoch%sources
}

type resultSink[T any] struct {
	m   *meter
	rec *nexmark.Recording
	at  func(T) int64
}

func (s resultSink[T]) New() stream.Writer[T] {
	return &resultWriter[T]{resultSink: s, sink: sink{m: s.m}}
}

// A resultWriter counts results. Its count is committed with the snapshot of the query's last step, with which it is fused.
type resultWriter[T any] struct {
	resultSink[T]
	sink
	last int64 // the time of the last result
}

func (w *resultWriter[T]) Write(_ context.Context, v T) error {
	w.tick()
	if w.at == nil {
		return nil
	}
	if at := w.at(v); at != w.last { // one of each time
		w.last = at
		w.time(numberAt(w.rec.PlaceAt(at), int64(len(w.resultSink.m.sources))))
	}
	return nil
}

func (w *resultWriter[T]) Commit() error { return nil }

var _ bolt.Committer = (*resultWriter[int])(nil)
