// Orders reads orders as JSON from the Kafka topic "orders", and writes the revenue of each shop and
// minute to the topic "revenue", exactly once. Without -brokers it starts a fake Kafka, feeds it, and
// prints the results. Try it with faults; the revenue is the same:
//
//	go run ./examples/orders -kill 3
package main

import (
	"flag"
	"strings"
	"time"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// An Order is a record of the topic "orders".
type Order struct {
	Shop  string    `json:"shop"`
	Time  time.Time `json:"time"`
	Cents int64     `json:"cents"`
}

// A Revenue is a record of the topic "revenue": the cents of one shop in one minute.
type Revenue = stream.Result[string, int64]

func program(config kafka.Config, source *kafka.Topics[Order]) *stream.Topology {
	t := stream.New("orders")
	orders := stream.AssignTime(stream.From(t, "orders", source), "time", func(o Order) time.Time { return o.Time }, 5*time.Second)
	minutes := stream.Window(stream.KeyBy(orders, func(o Order) string { return o.Shop }), stream.Tumbling(time.Minute)).DropLate()
	revenue := stream.AggregateWindow(minutes, "sum", stream.Sum(func(o Order) int64 { return o.Cents }))
	sink := kafka.Sink(config, format.JSON[Revenue](), "revenue").Key(func(r Revenue) string { return r.Key })
	stream.To(revenue, "revenue", sink)
	return t
}

func main() {
	var brokers string
	var d demo
	cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&brokers, "brokers", "", "Kafka's `host:port`, or several with commas")
		},
		Build: func([]string) (topology.Topology, error) {
			if brokers == "" {
				return d.start()
			}
			config := kafka.Config{Brokers: strings.Split(brokers, ",")}
			return program(config, kafka.Source(config, format.JSON[Order](), "orders")), nil
		},
		Done: d.show,
	}.Main()
}
