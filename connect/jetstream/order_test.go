package jetstream

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/tuple"
)

// missesFirst loses the first two tries of the message "a1", as a stream may while it elects a leader.
type missesFirst struct {
	jetstream.JetStream
	missed int
}

func (s *missesFirst) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	if string(m.Data) == "a1" && s.missed < 2 {
		s.missed++
		return future{}, nil
	}
	return answered{s.JetStream}.PublishMsgAsync(m, opts...)
}

func TestSubjectKeepsItsOrder(t *testing.T) {
	nc, js := embedded(t)
	for _, c := range []struct {
		ordered bool
		keeps   int64
		want    []string
	}{{true, 0, []string{"b1", "a1", "a2"}}, {false, 1, []string{"b1", "a2"}}, {false, 0, []string{"b1", "a2", "a1"}}} {
		config := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.MaxMsgsPerSubject = c.keeps })
		config.Ordered = c.ordered
		s := begin(t, config, 1)
		s.js, s.run.resendAfter = &missesFirst{JetStream: s.js}, 20*time.Millisecond
		s.message = func(t tuple.Tuple) Message {
			data := t.Field("a").Bytes()
			return Message{Subject: config.Subject + "." + string(data[:1]), Data: data}
		}
		for i, value := range []string{"a1", "b1", "a2"} {
			publish(t, s, i+1, value)
		}
		check(t, s.Finish(t.Context(), nil))
		has(t, js, config, c.want...)
		if overtaken := slices.Index(c.want, "a2") < slices.Index(c.want, "a1"); s.warned != overtaken {
			t.Errorf("%+v: warned: %t", c, s.warned)
		}
	}
}

func TestSubjectIsTheKey(t *testing.T) {
	key := Sink(SinkConfig{Subject: "all"}, func(subject string) Message {
		if subject == "random" {
			subject = rand.Text()
		}
		return Message{Subject: subject, ID: rand.Text()}
	}).(*typedSink[string]).NewKey()
	for subject, want := range map[string]string{"a": "a", "": "all", "random": ""} {
		if got := string(key(nil, subject)); got != want {
			t.Errorf("the key of %q is %q, want %q", subject, got, want)
		}
	}
}
