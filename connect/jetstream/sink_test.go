package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"go.uber.org/goleak"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

func TestMain(m *testing.M) {
	natstest.Main()
	suite.Parallel(6)
	goleak.VerifyTestMain(m)
}

// The server's answer to a message may come after the sink has first looked for it, or before.
func TestSink(t *testing.T) {
	t.Run("answers as they come", func(t *testing.T) { testSink(t, false) })
	t.Run("answers at once", func(t *testing.T) { testSink(t, true) })
}

// testSink runs the cases of one sink on one server.
func testSink(t *testing.T, atOnce bool) {
	nc, js := embedded(t)
	beginWith := func(t *testing.T, c SinkConfig, message func(tuple.Tuple) Message, incarnation msgid.Incarnation) *rowWriter {
		t.Helper()
		s := newRowWriter(c, message)
		s.run.resendAfter = c.Timeout // this server loses no answer
		check(t, s.Prepare(taskContext(incarnation)))
		if atOnce {
			s.js = answered{s.js}
		}
		return s
	}
	begin := func(t *testing.T, c SinkConfig, incarnation msgid.Incarnation) *rowWriter {
		t.Helper()
		return beginWith(t, c, Field("a"), incarnation)
	}

	t.Run("a replay leaves no trace", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		one := begin(t, c, 1)
		publish(t, one, 1, "to")
		data, err := one.Snapshot()
		check(t, err)
		publish(t, one, 2, "be")
		publish(t, one, 3, "or") // published, but no snapshot covers them
		check(t, one.settle(t.Context(), 0))

		two := begin(t, c, 2)
		check(t, two.Restore(data))
		for i, word := range []string{"be", "or", "not"} {
			publish(t, two, i+2, word)
		}
		check(t, two.Finish(context.Background(), nil))
		has(t, js, c, "to", "be", "or", "not")
	})

	t.Run("a tuple is published once, though a repair has changed its message", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		one := begin(t, c, 1)
		publish(t, one, 1, "a")
		publish(t, one, 2, "b")
		check(t, one.Finish(context.Background(), nil))
		two := begin(t, c, 2)
		publish(t, two, 1, "A")
		publish(t, two, 2, "B")
		publish(t, two, 3, "c")
		check(t, two.Finish(context.Background(), nil))
		has(t, js, c, "a", "b", "c")
	})

	t.Run("a slow stream that fails once is not given up", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &publisher{SinkConfig: SinkConfig{Conn: nc, Timeout: time.Second, AtLeastOnce: true}, run: newRun(), js: &slow{}, ledger: &ledger{}}
			for range 5 {
				m := outgoing{Msg: nats.NewMsg("x")}
				s.send(&m)
				s.pending = append(s.pending, m)
			}
			check(t, s.settle(t.Context(), 0)) // it takes longer than Timeout, which counts from the last acknowledgement
		})
	})

	t.Run("without ids nothing is dropped, and nothing waits", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		c.AtLeastOnce = true
		s := begin(t, c, 1)
		publish(t, s, 1, "a")
		publish(t, s, 1, "a")
		has(t, js, c, "a", "a")
	})

	t.Run("under ack an id that comes again is another tuple, unless the message has its own", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		ctx := bolttest.NewContext("sink", 0, 1)
		ctx.Who.Strategy = bolt.Strategy{Name: "ack", Snapshots: true}
		s := newRowWriter(c, func(t tuple.Tuple) Message {
			data, id, _ := strings.Cut(t.String(0), "#")
			return Message{Data: []byte(data), ID: id}
		})
		s.run.resendAfter = c.Timeout
		check(t, s.Prepare(ctx))
		for _, value := range []string{"a", "b", "b", "c#own", "d#own"} {
			publish(t, s, 1, value)
			_, err := s.Snapshot()
			check(t, err)
		}
		has(t, js, c, "a", "b", "b", "c")
		if s.InFlight == 1 {
			t.Error("the sink publishes one message at a time")
		}
	})

	t.Run("a snapshot covers nothing that is in flight", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		s := begin(t, c, 1)
		for i := range 300 {
			publish(t, s, i+1, fmt.Sprint(i))
		}
		_, err := s.Snapshot()
		check(t, err)
		stream, err := js.Stream(t.Context(), c.Stream)
		check(t, err)
		if n := stream.CachedInfo().State.Msgs; n != 300 || len(s.pending) != 0 {
			t.Errorf("the stream has %d messages when the snapshot is taken, and %d are in flight", n, len(s.pending))
		}
	})

	t.Run("the whole tuple, and a subject of its own", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		whole := numbered(t, 1, "x")
		s := beginWith(t, c, Encoded, 1)
		check(t, s.Execute(context.Background(), whole, nil))
		check(t, s.Finish(context.Background(), nil))
		has(t, js, c, string(whole.Encoded()))

		subject := c.Subject
		c.Subject = ""
		s = beginWith(t, c, func(t tuple.Tuple) Message { return Message{Subject: subject + t.String(0), Data: t.Bytes(0)} }, 2)
		publish(t, s, 2, ".y")
		if err := s.Execute(context.Background(), numbered(t, 3, " z"), nil); err == nil || !strings.Contains(err.Error(), "tuple fake.0>sink.0#3: nothing can be published") {
			t.Errorf("a subject with a space: %v", err)
		}
		check(t, s.Finish(context.Background(), nil))
		has(t, js, c, string(whole.Encoded()), ".y")
	})

	t.Run("a second run within the window is refused", func(t *testing.T) {
		c := newStream(t, nc, js, nil)
		s := begin(t, c, 1)
		publish(t, s, 1, "a")
		check(t, s.Finish(context.Background(), nil))

		s = begin(t, c, 1)
		if err := refusal(t, s, 1, "a"); !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "wait until its duplicate window") {
			t.Errorf("error %v, want %v", err, bolt.ErrOutputExists)
		}
		check(t, s.Close())
		next := newRowWriter(c, Field("a"))
		next.run = s.run
		check(t, next.Prepare(taskContext(2)))
		if err := refusal(t, next, 1, "a"); !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("the next incarnation: error %v, want %v", err, bolt.ErrOutputExists)
		}
	})

	t.Run("a full stream is waited for, and then named", func(t *testing.T) {
		c := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.MaxMsgs, s.Discard = 2, jetstream.DiscardNew })
		s := begin(t, c, 1)
		publish(t, s, 1, "0")
		publish(t, s, 2, "1")
		err := refusal(t, s, 3, "2")
		var rejected *RejectedError
		if !errors.As(err, &rejected) || !strings.Contains(err.Error(), "fake.0>sink.0#3") || !strings.Contains(err.Error(), "raise its limits") {
			t.Fatalf("error %v, want one that names the tuple and the remedy", err)
		}
		s.Timeout = 100 * time.Millisecond
		if _, again := s.Snapshot(); again == nil {
			t.Error("a snapshot after a failure is taken for complete")
		}

		// The stream answers in order, so after this nothing of the first incarnation is on its way.
		if _, err := js.Publish(t.Context(), c.Subject, nil); err == nil {
			t.Fatal("the stream is not full")
		}
		s = begin(t, c, 2)
		time.AfterFunc(100*time.Millisecond, func() {
			stream, err := js.Stream(t.Context(), c.Stream)
			if err == nil {
				_ = stream.DeleteMsg(t.Context(), 1)
			}
		})
		publish(t, s, 3, "2")
		check(t, s.Finish(context.Background(), nil))
		has(t, js, c, "1", "2")
	})

	t.Run("what is too large", func(t *testing.T) {
		c := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.MaxMsgSize = 1000 })
		s := begin(t, c, 1)
		if err := s.Execute(context.Background(), numbered(t, 1, strings.Repeat("x", 2<<20)), nil); !errors.Is(err, nats.ErrMaxPayload) {
			t.Errorf("for the server: error %v, want %v", err, nats.ErrMaxPayload)
		}
		err := s.Execute(context.Background(), numbered(t, 2, strings.Repeat("x", 2000)), nil)
		if err == nil || bolt.IsOutage(err) || bolt.IsPermanent(err) || !strings.Contains(err.Error(), "#2") || !strings.Contains(err.Error(), "raise max_msg_size") {
			t.Errorf("for the stream: error %v, want the tuple to fail", err)
		}
		publish(t, s, 3, "small")
		check(t, s.Finish(context.Background(), nil))
		has(t, js, c, "small")
	})

	t.Run("a subject that no stream has, and one that another has", func(t *testing.T) {
		c, other := newStream(t, nc, js, nil), newStream(t, nc, js, nil)
		c.Subject = ""
		for subject, says := range map[string]string{"nobody": "add it to the stream's subjects", other.Subject: "another stream's"} {
			s := beginWith(t, c, func(tuple.Tuple) Message { return Message{Subject: subject} }, 1)
			if err := refusal(t, s, 1, "a"); !bolt.IsOutage(err) || !strings.Contains(err.Error(), says) {
				t.Errorf("%s: error %v, want an outage with %q", subject, err, says)
			}
		}
		has(t, js, other)
	})
}

