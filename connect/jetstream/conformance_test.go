package jetstream_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestSourceConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for name, live := range map[string]bool{"endless": true, "bounded": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connecttest.Source[jetstream.Message]{
				New: func(t *testing.T) connecttest.Outside { return killableStream(t, true) },
				Open: func(t *testing.T, url string) stream.Source[jetstream.Message] {
					if live {
						return jetstream.Messages(persistent(t, url), "s")
					}
					return jetstream.Messages(persistent(t, url), "s").Ends()
				},
				Text: func(m jetstream.Message) string { return string(m.Data) },
				Live: live,
			}.Test(t)
		})
	}
}

func TestSinkConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	connecttest.Sink[string]{
		New: func(t *testing.T) connecttest.Outside { return killableStream(t, false) },
		Open: func(t *testing.T, url string) stream.Sink[string] {
			c := jetstream.SinkConfig{Conn: persistent(t, url), Stream: "s", Subject: "s.out", Timeout: 500 * time.Millisecond}
			return jetstream.Sink(c, func(text string) jetstream.Message {
				if text == "" {
					return jetstream.Message{Subject: "no subject"}
				}
				return jetstream.Message{Data: []byte(text)}
			})
		},
		Value:   func(record string) string { return record },
		Bad:     func() string { return "" },
		Ordered: true,
		Skip:    nightly.Pick(map[string]string{"down_too_old": "at night only"}, nil),
	}.Test(t)
}

// persistent returns a connection that keeps trying, also if the server refuses it.
func persistent(t *testing.T, url string) *nats.Conn {
	nc := must.Get(nats.Connect(url, nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.RetryOnFailedConnect(true),
		nats.Timeout(time.Minute), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	t.Cleanup(nc.Close)
	return nc
}

// killableStream makes a stream "s" on a server in a process of its own.
func killableStream(t *testing.T, input bool) connecttest.Outside {
	srv := natstest.Start(t)
	var js natsjs.JetStream
	dial := func() { _, js = connect(t, srv.URL()) }
	create := func() {
		must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}}))
	}
	dial()
	create()
	s := must.Get(js.Stream(t.Context(), "s"))
	remove := func() { must.Do(t, js.DeleteStream(t.Context(), "s")) }
	var read []string
	o := connecttest.Outside{
		Address: srv.URL(),
		Append: func(partition int, records []string) {
			var acks []natsjs.PubAckFuture
			for _, r := range records {
				acks = append(acks, must.Get(js.PublishAsync(fmt.Sprint("s.", partition), []byte(r))))
			}
			for _, ack := range acks {
				select {
				case <-ack.Ok():
				case err := <-ack.Err():
					t.Fatal(err)
				}
			}
		},
		Read: func() []string {
			s := must.Get(js.Stream(t.Context(), "s"))
			last := s.CachedInfo().State.LastSeq
			if last <= uint64(len(read)) {
				read = read[:last]
				return read
			}
			c := must.Get(s.CreateConsumer(t.Context(), natsjs.ConsumerConfig{
				AckPolicy: natsjs.AckNonePolicy, DeliverPolicy: natsjs.DeliverByStartSequencePolicy, OptStartSeq: uint64(len(read) + 1),
				MemoryStorage: true, InactiveThreshold: time.Minute,
			}))
			for uint64(len(read)) < last {
				for m := range must.Get(c.Fetch(int(last) - len(read))).Messages() {
					read = append(read, string(m.Data()))
				}
			}
			return read
		},
		Down: srv.Kill,
		Up:   func() { js.Conn().Close(); srv.Again(); dial() },
		BadLogin: func() (address, secret string) {
			guarded := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, Username: "reader", Password: "right"})
			natstest.Ready(t, guarded)
			return strings.Replace(guarded.ClientURL(), "//", "//reader:not-the-password@", 1), "not-the-password"
		},
		Damage: map[string]func(){"removed": remove},
	}
	if input { // the sink takes these for the work of the stream's limits, and goes on
		o.Damage["made anew"] = func() { remove(); create() }
		o.Damage["purged"] = func() { must.Do(t, s.Purge(t.Context())) }
		o.Damage["replaced"] = func() {
			n := must.Get(s.Info(t.Context())).State.Msgs
			remove()
			create()
			publish(t, js, "s.0", 1, int(n))
		}
	}
	return o
}
