//go:build unix

package manual_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// runUntilRecord runs a topology until a topic has a record, and returns that.
func runUntilRecord(test *testing.T, t *stream.Topology, b *kafkatest.Broker, topic string) string {
	drain, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := askback.Run(test.Context(), t, askback.WithDrain(drain, time.Minute))
		ended <- err
	}()
	for len(b.Committed(topic)) == 0 {
		select {
		case err := <-ended:
			test.Fatal("the run has ended:", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	close(drain)
	must.Do(test, <-ended)
	r := b.Committed(topic)[0]
	return string(r.Key) + "=" + string(r.Value)
}

func TestKafkaTablesEnrich(test *testing.T) {
	type Customer struct{ Country string }
	type Order struct{ Customer string }
	b, t := kafkatest.Fake(test, kafkatest.Options{}), stream.New("priced")
	b.Create("customers", 1, "cleanup.policy=compact")
	b.Produce(&kgo.Record{Topic: "customers", Key: []byte("ann"), Value: []byte(`{"Country":"FR"}`)})
	config, out := kafka.Config{Brokers: []string{b.Addr}}, b.Topic(1)
	orders := stream.From(t, "orders", stream.Slice(Order{"ann"}))

	customers := kafka.Table(t, "customers", config, format.JSON[Customer](), "customers")
	priced := table.Enrich(orders, customers, func(o Order) string { return o.Customer }, kafka.KeyOf).Left("priced")

	countries := stream.Map(priced, "countries", func(p table.Pair[Order, kafka.Row[string, Customer]]) string { return p.Right.Value.Country })
	stream.To(countries, "out", kafka.Sink(config, format.Text(), out))
	if got := runUntilRecord(test, t, b, out); got != "=FR" {
		test.Errorf("got %s", got)
	}
}

func TestKafkaTablesDebeziumAndMirror(test *testing.T) {
	type Shop struct{ ID int64 }
	type Total struct{ Cents int64 }
	b, t, schemas := kafkatest.Fake(test, kafkatest.Options{}), stream.New("totals"), srfake.New()
	defer schemas.Close()
	for _, topic := range []string{"shop.public.orders", "shop.public.shops", "totals"} {
		b.Create(topic, 1)
	}
	b.Produce(&kgo.Record{Topic: "shop.public.orders", Key: []byte(`{"id":1}`),
		Value: []byte(`{"schema":{"fields":[{"field":"after"}]},` +
			`"payload":{"op":"c","after":{"id":1,"cents":250,"remark":null,"created":"2026-01-05T12:00:00Z"}}}`)})
	config, registry := kafka.Config{Brokers: []string{b.Addr}}, format.Registry{URL: schemas.URL()}

	type Order struct {
		ID      int64
		Cents   int64
		Note    *string `db:"remark"`
		Created time.Time
	}

	orders := kafka.Debezium(t, "orders", config, debezium.JSON[Order](), "shop.public.orders")
	shops := kafka.Debezium(t, "shops", config, avro.Debezium[Shop](registry), "shop.public.shops")

	pairs := table.Join(orders, shops, func(o Order) int64 { return o.ID }, func(s Shop) int64 { return s.ID }).Left("pairs")
	sums := table.Map(pairs, "sums", func(p table.Pair[Order, Shop]) Total { return Total{p.Left.Cents} })
	region := func(Total) string { return "all" }

	table.To(sums, "out", kafka.Mirror(kafka.Sink(config, format.JSON[Total](), "totals").Key(region)))

	if got := runUntilRecord(test, t, b, "totals"); got != `all={"Cents":250}` {
		test.Errorf("got %s", got)
	}
}