// refusal publishes a value that the server does not take, and returns the sink's error: that of the tuple if the answer
// is there at once, or else that of the next snapshot. It has the sink give up early, but later if a stalled machine has
// left no time for the answer to arrive.
func refusal(t *testing.T, s *rowWriter, seq int, value string) error {
	t.Helper()
	defer func(timeout time.Duration) { s.Timeout = timeout }(s.Timeout)
	s.Timeout = 200 * time.Millisecond
	if err := s.Execute(context.Background(), numbered(t, seq, value), nil); err != nil {
		return err
	}
	for ; ; s.Timeout *= 2 {
		if _, err := s.Snapshot(); !errors.Is(err, nats.ErrTimeout) || s.Timeout > time.Minute {
			return err
		}
	}
}

func TestPrepareRefuses(t *testing.T) {
	nc, js := embedded(t)
	good := newStream(t, nc, js, nil)
	short := newStream(t, nc, js, func(s *jetstream.StreamConfig) { s.Duplicates = time.Second })
	with := func(edit func(*jetstream.StreamConfig)) func(*SinkConfig) {
		return func(c *SinkConfig) { *c = newStream(t, nc, js, edit) }
	}
	for says, edit := range map[string]func(*SinkConfig){
		"unset no_ack":   with(func(s *jetstream.StreamConfig) { s.NoAck = true }),
		"holds counters": with(func(s *jetstream.StreamConfig) { s.AllowMsgCounter = true }),
		"it is a mirror": with(func(s *jetstream.StreamConfig) {
			s.Subjects, s.Mirror = nil, &jetstream.StreamSource{Name: good.Stream}
		}),
		"name of a domain":                  func(c *SinkConfig) { c.Domain = "a.b" },
		"empty token":                       func(c *SinkConfig) { c.Subject = "words." },
		"Conn is missing":                   func(c *SinkConfig) { c.Conn = nil },
		"is not the name of a stream":       func(c *SinkConfig) { c.Stream = "a.b" },
		"nothing can be published":          func(c *SinkConfig) { c.Subject = "words.*" },
		"may be negative":                   func(c *SinkConfig) { c.InFlight = -1 },
		"stream not found: create it first": func(c *SinkConfig) { c.Stream = "nothing" },
		"not one of its subjects":           func(c *SinkConfig) { c.Subject = "nobody" },
		"is stream " + short.Stream + "'s":  func(c *SinkConfig) { c.Subject = short.Subject },
		"duplicate window is 1s: raise it":  func(c *SinkConfig) { *c = short },
	} {
		c := good
		edit(&c)
		if err := newRowWriter(c, Encoded).Prepare(taskContext(1)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("error %v, want one with %q", err, says)
		}
	}
	short.Window = time.Second
	begin(t, short, 1)
}

