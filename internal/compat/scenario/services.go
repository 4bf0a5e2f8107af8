//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"slices"
	"time"

	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	query "github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

// services has the sources and sinks of Kafka and S3, and the sink of HTTP. The topic "latest" mirrors a table,
// and is read as one, which the topic "copy" mirrors.
var services = Scenario{
	Shape: "services", Outside: Services, Endless: true, Build: buildServices, Want: wantServices,
	Got:     func(e *Env) ([]string, error) { return e.Delivered(), nil },
	Dropped: 2 * Size / pauseEvery,
}

func init() { All = append(All, under(services, strategy.Backtrack)...) }

// ServiceInput returns the records of the topic "in", and the lines of the object "in/records".
func ServiceInput() []string { return jsonInput.records(Size) }

func buildServices(e *Env) topology.Topology {
	t := stream.New("services")
	broker, store := kafka.Config{Brokers: []string{e.Kafka}}, s3.Config{Endpoint: e.S3}
	topic := stream.From(t, "topic", kafka.Source(broker, format.JSON[record](), "in"))
	object := stream.From(t, "object", s3.Read(store, format.JSON[record](), "s3://bucket/in")).Drop()
	folder := stream.From(t, "folder", s3.Watch(store, format.JSON[record](), "s3://bucket/in")).Drop()
	events := eventsFrom(e, topic, "topic", record.number)
	lines := e.stamp("sent", events, eventsFrom(e, object, "object", record.number))

	type message struct{ Text string }
	messages := stream.Map(stream.Merge(lines, deadLines(topic, "topic")), "message", func(text string) message {
		return message{text}
	})
	stream.To(messages, "out", kafka.Sink(broker, avro.Plain[message](""), "out").Interval(10*time.Millisecond))
	objects := stream.Merge(lines, tenths(eventsFrom(e, folder, "folder", record.number), "folder"))
	stream.To(objects, "objects", s3.Write(store, format.Text(), "s3://bucket/out", s3.RollEvery(700*time.Millisecond)))
	stream.To(lines, "posts", httpsink.Sink(httpsink.Config{URL: e.HTTP}, format.Text()))

	text := format.Func(nil, func(dst []byte, r kafka.Row[string, record]) ([]byte, error) {
		return append(dst, line("latest", r.Key, r.Value.N)...), nil
	})
	records := stream.Map(events, "record", func(v event) record { return record{v.N, line(placeOf(v) % 40)} })
	key := func(r record) string { return r.Text }
	latest := kafka.Sink(broker, format.JSON[record](), "latest").Key(key)
	query.To(query.Latest(records, "slots", key, nil), "latest", kafka.Mirror(latest))
	copied := kafka.Sink(broker, text, "copy").Key(kafka.KeyOf[string, record])
	query.To(kafka.Table(t, "mirrored", broker, format.JSON[record](), "latest"), "copy", kafka.Mirror(copied))
	return t
}

func wantServices(size int64) []string {
	want := slices.Concat(
		slices.Repeat(wantStamped("sent")(size), 3), jsonInput.wantDead("topic", size), wantTenths("folder", size))
	for slot, all := range group(eventsOf(size), func(v event) int64 { return placeOf(v) % 40 }) {
		want = append(want, line("latest", slot, all[len(all)-1].N))
	}
	return want
}
