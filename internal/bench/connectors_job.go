package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// orders builds the job of a kind. That of the kind loop is empty: it runs without Askback.
func (j job) orders() (topology.Topology, error) {
	t := stream.New(filepath.Base(j.Output))
	orders, config := format.JSON[retail.Order](), kafka.Config{Brokers: []string{j.Server}}
	toFiles := func(in stream.Stream[retail.Order], options ...files.Option) {
		stream.To(sum(in), "out", files.Write(format.JSON[retail.Revenue](), filepath.Join(j.Output, "revenue"), options...))
	}
	switch j.Kind {
	case "read", "logged":
		toFiles(stream.From(t, "orders", files.Read(orders, j.Input)).LogAhead(j.Kind == "logged"), files.Single())
	case "follow":
		toFiles(stream.From(t, "orders", files.Follow(orders, j.Input)).Parallel(j.Parallel))
	case "lines":
		lines := stream.From(t, "lines", files.Follow(format.Text(), j.Input)).Parallel(j.Parallel)
		stream.To(lines, "out", files.Write(format.Text(), filepath.Join(j.Output, "lines")))
	case trickleJob, trickleDiskJob:
		j.trickle(t)
	case "jetstream":
		nc, err := nats.Connect(j.Server) // it ends with the process
		if err != nil {
			return nil, err
		}
		messages := stream.From(t, "orders", jetstream.Messages(nc, j.Input)).Parallel(j.Parallel)
		toFiles(stream.TryMap(messages, "decode", func(_ context.Context, m jetstream.Message) (o retail.Order, err error) {
			err = json.Unmarshal(m.Data, &o)
			return o, err
		}))
	case "kafka":
		in := stream.From(t, "orders", kafka.Source(config, orders, j.Input)).Parallel(j.Parallel)
		sink := kafka.Sink(config, format.JSON[retail.Revenue](), j.Output)
		stream.To(sum(in), "out", sink.Key(func(r retail.Revenue) string { return r.Shop }))
	case "relay":
		in := stream.From(t, "orders", kafka.Source(config, orders, j.Input)).Parallel(j.Parallel)
		stream.To(in, "out", kafka.Sink(config, orders, j.Output).Key(func(o retail.Order) string { return o.Shop }))
	}
	return t, nil
}

// A sale is what travels from task to task, as in Flink's job.
type sale struct {
	Shop        string
	Time, Cents int64
}

// sum is the job: the revenue of each shop and minute.
func sum(orders stream.Stream[retail.Order]) stream.Stream[retail.Revenue] {
	sales := stream.Map(orders, "sale", func(o retail.Order) sale { return sale{o.Shop, o.Time, o.Cents} })
	timed := stream.AssignTime(sales, "time", func(s sale) time.Time { return time.UnixMilli(s.Time) }, retail.Lateness)
	minutes := stream.Window(stream.KeyBy(timed, func(s sale) string { return s.Shop }), stream.Tumbling(time.Minute))
	sums := stream.AggregateWindow(minutes.DropLate(), "sum", stream.Sum(func(s sale) int64 { return s.Cents }))
	return stream.Map(sums, "revenue", func(r stream.Result[string, int64]) retail.Revenue {
		return retail.Revenue{Shop: r.Key, Minute: r.Start.UnixMilli(), Cents: r.Value}
	})
}

// loop is the job as a plain program on one core.
func (j job) loop() error {
	runtime.GOMAXPROCS(1)
	in, err := os.Open(filepath.Join(j.Input, "orders-0.jsonl"))
	if err != nil {
		return err
	}
	defer in.Close()
	sums, lines := map[retail.Revenue]int64{}, bufio.NewScanner(bufio.NewReaderSize(in, 1<<16))
	for lines.Scan() {
		var o retail.Order
		if err := json.Unmarshal(lines.Bytes(), &o); err != nil {
			return err
		}
		sums[retail.Revenue{Shop: o.Shop, Minute: o.Time - o.Time%retail.PerMinute}] += o.Cents
	}
	var text []byte
	for r, cents := range sums {
		r.Cents = cents
		line, _ := json.Marshal(r) // it cannot fail for this type
		text = append(append(text, line...), '\n')
	}
	return errors.Join(lines.Err(), os.WriteFile(filepath.Join(j.Output, "revenue"), text, 0o644))
}
