package jetstream

import (
	"crypto/rand"
	"fmt"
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
	mute   bool // it loses the next answer to another message too
}

func (s *missesFirst) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	if string(m.Data) == "a1" && s.missed < 2 {
		s.missed++
		return future{}, nil
	}
	answer, err := answered{s.JetStream}.PublishMsgAsync(m, opts...)
	if s.mute {
		s.mute, answer = false, future{}
	}
	return answer, err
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

func TestRollupRemovesNoLaterMessage(t *testing.T) {
	nc, js := embedded(t)
	for scope, later := range map[string]string{"sub": "a2", "all": "b1"} {
		config := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.AllowRollup = true })
		s := begin(t, config, 1)
		s.js, s.run.resendAfter = &missesFirst{JetStream: s.js}, 20*time.Millisecond
		s.message = func(t tuple.Tuple) Message {
			m := Message{Data: t.Field("a").Bytes()}
			if m.Subject = config.Subject + "." + string(m.Data[:1]); string(m.Data) == "a1" {
				m.Header = nats.Header{jetstream.MsgRollup: {scope}}
			}
			return m
		}
		publish(t, s, 1, "a1")
		publish(t, s, 2, later)
		check(t, s.Finish(t.Context(), nil))
		has(t, js, config, "a1", later)
	}
}

func TestWarnsOfOvertakingWithoutAnAnswer(t *testing.T) {
	nc, js := embedded(t)
	config := newStream(t, nc, js, nil)
	s := begin(t, config, 1)
	s.js, s.run.resendAfter = &missesFirst{JetStream: s.js, mute: true}, 20*time.Millisecond
	publish(t, s, 1, "a1")
	publish(t, s, 2, "a2")
	check(t, s.Finish(t.Context(), nil))
	if has(t, js, config, "a2", "a1"); !s.warned {
		t.Error("no warning")
	}
}

// The next incarnation finds a gap by the duplicate window, or by reading back.
func TestWarnsOfOvertakingAfterAKill(t *testing.T) {
	for _, pause := range []time.Duration{0, beyond} {
		for _, gap := range []bool{false, true} {
			onStage(t, fmt.Sprint(pause, gap), nil, func(g *stage) {
				first := g.task(0, 1).write(1, 1)
				if !gap {
					first.write(2, 2)
				}
				first.write(3, 3)
				time.Sleep(pause)
				if warned := g.task(0, 2).write(1, 4).warned; warned != gap {
					g.Errorf("warned: %t", warned)
				}
			})
		}
	}
}
