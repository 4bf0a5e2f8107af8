package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// streams reads a JetStream stream and a journal, and publishes to a stream exactly once.
var streams = Scenario{
	Shape: "streams", Outside: NATS, Got: gotMessages, Want: wantStamped("message"),
	Prepare: func(e *Env) error { return errors.Join(prepareStreams(e), prepareJournal(e)) },
	Build: func(e *Env) topology.Topology {
		t := stream.New("streams")
		read := func(name string, from stream.Source[jetstream.Message]) stream.Stream[event] {
			return stream.Map(stream.From(t, name, from), name+"-read", func(m jetstream.Message) event {
				e.Read(name, number(m.Data))
				return eventOf(number(m.Data))
			})
		}
		a := read("stream", jetstream.Messages(e.NATS, "IN").Subjects("in.>").Ends())
		b := read("journal", jetstream.Messages(e.NATS, "pushed").Lines().Ends())
		e.publish(e.stamp("message", a, b), false)
		return t
	},
}

// relay is for a strategy that stores only the positions of sources.
var relay = Scenario{
	Shape: "relay", Outside: NATS, Got: gotMessages, Prepare: func(e *Env) error { return e.makeStream("OUT", "out") },
	Build: func(e *Env) topology.Topology {
		t := stream.New("relay")
		e.publish(stream.FlatMap(e.events(t, "events", stream.Generate(e.Size, eventOf)), "some", func(v event, out func(string)) {
			if v.N%10 == 0 {
				out(line(v.N))
			}
		}), true)
		return t
	},
	Want: func(size int64) (want []string) {
		for n := int64(0); n < size; n += 10 {
			want = append(want, line(n))
		}
		return want
	},
}

// century is the age of messages and of their ids, so that a fixture does not expire.
const century = 100 * 365 * 24 * time.Hour

func (e *Env) publish(lines stream.Stream[string], atLeastOnce bool) {
	c := jetstream.SinkConfig{Conn: e.NATS, Stream: "OUT", Subject: "out", AtLeastOnce: atLeastOnce, Timeout: time.Minute}
	stream.To(lines, "out", jetstream.Sink(c, func(text string) jetstream.Message { return jetstream.Message{Data: []byte(text)} }))
}

func (e *Env) makeStream(name, subject string) error {
	js, err := natsjs.New(e.NATS)
	if err != nil {
		return err
	}
	_, err = js.CreateStream(context.Background(), natsjs.StreamConfig{Name: name, Subjects: []string{subject}, Duplicates: century})
	return err
}

func prepareStreams(e *Env) error {
	err := errors.Join(e.makeStream("IN", "in.>"), e.makeStream("OUT", "out"))
	for n := int64(0); n < e.Size && err == nil; n++ {
		_, err = e.NATS.Request("in.numbers", []byte(line(n)), time.Minute)
	}
	return err
}

// PerPush is how many lines each request to the journal has. A position lies within one.
const PerPush = 250

func prepareJournal(e *Env) (err error) {
	for from := int64(0); from < e.Size && err == nil; from += PerPush {
		_, err = e.Push(from)
	}
	return err
}

// Push opens the journal and posts the numbers that begin at from, with an idempotency key. It
// reports whether the journal had them already.
func (e *Env) Push(from int64) (duplicate bool, err error) {
	j, err := journal.Open(context.Background(), e.NATS, journal.Options{
		Stream: "pushed", MaxBytes: 1 << 20, MaxAge: century, Window: century, Timeout: time.Minute,
	})
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, j.Close()) }()
	var body bytes.Buffer
	for n := range int64(PerPush) {
		fmt.Fprintln(&body, from+n)
	}
	request, response := httptest.NewRequest(http.MethodPost, "/numbers", &body), httptest.NewRecorder()
	request.Header.Set("Idempotency-Key", line(from))
	if j.Handler().ServeHTTP(response, request); response.Code != http.StatusOK {
		return false, fmt.Errorf("the journal answers %d: %s", response.Code, response.Body)
	}
	var answer struct{ Duplicate bool }
	err = json.Unmarshal(response.Body.Bytes(), &answer)
	return answer.Duplicate, err
}

func gotMessages(e *Env) (lines []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	js, err := natsjs.New(e.NATS)
	if err != nil {
		return nil, err
	}
	s, err := js.Stream(ctx, "OUT")
	if err != nil {
		return nil, err
	}
	for seq := range s.CachedInfo().State.LastSeq {
		m, err := s.GetMsg(ctx, seq+1)
		if err != nil {
			return nil, err
		}
		lines = append(lines, string(m.Data))
	}
	return lines, nil
}
