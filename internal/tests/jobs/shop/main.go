// Shop is the job of package life. Its flags choose which of its versions it is.
//
//	orders ───┬─ revenue    a window: the cents of each shop and second ─────────────┐
//	          ├─ accounts   timers: each order is booked to its customer, in order ──┼─ [audit] ─ rows
//	payments ─┴─ paid       a join: how long each order took to be paid ─────────────┘
package main

import (
	"cmp"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// An Event is an order or a payment. One without an ID only moves event time.
type Event struct{ ID, Milli, Shop, Customer, Cents int64 }

func (e Event) time() time.Time { return time.UnixMilli(e.Milli) }

// A Row is a result. Kind, Key, Milli and Value are the same in all versions.
type Row struct {
	Kind              string
	Key, Milli, Value int64
	Version           int64 // of the program that has made it
	Audited           int64 // counts the rows of a desk since the step audit was added; 0 without that step
}

type settings struct {
	broker, dsn, trouble string
	version              int64
	audit, hold          bool
}

func main() {
	var s settings
	cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&s.broker, "broker", "", "Kafka's `host:port`")
			f.StringVar(&s.dsn, "dsn", "", "PostgreSQL's connection string")
			f.StringVar(&s.trouble, "trouble", "", "a `file` that may name a version, an order, and what happens from that one on")
			f.Int64Var(&s.version, "edition", 1, "what its functions write into the column version")
			f.BoolVar(&s.audit, "audit", false, "have one more step with state")
			f.BoolVar(&s.hold, "hold", false, "hold rows until their snapshot is durable")
		},
		Build:   func([]string) (topology.Topology, error) { return s.build(), nil },
		Options: func() []askback.Option { return []askback.Option{askback.WithSnapshotEvery(500 * time.Millisecond)} },
	}.Main()
}

func (s settings) build() *stream.Topology {
	t := stream.New("shop")
	read := func(topic string) stream.Stream[Event] {
		events := stream.From(t, topic, kafka.Source(kafka.Config{Brokers: []string{s.broker}}, format.JSON[Event](), topic)).Parallel(2)
		events = stream.AssignTime(events, topic+"-time", Event.time, 100*time.Millisecond)
		return stream.Filter(events, topic+"-real", func(e Event) bool { return e.ID != 0 })
	}
	orders, payments := read("orders"), read("payments")

	seconds := stream.Window(stream.KeyBy(orders, func(e Event) int64 { return e.Shop }), stream.Tumbling(time.Second)).DropLate()
	revenue := stream.AggregateWindow(seconds, "revenue", stream.Sum(func(e Event) int64 { return e.Cents })).Parallel(2)

	id := func(e Event) int64 { return e.ID }
	paid := stream.Join(stream.KeyBy(orders, id), stream.KeyBy(payments, id), stream.Between(0, 2*time.Second)).DropLate().Left("paid").Parallel(2)

	booked := stream.Process("accounts", func() *accounts { return &accounts{settings: s} },
		stream.OnKeyed(stream.KeyBy(orders, func(e Event) int64 { return e.Customer }), (*accounts).take)).Parallel(2)

	rows := stream.Merge(booked,
		stream.Map(revenue, "revenue-row", func(r stream.Result[int64, int64]) Row {
			return Row{Kind: "revenue", Key: r.Key, Milli: r.Start.UnixMilli(), Value: r.Value, Version: s.version}
		}),
		stream.Map(paid, "paid-row", func(p stream.Pair[Event, Event]) Row {
			if !p.HasRight {
				return Row{Kind: "unpaid", Key: p.Left.ID, Milli: p.Left.Milli, Version: s.version}
			}
			return Row{Kind: "paid", Key: p.Left.ID, Milli: p.Left.Milli, Value: p.Right.Milli - p.Left.Milli, Version: s.version}
		}))
	if s.audit {
		rows = stream.Process("audit", func() *audit { return new(audit) }, stream.OnKeyed(stream.KeyBy(rows, desk), (*audit).count)).Parallel(2)
	}
	stream.To(rows.Rebalance(), "rows", postgres.Sink[Row](postgres.Config{
		Open:  func() (*sql.DB, error) { return sql.Open("pgx", s.dsn) },
		Table: "results", Hold: s.hold,
	})).Parallel(2).Tick(100 * time.Millisecond)
	return t
}

// accounts books each order a second after its time, and tells the balance. Balances last as long as the job.
type accounts struct {
	settings
	all *stream.State[int64, account]
	due *stream.Timers[int64]
}

type account struct {
	Balance int64
	Open    []Event // by time
}

func (a *accounts) Open(c *stream.Context) (err error) {
	if a.all, err = stream.OpenState[int64, account](c, "all"); err == nil {
		a.due, err = stream.OpenTimers(c, "due", a.book)
	}
	return err
}

func (a *accounts) take(_ *stream.Context, e Event, _ func(Row)) error {
	its := a.all.At(e.Customer)
	its.Open = append(its.Open, e)
	slices.SortFunc(its.Open, func(a, b Event) int { return cmp.Compare(a.Milli, b.Milli) })
	a.due.Set(e.Customer, its.Open[0].time().Add(time.Second))
	return a.suffer(e)
}

// suffer does to an order what the file of -trouble says.
func (s *settings) suffer(e Event) error {
	var version, first int64
	var what string
	text, _ := os.ReadFile(s.trouble) // mostly there is none
	switch _, _ = fmt.Sscan(string(text), &version, &first, &what); {
	case version != s.version || e.ID < first:
	case what == "fails":
		return errors.New("a bad order")
	case what == "exits":
		os.Exit(1)
	case what == "slow":
		time.Sleep(12 * time.Millisecond)
	}
	return nil
}

func (a *accounts) book(_ *stream.Context, customer int64, _ time.Time, out func(Row)) error {
	its := a.all.At(customer)
	e := its.Open[0]
	its.Balance, its.Open = its.Balance+e.Cents, its.Open[1:]
	if len(its.Open) > 0 {
		a.due.Set(customer, its.Open[0].time().Add(time.Second))
	}
	out(Row{Kind: "balance", Key: customer, Milli: e.Milli, Value: its.Balance, Version: a.version})
	return nil
}

// audit numbers the rows of each desk.
type audit struct{ counts *stream.State[int64, int64] }

func desk(r Row) int64 { return r.Key % 16 }

func (a *audit) Open(c *stream.Context) (err error) {
	a.counts, err = stream.OpenState[int64, int64](c, "counts")
	return err
}

func (a *audit) count(_ *stream.Context, r Row, out func(Row)) error {
	n := a.counts.At(desk(r))
	*n++
	r.Audited = *n
	out(r)
	return nil
}
