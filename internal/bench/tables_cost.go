package bench

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

const (
	costJob    = "cost"
	costGroups = 100 // of the load with which the others are compared
	costRound  = 100 // changes: 10 in each of 10 groups, so that all loads have as much output
	costTop    = 10
)

var costQueries = []string{"sum", "minmax", "top", "join"}

// A costLoad is a table, its updates, and one of costQueries over it.
type costLoad struct {
	Query                 string
	Rows, Groups, Changes int
}

// edit returns the ith row that is put. The first Rows are the load. Of 10 updates in a group, the last
// makes its row the greatest. The first of the next 10 takes that row and makes it the least.
func (l costLoad) edit(i int) order {
	row, cents := i, int64(mix(uint64(i))%1e6)
	if c := i - l.Rows; c >= 0 {
		visit, k := c/10, c%10
		row = int(mix(uint64(visit/l.Groups*9+k)<<20+uint64(visit%l.Groups))%uint64(l.Rows/l.Groups))*l.Groups + visit%l.Groups
		if k == 0 {
			cents = -int64(i)
		} else if k == 9 {
			cents = 1e6 + int64(i)
		}
	}
	return order{ID: int64(row), Shop: int64(row % l.Groups), Cents: cents}
}

func (e total) digest() int64 { return int64(mix(mix(uint64(e.Region)) + uint64(e.Cents))) }

func extremes(least, greatest int64) int64 { return least<<32 + greatest }

// expected returns the digest of the result after n edits, by a sequential loop.
func (l costLoad) expected(n int) (digest int64) {
	groups := make([][]int64, l.Groups)
	for i := range n {
		if o := l.edit(i); i < l.Rows {
			groups[o.Shop] = append(groups[o.Shop], o.Cents)
		} else {
			groups[o.Shop][int(o.ID)/l.Groups] = o.Cents
		}
	}
	for g, all := range groups {
		slices.Sort(all)
		results := []int64{0}
		for _, cents := range all {
			results[0] += cents
		}
		if l.Query == "minmax" {
			results[0] = extremes(all[0], all[len(all)-1])
		} else if l.Query == "top" {
			results = all[len(all)-costTop:]
		}
		for _, cents := range results {
			digest += total{int64(g), cents}.digest()
		}
	}
	return digest
}

// A costRun is the source and the sink of the job cost.
type costRun struct {
	costLoad
	want        map[int]int64 // the digest after so many edits
	fed, digest atomic.Int64
}

func newCostRun(l costLoad) *costRun {
	return &costRun{costLoad: l, want: map[int]int64{l.Rows: l.expected(l.Rows), l.Rows + l.Changes: l.expected(l.Rows + l.Changes)}}
}

func (r *costRun) topology(parallel int) topology.Topology {
	t := stream.New(costJob)
	edits := stream.From(t, "edits", connect.NewSource(func(bolt.Task) (connect.Input[int, connect.Offset], error) { return r, nil }))
	log := table.Transactions(edits, "log", func(i int) bool { return i+1 >= r.Rows && (i+1)%costRound == 0 })
	orders := table.From(log, "orders", func(i int, to *table.Editor[int64, order]) error {
		o := r.edit(i)
		to.Put(o.ID, o)
		return nil
	}).Parallel(parallel)
	var results table.Table[total]
	switch r.Query {
	case "sum":
		results = table.Map(table.Group(orders, "sums", order.shop, table.Sum(order.cents)), "results", totalOf)
	case "minmax":
		results = table.Map(table.Group(orders, "extremes", order.shop, table.Both(table.Min(order.cents), table.Max(order.cents), extremes)), "results", totalOf)
	case "top":
		results = table.Map(table.Top(orders, "top", costTop, order.shop, order.cents), "results", func(o order) total { return total{o.Shop, o.Cents} })
	case "join":
		results = totals(orders, table.From(log, "shops", func(i int, to *table.Editor[int64, shop]) error {
			if i < r.Groups {
				to.Put(int64(i), shop{int64(i), int64(i)})
			}
			return nil
		}))
	}
	stream.To(table.Changes(results, "changes"), "digest", r)
	return t
}

// feed lets the source emit the edits before the nth, and returns when the result is that after them.
func (r *costRun) feed(n int) error {
	r.fed.Store(int64(n))
	for was, since := r.digest.Load(), time.Now(); was != r.want[n]; time.Sleep(10 * time.Millisecond) {
		if is := r.digest.Load(); is != was {
			was, since = is, time.Now()
		} else if time.Since(since) > patience {
			return fmt.Errorf("the result after %d edits differs from that of a sequential loop, and has not changed for %v", n, patience)
		}
	}
	return nil
}

// New implements stream.Sink.
func (r *costRun) New() stream.Writer[table.Change[total]] { return r }

// Write implements stream.Writer.
func (r *costRun) Write(_ context.Context, c table.Change[total]) error {
	r.digest.Add(c.N * c.Row.digest())
	return nil
}

// List implements connect.Input.
func (*costRun) List(ctx context.Context, known connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return source("").List(ctx, known)
}

// Open implements connect.Input.
func (r *costRun) Open(_ context.Context, _ string, at connect.Offset) (connect.Reader[int, connect.Offset], error) {
	return &numbers{at, &r.fed}, nil
}

// numbers reads the numbers below an end that moves.
type numbers struct {
	at  connect.Offset
	end *atomic.Int64
}

// Read implements connect.Reader.
func (c *numbers) Read(_ context.Context, into *connect.Batch[int, connect.Offset]) error {
	room, _ := into.Room()
	for range min(int64(room), c.end.Load()-c.at.At()) {
		c.at++
		into.Add(int(c.at-1), c.at)
	}
	return nil
}

// Close implements connect.Reader.
func (*numbers) Close() error { return nil }