// slow acknowledges a message each 400 ms, and refuses the fifth once.
type slow struct {
	jetstream.JetStream
	sent int
}

func (s *slow) PublishMsgAsync(*nats.Msg, ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	s.sent++
	f := future{acks: make(chan *jetstream.PubAck, 1), errs: make(chan error, 1)}
	if s.sent == 5 {
		time.AfterFunc(2*time.Second, func() { f.errs <- nats.ErrNoResponders })
	} else {
		time.AfterFunc(time.Duration(s.sent%5)*400*time.Millisecond, func() { f.acks <- &jetstream.PubAck{} })
	}
	return f, nil
}

// answered returns from publishing only when the server's answer is there.
type answered struct{ jetstream.JetStream }

func (a answered) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	sent, err := a.JetStream.PublishMsgAsync(m, opts...)
	if err != nil {
		return nil, err
	}
	f := future{acks: make(chan *jetstream.PubAck, 1), errs: make(chan error, 1)}
	select {
	case ack := <-sent.Ok():
		f.acks <- ack
	case err := <-sent.Err():
		f.errs <- err
	}
	return f, nil
}

type future struct {
	jetstream.PubAckFuture
	acks chan *jetstream.PubAck
	errs chan error
}

func (f future) Ok() <-chan *jetstream.PubAck { return f.acks }
func (f future) Err() <-chan error            { return f.errs }

// The server is killed again and again while messages are in flight, and each is there once.
func TestServerKilled(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for _, inFlight := range []int{1, 100} {
		t.Run(fmt.Sprint(inFlight), func(t *testing.T) {
			server := natstest.Start(t)
			nc, js := server.Connect()
			c := newStream(t, nc, js, nil)
			c.InFlight = inFlight
			s := begin(t, c, 1)
			const n = 2000
			var want []string
			var restart sync.WaitGroup
			defer restart.Wait()
			for i := range n {
				if i%500 == 250 {
					restart.Wait() // messages in flight do not wait for it
					server.Kill()
					restart.Go(func() { time.Sleep(50 * time.Millisecond); server.Again() })
				}
				want = append(want, fmt.Sprint(i))
				publish(t, s, i+1, want[i])
			}
			check(t, s.Finish(context.Background(), nil))
			got := messages(t, js, c)
			if !slices.Equal(got, want) {
				t.Errorf("%d messages are in the stream, want %d, each once, and in order", len(got), len(want))
			}
		})
	}
}

