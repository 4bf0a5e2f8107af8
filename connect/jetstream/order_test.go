package jetstream

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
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
		unordered bool
		keeps     int64
		want      []string
	}{{false, 0, []string{"a1", "b1", "a2"}}, {true, 1, []string{"b1", "a2"}}, {true, 0, []string{"b1", "a2", "a1"}}} {
		config := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.MaxMsgsPerSubject = c.keeps })
		config.Unordered = c.unordered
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

// Many messages of a subject are in flight, unless the stream is replicated.
func TestOrderWithoutAnAnswer(t *testing.T) {
	nc, js := embedded(t)
	for links, inFlight := range map[bool]int{true: 3, false: 1} {
		config := newStream(t, nc, js, nil)
		s := begin(t, config, 1)
		s.js, s.chain.allowed = &missesFirst{JetStream: s.js, mute: true}, links
		s.run.resendAfter = 20 * time.Millisecond
		for i, value := range []string{"a1", "a2", "a3"} {
			publish(t, s, i+1, value)
		}
		if len(s.pending) > inFlight || links && len(s.pending) < inFlight {
			t.Errorf("links: %t; %d messages are in flight", links, len(s.pending))
		}
		check(t, s.Finish(t.Context(), nil))
		has(t, js, config, "a1", "a2", "a3")
	}
}

// A link to a message that the stream drops for its ID would hold.
func TestOrderWithARepeatedID(t *testing.T) {
	nc, js := embedded(t)
	config := newStream(t, nc, js, nil)
	s := begin(t, config, 1)
	s.js, s.run.resendAfter = &missesFirst{JetStream: s.js}, 20*time.Millisecond
	s.message = func(t tuple.Tuple) Message { return Message{Data: t.Bytes(0), ID: t.String(0)} }
	for i, value := range []string{"x", "y", "a1", "y", "a2"} {
		publish(t, s, i+1, value)
	}
	check(t, s.Finish(t.Context(), nil))
	has(t, js, config, "x", "y", "a1", "a2")
}

// A link never makes a message too large.
func TestOrderAtTheSizeLimit(t *testing.T) {
	nc, js := embedded(t)
	config := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.MaxMsgSize = 1000 })
	s := begin(t, config, 1)
	s.js, s.run.resendAfter = &missesFirst{JetStream: s.js}, 20*time.Millisecond
	publish(t, s, 1, "a1")
	large := strings.Repeat("x", 990-s.pending[0].size)
	publish(t, s, 2, large)
	check(t, s.Finish(t.Context(), nil))
	has(t, js, config, "a1", large)
}

// The tasks break each other's chains. All values arrive in order although no snapshot is taken.
func TestOrderOnASharedStream(t *testing.T) {
	const values, subjects = 3000, 6
	nc, js := embedded(t)
	in, out := newStream(t, nc, js, nil), newStream(t, nc, js, nil)
	for n := range values {
		must.Get(js.PublishAsync(in.Subject, fmt.Append(nil, n)))
	}
	top := stream.New("shared")
	numbers := stream.From(top, "in", Read(Messages(nc, in.Stream), format.JSON[int]())).Parallel(1)
	stream.To(numbers, "out", Sink(out, func(n int) Message {
		return Message{Subject: fmt.Sprint(out.Subject, ".", n%subjects), Data: fmt.Append(nil, n)}
	})).Parallel(3)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { _, _ = askback.Run(ctx, top, askback.WithSnapshotEvery(time.Hour)) })
	target := must.Get(js.Stream(t.Context(), out.Stream))
	if !suite.Eventually(10*time.Millisecond, func() bool { return must.Get(target.Info(ctx)).State.Msgs >= values }) {
		t.Fatalf("the stream has %d messages", target.CachedInfo().State.Msgs)
	}
	var next [subjects]int
	for _, text := range messages(t, js, out) {
		n := must.Get(strconv.Atoi(text))
		if n/subjects != next[n%subjects] {
			t.Fatalf("value %d is number %d of its subject", n, next[n%subjects])
		}
		next[n%subjects]++
	}
}

// holding sends its messages only when it is told to.
type holding struct {
	jetstream.JetStream
	sends []func()
}

func (h *holding) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	f := future{acks: make(chan *jetstream.PubAck, 1), errs: make(chan error, 1)}
	h.sends = append(h.sends, func() {
		sent := must.Get(h.JetStream.PublishMsgAsync(m, opts...))
		select {
		case ack := <-sent.Ok():
			f.acks <- ack
		case err := <-sent.Err():
			f.errs <- err
		}
	})
	return f, nil
}

func TestIdleTaskMendsABrokenChain(t *testing.T) {
	nc, js := embedded(t)
	config := newStream(t, nc, js, nil)
	s := begin(t, config, 1)
	h := &holding{JetStream: s.js}
	s.js = h
	for i, value := range []string{"a1", "a2", "a3"} {
		publish(t, s, i+1, value)
	}
	s.js = h.JetStream
	for _, send := range h.sends {
		send()
		must.Get(js.Publish(t.Context(), config.Subject, []byte("other")))
	}
	check(t, s.settleLinks(t.Context()))
	has(t, js, config, "a1", "other", "other", "other", "a2", "a3")
}
