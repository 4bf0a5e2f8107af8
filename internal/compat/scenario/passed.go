//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/format"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func init() { All = append(All, under(passed, strategy.Backtrack)...) }

// passed reads a stream with delete markers, schedules and ids, and passes messages on. Format 8 emitted the first
// two as values, and published the ids. A later operator drops what is no number, so the result is the same under any
// rules, while the tuples on the way to it are not.
var passed = Scenario{
	Shape: "passed", Outside: NATS, Prepare: preparePassed, Build: buildPassed, Got: gotMessages,
	Want: func(size int64) []string { return append(relay.Want(size), relay.Want(size)...) },
}

func buildPassed(e *Env) topology.Topology {
	t := stream.New("passed")
	outgoing := func(source string, m jetstream.Message) jetstream.Message {
		if n, err := strconv.ParseInt(string(m.Data), 10, 64); err == nil {
			e.Read(source, n)
		}
		m.Subject = "out"
		return m
	}
	texts := stream.From(t, "texts", jetstream.Read(jetstream.Messages(e.NATS, "IN").Ends(), format.Text()))
	made := stream.Map(texts, "made", func(text string) jetstream.Message {
		return outgoing("texts", jetstream.Message{Data: []byte(text)})
	})
	lines := stream.From(t, "lines", jetstream.Messages(e.NATS, "IN").Lines().Ends())
	moved := stream.Map(lines, "moved", func(m jetstream.Message) jetstream.Message { return outgoing("lines", m) })
	some := stream.Filter(stream.Merge(made, moved), "some", func(m jetstream.Message) bool {
		n, err := strconv.ParseInt(string(m.Data), 10, 64)
		return err == nil && n%10 == 0
	}).Isolate()
	config := jetstream.SinkConfig{Conn: e.NATS, Stream: "OUT", Timeout: time.Minute}
	stream.To(some, "out", jetstream.Sink(config, func(m jetstream.Message) jetstream.Message { return m }))
	return t
}

func preparePassed(e *Env) error {
	js, err := natsjs.New(e.NATS)
	if err != nil {
		return err
	}
	in := natsjs.StreamConfig{Name: "IN", Subjects: []string{"in.>"}, AllowMsgSchedules: true}
	_, err = js.CreateStream(context.Background(), in)
	err = errors.Join(err, e.makeStream("OUT", "out"))
	publish := func(subject, data string, h nats.Header) {
		if err == nil {
			_, err = js.PublishMsg(context.Background(), &nats.Msg{Subject: subject, Data: []byte(data), Header: h})
		}
	}
	for n := range e.Size {
		publish("in.numbers", line(n), nats.Header{nats.MsgIdHdr: {"number-" + line(n)}})
		switch n % 16 {
		case 3:
			publish("in.numbers", "", nats.Header{"KV-Operation": {"DEL"}})
		case 11:
			publish("in.later."+line(n), "later", nats.Header{
				"Nats-Schedule": {"@at 2199-01-01T00:00:00Z"}, "Nats-Schedule-Target": {"in.due"},
			})
		}
	}
	return err
}