// A server that stays away is given up, and what was not acknowledged is not covered.
func TestServerGone(t *testing.T) {
	suite.System(t)
	t.Parallel()
	server := natstest.Start(t)
	nc, js := server.Connect()
	c := newStream(t, nc, js, nil)
	s := begin(t, c, 1)
	publish(t, s, 1, "a")
	check(t, s.settle(t.Context(), 0))
	server.Kill()
	s.Timeout = 300 * time.Millisecond
	_ = s.Execute(t.Context(), numbered(t, 2, "b"), nil) // it fails too if the client has noticed
	start := time.Now()
	if _, err := s.Snapshot(); err == nil || !strings.Contains(err.Error(), "given up after 300ms") {
		t.Errorf("error %v, want one with \"given up\"", err)
	}
	if took := time.Since(start); took >= c.Timeout/2 { // the timeout that it had before
		t.Errorf("it took %v", took)
	}
	server.Again()
	s = begin(t, c, 2)
	publish(t, s, 2, "b")
	check(t, s.Finish(context.Background(), nil))
	has(t, js, c, "a", "b")
}

// embedded starts a server in this process, and returns a connection to it.
func embedded(t *testing.T) (*nats.Conn, jetstream.JetStream) {
	t.Helper()
	s := natstest.Serve(t, &natsd.Options{Host: "127.0.0.1", Port: natsd.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()})
	natstest.Ready(t, s)
	nc, err := nats.Connect(s.ClientURL(), nats.Timeout(time.Minute))
	check(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	check(t, err)
	return nc, js
}

var streams atomic.Int64

// newStream makes a stream and returns the config of a sink that publishes its tuples' first field to it.
func newStream(t *testing.T, nc *nats.Conn, js jetstream.JetStream, edit func(*jetstream.StreamConfig)) SinkConfig {
	t.Helper()
	name := fmt.Sprintf("s%d", streams.Add(1))
	c := jetstream.StreamConfig{Name: name, Subjects: []string{name, name + ".>"}}
	if edit != nil {
		edit(&c)
	}
	_, err := js.CreateStream(t.Context(), c)
	check(t, err)
	return SinkConfig{Conn: nc, Stream: name, Subject: name, Timeout: time.Minute}
}

// begin returns a sink that is prepared.
// A rowWriter is the bolt of a task, with the insides of its publisher.
type rowWriter struct {
	*publisher
	bolt.Bolt
	message func(tuple.Tuple) Message // a test may change it
}

func newRowWriter(c SinkConfig, message func(tuple.Tuple) Message) *rowWriter {
	w := &rowWriter{message: message}
	w.Bolt = Bolt(c, func(t tuple.Tuple) Message { return w.message(t) })()
	w.publisher = w.Bolt.(bridge.Adapter).Writer().(*writer[tuple.Tuple]).Sending.(*publisher)
	return w
}

func begin(t *testing.T, c SinkConfig, incarnation msgid.Incarnation) *rowWriter {
	t.Helper()
	s := newRowWriter(c, Field("a"))
	check(t, s.Prepare(taskContext(incarnation)))
	return s
}

func taskContext(incarnation msgid.Incarnation) bolt.Context {
	ctx := bolttest.NewContext("sink", 0, 1)
	ctx.Who.Incarnation = incarnation
	return ctx
}

func publish(t *testing.T, s *rowWriter, seq int, value string) {
	t.Helper()
	check(t, s.Execute(context.Background(), numbered(t, seq, value), nil))
}

// numbered returns a tuple with a field a that came as number seq of a channel.
func numbered(t *testing.T, seq int, value string) tuple.Tuple {
	t.Helper()
	plain := bolttest.MustTuple("a", value)
	ch := msgid.Channel{Source: msgid.Alias{Operator: "fake"}, Target: msgid.Alias{Operator: "sink"}}
	var cursor tuple.Cursor
	cursor.Reset(plain.Encoded(), tuple.Origin{Channel: &ch, First: msgid.Seq(seq), Fields: plain.Fields()})
	_, err := cursor.Next()
	check(t, err)
	return cursor.Tuple()
}

// messages returns the payloads in the stream.
func messages(t *testing.T, js jetstream.JetStream, c SinkConfig) (payloads []string) {
	t.Helper()
	stream, err := js.Stream(t.Context(), c.Stream)
	check(t, err)
	state := stream.CachedInfo().State
	for seq := max(state.FirstSeq, 1); seq <= state.LastSeq; seq++ {
		m, err := stream.GetMsg(t.Context(), seq)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		}
		check(t, err)
		payloads = append(payloads, string(m.Data))
	}
	return payloads
}

func has(t *testing.T, js jetstream.JetStream, c SinkConfig, want ...string) {
	t.Helper()
	if got := messages(t, js, c); !slices.Equal(got, want) {
		t.Errorf("the stream has %q, want %q", got, want)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
