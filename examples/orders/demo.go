package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/topology"
)

// A demo is a Kafka within this process, with five minutes of orders. A program for a real cluster
// needs nothing of this file.
type demo struct{ cluster *kfake.Cluster }

const demoOrders = 30_000

func order(i int) Order {
	at := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC).Add(time.Duration(i) * 10 * time.Millisecond)
	return Order{Shop: []string{"north", "south", "west"}[i%3], Time: at, Cents: 100 + int64(i)*7919%9_973}
}

// start returns the program for the demo. Its source ends with the orders.
func (d *demo) start() (_ topology.Topology, err error) {
	d.cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"), kfake.SeedTopics(1, "revenue"))
	if err != nil {
		return nil, err
	}
	config := kafka.Config{Brokers: d.cluster.ListenAddrs()}
	client, err := kgo.NewClient(kgo.SeedBrokers(config.Brokers...))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	records := make([]*kgo.Record, demoOrders)
	for i := range records {
		value, _ := json.Marshal(order(i)) // an Order always has a JSON form
		records[i] = &kgo.Record{Topic: "orders", Key: []byte(order(i).Shop), Value: value}
	}
	err = client.ProduceSync(context.Background(), records...).FirstErr()
	return program(config, kafka.Source(config, format.JSON[Order](), "orders").Bounded()), err
}

// show prints the topic "revenue", and ends the demo.
func (d *demo) show(*askback.Report) error {
	if d.cluster == nil {
		return nil
	}
	defer d.cluster.Close()
	return d.print(os.Stdout)
}

// print reads as a consumer of committed records does, up to a last record of its own.
func (d *demo) print(out io.Writer) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(d.cluster.ListenAddrs()...), kgo.ConsumeTopics("revenue"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	last, err := client.ProduceSync(context.Background(), &kgo.Record{Topic: "revenue"}).First()
	for err == nil {
		fetches := client.PollFetches(context.Background())
		for r := range fetches.RecordsAll() {
			if r.Offset == last.Offset {
				return nil
			}
			fmt.Fprintf(out, "%s\n", r.Value)
		}
		err = fetches.Err()
	}
	return err
}
