package tables_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// BenchmarkRound changes one row at a time, and waits for the change of a view with a join and a sum.
// The views beside it filter that row out, or join other tables of the same log.
func BenchmarkRound(b *testing.B) {
	b.Run("alone", func(b *testing.B) { timeRounds(b, 0, false) })
	b.Run("39 filter it out", func(b *testing.B) { timeRounds(b, 39, false) })
	b.Run("39 read another table", func(b *testing.B) { timeRounds(b, 39, true) })
}

func timeRounds(b *testing.B, others int, apart bool) {
	const branches, accounts = 100, 1000
	top, in := stream.New("bench"), &handFed{edits: make(chan edit, branches+2*accounts+1), sums: make(chan int64, 1)}
	source := connect.NewSource(func(bolt.Task) (connect.Input[edit, connect.Offset], error) { return only{in}, nil })
	log := table.Transactions(stream.From(top, "in", source), "log", func(e edit) bool { return e.Ends })
	var tables [3]table.Table[row]
	for index, name := range []string{"accounts", "branches", "loans"} {
		tables[index] = table.From(log, name, func(e edit, to *table.Editor[int64, row]) error {
			if e.Table == index {
				to.Put(e.Row.A, e.Row)
			}
			return nil
		})
	}
	stream.To(regionSums(tables[0], tables[1], "view"), "out", in)
	for i := range others {
		name, rows := fmt.Sprint("other", i), tables[2]
		if !apart {
			rows = table.Filter(tables[0], name+"-filter", func(r row) bool { return r.A > int64(i) })
		}
		stream.To(regionSums(rows, tables[1], name), name+"-out", &handFed{})
	}
	for i := range int64(branches) {
		in.edits <- edit{Table: 1, Row: row{A: i}}
	}
	for i := range int64(2 * accounts) {
		in.edits <- edit{Table: int(i % 2 * 2), Row: row{A: i / 2}}
	}
	ctx, stop := context.WithCancel(b.Context())
	go func() {
		defer stop()
		round := func(n int) {
			in.edits <- edit{Row: row{B: int64(n)}, Ends: true}
			<-in.sums
		}
		for n := range 100 {
			round(-n)
		}
		b.ResetTimer()
		used := rig.CPU()
		for n := range b.N {
			round(n + 1)
		}
		b.StopTimer()
		b.ReportMetric(float64(rig.CPU()-used)/float64(b.N), "cpu-ns/op")
	}()
	_, err := askback.Run(ctx, top, askback.WithDir(b.TempDir()))
	if ctx.Err() == nil {
		b.Fatal(err)
	}
}

type regionSum = table.Change[stream.Entry[int64, int64]]

func regionSums(accounts, branches table.Table[row], name string) stream.Stream[regionSum] {
	type pair = table.Pair[row, row]
	placed := table.Join(accounts, branches, func(r row) int64 { return r.A % 100 }, row.key).Inner(name + "-placed")
	region, cents := func(p pair) int64 { return p.Right.B }, func(p pair) int64 { return p.Left.B }
	return table.Changes(table.Group(placed, name+"-sums", region, table.Sum(cents)), name)
}

// A handFed is a source that reads a channel, and a sink that writes the last change of each round to another.
type handFed struct {
	edits chan edit
	sums  chan int64 // nil: it writes nothing
	at    connect.Offset
	next  *edit // has been waited for
}

// only is the input whose one partition a handFed reads.
type only struct{ reader *handFed }

func (only) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Partitions: []connect.Partition[connect.Offset]{{Name: "edits"}}}, nil
}

func (o only) Open(context.Context, string, connect.Offset) (connect.Reader[edit, connect.Offset], error) {
	return o.reader, nil
}

func (h *handFed) Read(_ context.Context, into *connect.Batch[edit, connect.Offset]) error {
	if h.next != nil {
		h.at++
		into.Add(*h.next, h.at)
		h.next = nil
	}
	return nil
}

func (h *handFed) Wait(ctx context.Context) error {
	select {
	case e := <-h.edits:
		h.next = &e
	case <-ctx.Done():
	}
	return nil
}

func (*handFed) Close() error { return nil }

func (h *handFed) New() stream.Writer[regionSum] { return h }

func (h *handFed) Write(_ context.Context, c regionSum) error {
	if c.Last && h.sums != nil {
		h.sums <- c.Row.Value
	}
	return nil
}
