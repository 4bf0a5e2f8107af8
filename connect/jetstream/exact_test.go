package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

// A stage is a server on a simulated clock, with a stream "out" whose duplicate window is two minutes.
type stage struct {
	*testing.T
	options *natsd.Options
	server  *natsd.Server
	js      jetstream.JetStream // of the user "admin"
	config  SinkConfig          // of the user "sink"
	run     uint64
	rules   rules.Rules
	factory *run // if set, incarnations are in one process
}

// beyond is longer than the duplicate window.
const beyond = 5 * time.Minute

func onStage(t *testing.T, name string, edit func(*jetstream.StreamConfig), test func(*stage)) {
	t.Run(name, func(t *testing.T) {
		natstest.Bubble(t, func(t *testing.T) {
			g := &stage{T: t, options: &natsd.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir()}}
			g.start()
			c := jetstream.StreamConfig{Name: "out", Subjects: []string{"out.>"}}
			if edit != nil {
				edit(&c)
			}
			_, err := g.js.CreateStream(t.Context(), c)
			check(t, err)
			g.run = stored.NewWriter(time.Now())
			test(g)
		})
	})
}

// start starts the server, after it has stopped the one before. The sink may not publish to some subjects.
func (g *stage) start(denied ...string) {
	if g.server != nil {
		g.config.Conn.Close()
		g.js.Conn().Close()
		g.server.Shutdown()
		g.server.WaitForShutdown()
	}
	options := g.options.Clone()
	options.Users = []*natsd.User{{Username: "admin", Password: "admin"},
		{Username: "sink", Password: "sink", Permissions: &natsd.Permissions{Publish: &natsd.SubjectPermission{Deny: denied}}}}
	g.server = natstest.Serve(g, options)
	natstest.Ready(g, g.server)
	as := func(user string) *nats.Conn {
		nc, err := nats.Connect("", nats.InProcessServer(g.server), nats.UserInfo(user, user), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
		check(g, err)
		g.Cleanup(nc.Close)
		return nc
	}
	var err error
	g.js, err = jetstream.New(as("admin"))
	check(g, err)
	g.config = SinkConfig{Conn: as("sink"), Stream: "out", Subject: "out.x"}
}

// An actor is an incarnation of a sink's task. The value of a tuple is its number.
type actor struct {
	*publisher
	g     *stage
	input string
	given bool // its messages have IDs of their own
}

// task begins an incarnation, with a snapshot or without.
func (g *stage) task(index int, incarnation msgid.Incarnation, snapshot ...[]byte) *actor {
	g.Helper()
	a := &actor{publisher: newPublisher(g.config, newRun(), true), g: g, input: "in"}
	if g.factory != nil {
		a.run = g.factory
	}
	ctx := bolttest.NewContext("sink", index, 2)
	ctx.Who.Incarnation, ctx.Who.Run, ctx.Who.Rules = incarnation, g.run, int(g.rules)
	if len(snapshot) > 0 {
		ctx.Who.Run = 0
	}
	check(g, a.Prepare(ctx))
	for _, data := range snapshot {
		check(g, a.Restore(data))
	}
	return a
}

func (a *actor) Write(ctx context.Context, m Message) error { return a.publish(ctx, a.id, m) }

func (a *actor) tuple(n int) (msgid.ID, Message) {
	m := Message{Data: fmt.Appendf(nil, "%s%d-%d", a.input, a.task.Alias.Index, n)}
	if a.given {
		m.ID = string(m.Data)
	}
	return msgid.ID{Channel: msgid.Channel{Source: msgid.Alias{Operator: a.input}, Target: a.task.Alias}, Seq: msgid.Seq(n)}, m
}

// try writes tuples and waits for their acknowledgements.
func (a *actor) try(from, to int) error {
	for n := from; n <= to; n++ {
		id, m := a.tuple(n)
		a.Identify(id)
		if err := a.Write(a.g.Context(), m); err != nil {
			return err
		}
	}
	return a.settle(a.g.Context(), 0)
}

func (a *actor) write(from, to int) *actor {
	a.g.Helper()
	check(a.g, a.try(from, to))
	return a
}

func (a *actor) snapshot() []byte {
	a.g.Helper()
	data, err := a.Snapshot()
	check(a.g, err)
	return data
}

// unsure wants a tuple to be refused, with a remedy.
func (a *actor) unsure(n int, says string) {
	a.g.Helper()
	if err := a.try(n, n); !errors.Is(err, ErrUnsure) || !bolt.IsPermanent(err) || !strings.Contains(err.Error(), says) {
		a.g.Fatalf("error %v, want %v with %q", err, ErrUnsure, says)
	}
}

// writeFirst publishes tuples as release 0.1 did.
func (a *actor) writeFirst(from, to int) {
	for n := from; n <= to; n++ {
		id, m := a.tuple(n)
		msg := &nats.Msg{Subject: "out.x", Data: m.Data}
		if m.ID == "" {
			m.ID = messageID(a.task.Topology, id.String(), msg)
		}
		_, err := a.g.js.PublishMsg(a.g.Context(), msg, jetstream.WithMsgID(m.ID))
		check(a.g, err)
	}
}

// others publishes messages that are not the sink's.
func (g *stage) others(n int) {
	for range n {
		_, err := g.js.Publish(g.Context(), "out.x", nil)
		check(g, err)
	}
}

func (g *stage) stream() jetstream.Stream {
	s, err := g.js.Stream(g.Context(), "out")
	check(g, err)
	return s
}

// consume removes all messages, as the readers of a work queue do.
func (g *stage) consume() { check(g, g.stream().Purge(g.Context())) }

// took wants the stream to have taken so many messages in all, and those of sinks that it has to differ.
func (g *stage) took(want uint64) {
	g.Helper()
	got := slices.DeleteFunc(messages(g.T, g.js, g.config), func(m string) bool { return m == "" })
	slices.Sort(got)
	if n := g.stream().CachedInfo().State.LastSeq; n != want || len(got) != len(slices.Compact(slices.Clone(got))) {
		g.Fatalf("the stream has taken %d messages, want %d, each once; it has %.500q", n, want, got)
	}
}

// requests returns how many messages the sink's connection sends in f.
func (g *stage) requests(f func()) uint64 {
	before := g.config.Conn.Stats().OutMsgs
	f()
	return g.config.Conn.Stats().OutMsgs - before
}

// deaf loses the answers to some messages, and runs a function after the last of them.
type deaf struct {
	jetstream.JetStream
	lose int
	then func()
}

func (d *deaf) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	sent, err := answered{d.JetStream}.PublishMsgAsync(m, opts...)
	if d.lose--; d.lose < 0 || err != nil {
		return sent, err
	}
	if d.lose == 0 {
		d.then()
	}
	return future{}, nil
}

// delayed runs a function before its first message leaves.
type delayed struct {
	jetstream.JetStream
	first func()
}

func (d *delayed) PublishMsgAsync(m *nats.Msg, opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	d.first()
	d.first = func() {}
	return d.JetStream.PublishMsgAsync(m, opts...)
}

func workQueue(c *jetstream.StreamConfig) { c.Retention = jetstream.WorkQueuePolicy }

func TestExactBeyondTheWindow(t *testing.T) {
	for _, given := range []bool{false, true} {
		onStage(t, fmt.Sprint("tasks, inputs and others; own ids: ", given), nil, func(g *stage) {
			both := func(a *actor, from, to int) *actor {
				a.given, a.input = given, "a"
				a.write(from, to).input = "b"
				return a.write(from, to)
			}
			one, other := g.task(0, 1), g.task(1, 1)
			first := both(one, 1, 5).snapshot()
			both(other, 1, 20)
			g.others(7)
			both(one, 6, 100)
			time.Sleep(beyond)
			second := both(g.task(0, 2, first), 6, 10).snapshot() // in the middle of the replay
			both(g.task(1, 2), 1, 30)                             // without a snapshot
			time.Sleep(beyond)
			both(g.task(0, 3, second), 11, 110)
			g.took(2*110 + 2*30 + 7)
		})
		onStage(t, fmt.Sprint("messages of release 0.1; own ids: ", given), nil, func(g *stage) {
			old := g.task(0, 1)
			old.given = given
			g.others(200)
			old.writeFirst(1, 50)
			time.Sleep(beyond)
			g.rules = rules.First
			a := g.task(0, 2, nil)
			a.given = given
			var data []byte
			if n := g.requests(func() { data = a.write(41, 45).snapshot() }); n > 100 {
				g.Errorf("%d requests", n)
			}
			a = g.task(0, 3, data)
			a.given = given
			a.write(46, 60)
			g.took(260)
		})
	}
	for _, given := range []bool{false, true} {
		onStage(t, fmt.Sprint("the log of release 0.1 is upgraded before a tuple comes; own ids: ", given), nil, func(g *stage) {
			old := g.task(0, 1)
			old.given = given
			old.writeFirst(1, 50)
			time.Sleep(beyond)
			g.rules = rules.First
			data := g.task(0, 2, nil).snapshot()
			g.rules = rules.Latest
			a := g.task(0, 4, g.task(0, 3, data).snapshot())
			a.given = given
			a.write(41, 60)
			g.took(60)
		})
	}
	onStage(t, "release 0.1 without a snapshot", nil, func(g *stage) {
		g.task(0, 1).writeFirst(1, 9)
		time.Sleep(beyond)
		g.rules = rules.First
		g.task(0, 2).write(1, 12)
		g.took(12)
	})
	onStage(t, "a work queue that nobody has read", workQueue, func(g *stage) {
		g.config.RiskDuplicates = true
		g.task(0, 1).write(1, 9)
		time.Sleep(beyond)
		g.task(0, 2).write(1, 12)
		g.took(12)
	})
	for _, others := range []int{0, 3} {
		onStage(t, fmt.Sprint("a zombie wakes up; others: ", others), nil, func(g *stage) {
			zombie := g.task(0, 1)
			g.others(others)
			data := zombie.write(1, 3).snapshot()
			g.task(0, 2, data).write(4, 9)
			time.Sleep(beyond)
			zombie.write(4, 8)
			g.took(uint64(9 + others))
		})
	}
	onStage(t, "a zombie doubles nothing but the message that was on its way", nil, func(g *stage) {
		zombie := g.task(0, 1)
		data := zombie.write(1, 3).snapshot()
		zombie.js = &delayed{zombie.js, func() { g.task(0, 2, data).write(4, 9); time.Sleep(beyond) }}
		zombie.write(4, 4).write(5, 9)
		if n := g.stream().CachedInfo().State.Msgs; n > 10 {
			g.Errorf("%d messages of 9 tuples", n)
		}
	})
	onStage(t, "a zombie is ahead", nil, func(g *stage) {
		zombie := g.task(0, 1)
		two := g.task(0, 2, zombie.write(1, 3).snapshot())
		zombie.write(4, 9)
		data := two.write(4, 5).snapshot()
		time.Sleep(beyond)
		g.task(0, 3, data).write(6, 10)
		g.took(10)
	})
	onStage(t, "answers are lost in a long outage", nil, func(g *stage) {
		a := g.task(0, 1).write(1, 3)
		a.js = &deaf{a.js, 4, func() { time.Sleep(beyond) }}
		a.write(4, 9)
		g.took(9)
	})
	onStage(t, "a short outage, or a restart within the process, reads nothing", nil, func(g *stage) {
		g.factory = newRun()
		a := g.task(0, 1).write(1, 3)
		a.js = &deaf{a.js, 4, func() { g.others(100) }}
		if n := g.requests(func() { check(g, a.write(4, 9).Close()); g.task(0, 2).write(1, 10) }); n > 30 {
			g.Errorf("%d requests", n)
		}
		g.took(110)
	})
	onStage(t, "an earlier run is not this one", nil, func(g *stage) {
		g.task(0, 1).write(1, 5)
		time.Sleep(beyond)
		g.run = stored.NewWriter(time.Now())
		g.task(0, 2).write(1, 5)
		if n := g.stream().CachedInfo().State.Msgs; n != 10 {
			g.Errorf("%d messages of two runs, want 10", n)
		}
	})
	onStage(t, "an earlier run is noticed by a resend, and by a later incarnation", nil, func(g *stage) {
		g.task(0, 1).write(1, 5)
		g.run++
		resends := g.task(0, 1)
		resends.js = &deaf{resends.js, 1, func() {}}
		for _, a := range []*actor{resends, g.task(0, 2)} {
			if err := a.try(1, 1); !errors.Is(err, bolt.ErrOutputExists) {
				g.Errorf("error %v, want %v", err, bolt.ErrOutputExists)
			}
		}
	})
	onStage(t, "the state of another plan counts for nothing", nil, func(g *stage) {
		g.task(0, 1).write(1, 5)
		data := g.task(0, 2).write(1, 1).snapshot() // it knows of 2 to 5
		time.Sleep(beyond)
		g.run = stored.NewWriter(time.Now())
		seeded := g.task(0, 3)
		check(g, seeded.Restore(data))
		seeded.write(1, 5)
		if n := g.stream().CachedInfo().State.Msgs; n != 10 {
			g.Errorf("%d messages of two plans, want 10", n)
		}
		if err := g.task(0, 4).Restore([]byte("other")); !bolt.IsPermanent(err) {
			g.Errorf("another operator's snapshot: error %v", err)
		}
	})
	onStage(t, "the stream is made anew under the log of release 0.4", nil, func(g *stage) {
		g.rules = rules.Eighth
		a := g.task(0, 1)
		data := a.write(1, 3).snapshot()
		time.Sleep(time.Second)
		config := g.stream().CachedInfo().Config
		check(g, g.js.DeleteStream(g.Context(), "out"))
		time.Sleep(time.Second) // the server removes its files in the background, and the clock waits for that
		_, err := g.js.CreateStream(g.Context(), config)
		check(g, err)
		time.Sleep(time.Second)
		a.write(4, 9)
		time.Sleep(beyond)
		g.task(0, 2, data).write(4, 10)
		g.took(7)
	})
	onStage(t, "a restore reads little", nil, func(g *stage) {
		g.others(200)
		time.Sleep(beyond)
		g.run = stored.NewWriter(time.Now())
		g.others(1)
		if n := g.requests(func() { g.task(0, 2).write(1, 1) }); n > 100 {
			g.Errorf("%d requests without a snapshot", n)
		}
		a := g.task(1, 1).write(1, 3)
		g.others(100)
		data := a.snapshot()
		a.write(4, 5)
		if n := g.requests(func() { g.task(1, 2, data).write(4, 6) }); n > 20 {
			g.Errorf("%d requests with a snapshot", n)
		}
	})
}

func TestUnsureBeyondTheWindow(t *testing.T) {
	// crashed has published 1 to 9, of which a snapshot covers three.
	crashed := func(g *stage) []byte {
		a := g.task(0, 1)
		data := a.write(1, 3).snapshot()
		a.write(4, 9)
		return data
	}
	for name, edit := range map[string]func(*jetstream.StreamConfig){
		"interest":             func(c *jetstream.StreamConfig) { c.Retention = jetstream.InterestPolicy },
		"max_msgs":             func(c *jetstream.StreamConfig) { c.MaxMsgs = 2 },
		"max_msgs_per_subject": func(c *jetstream.StreamConfig) { c.MaxMsgsPerSubject = 1 },
	} {
		onStage(t, name, edit, func(g *stage) {
			if name == "interest" { // the present rules refuse that stream
				g.rules = rules.Eighth
			}
			data := crashed(g)
			a := g.task(0, 2, data).write(4, 10) // within the window
			time.Sleep(beyond)
			a.write(11, 11)
			time.Sleep(beyond)
			g.task(0, 3, data).unsure(4, "RiskDuplicates")
			g.took(11)
			g.config.RiskDuplicates = true
			g.task(0, 4, data).write(4, 12)
		})
	}
	onStage(t, "the doubt outlasts a snapshot", nil, func(g *stage) {
		data := crashed(g)
		g.consume()
		data = g.task(0, 2, data).write(4, 5).snapshot()
		time.Sleep(beyond)
		g.task(0, 3, data).unsure(6, "have been removed")
	})
	onStage(t, "a server that starts has forgotten what is gone", nil, func(g *stage) {
		data := crashed(g)
		g.consume()
		g.start()
		g.task(0, 2, data).unsure(4, "have been removed")
	})
	onStage(t, "nothing was published after the snapshot", nil, func(g *stage) {
		one, other := g.task(0, 1).write(1, 3), g.task(1, 1).write(1, 3)
		snapshots := [][]byte{one.snapshot(), other.snapshot()}
		time.Sleep(beyond)
		g.factory = newRun()
		for i, data := range snapshots {
			g.consume()
			g.task(i, 2, data).write(4, 5)
		}
		g.took(10)
	})
	onStage(t, "a task that restarts in its process knows what it has published", nil, func(g *stage) {
		g.factory = newRun()
		a := g.task(0, 1)
		data := a.write(1, 3).snapshot()
		a.write(4, 6).snapshot() // not stored
		check(g, a.write(7, 9).Close())
		g.others(3)
		g.consume()
		time.Sleep(beyond)
		g.task(0, 2, data).write(4, 10)
		g.took(13)
	})
	onStage(t, "an idle task goes on, a zombie does not", nil, func(g *stage) {
		g.factory = newRun()
		a := g.task(0, 1)
		data := a.write(1, 3).snapshot()
		pause := func() { g.others(3); g.consume(); time.Sleep(beyond) }
		pause()
		if err := a.try(4, 4); !bolt.IsOutage(err) {
			g.Fatalf("error %v, want a restart", err)
		}
		check(g, a.Close())
		a = g.task(0, 2, data).write(4, 4)
		pause()
		a.write(5, 5)
		g.took(11)
	})
	onStage(t, "answers are lost, and the messages consumed", nil, func(g *stage) {
		g.others(1)
		a := g.task(0, 1)
		g.others(1)
		a.write(1, 3).js = &deaf{a.js, 1, func() { g.consume(); time.Sleep(beyond) }}
		a.unsure(4, "have been removed")
		g.took(6)
	})
	onStage(t, "no permission to read, in the log of release 0.4", nil, func(g *stage) {
		g.rules = rules.Eighth
		data := crashed(g)
		g.start("$JS.API.STREAM.MSG.GET.>")
		data = g.task(0, 2, data).write(4, 5).snapshot() // within the window
		time.Sleep(beyond)
		g.task(0, 3, data).unsure(6, "permit publishing to $JS.API.STREAM.MSG.GET.out")
		g.start()
		g.task(0, 4, data).write(6, 10)
		g.took(10)
	})
}

// What the server refuses for its own reasons never fails a tuple; what it refuses for the message's does.
func TestWhoseFault(t *testing.T) {
	tuples := func(err error) bool { return err != nil && !bolt.IsOutage(err) && !bolt.IsPermanent(err) }
	write := func(a *actor, n int, m Message) error {
		id, _ := a.tuple(n)
		a.Identify(id)
		if err := a.Write(context.Background(), m); err != nil {
			return err
		}
		return a.Finish(context.Background(), nil)
	}
	onStage(t, "the message's", func(c *jetstream.StreamConfig) { c.AllowMsgTTL = true }, func(g *stage) {
		g.factory = newRun()
		a := g.task(0, 1)
		for i, m := range []Message{
			{Subject: "out."}, {Subject: ".out"}, {Subject: "out.a..b"}, {Subject: "out.a b"}, {Subject: "out.*"}, {Subject: "out.>"},
			{Subject: "out.a\r\nb"}, {Subject: "out.\x00"}, {Subject: "out." + strings.Repeat("x", maxSubject)}, {Subject: "$JS.x"},
			{ID: "a\nb"}, {ID: " "}, {Data: make([]byte, 1<<20)},
			{Header: nats.Header{"a b": {"c"}}}, {Header: nats.Header{"": {"c"}}}, {Header: nats.Header{"a": {"b\r\nc: d"}}},
			{Header: nats.Header{"a": {strings.Repeat("x", 1<<16)}}}, {Header: nats.Header{"Nats-Batch-Id": {"1"}}},
		} {
			if err := write(a, i+1, m); !tuples(err) {
				g.Errorf("message %d: error %.300v, want the tuple to fail", i, err)
			}
		}
		check(g, write(a, 30, Message{Subject: "out." + strings.Repeat("x", maxSubject-4)}))
		late := Message{Header: nats.Header{"Nats-TTL": {"soon"}}}
		if err := write(a, 31, late); !bolt.IsOutage(err) {
			g.Errorf("among others: error %v, want a restart", err)
		}
		check(g, a.Close())
		if err := write(g.task(0, 2), 31, late); !tuples(err) {
			g.Errorf("alone: error %v, want the tuple to fail", err)
		}
		g.took(1)
	})
	onStage(t, "the outside's", func(c *jetstream.StreamConfig) { c.MaxMsgs, c.Discard = 1, jetstream.DiscardNew }, func(g *stage) {
		_, err := g.js.CreateStream(g.Context(), jetstream.StreamConfig{Name: "other"})
		check(g, err)
		g.others(1)
		g.start("out.denied")
		g.config.InFlight = 1
		for says, m := range map[string]Message{
			"add it to the stream's subjects": {Subject: "nobody"}, "another stream's": {Subject: "other"}, "raise its limits": {},
			"permit the user": {Subject: "out.denied"}, "TTL is disabled": {Header: nats.Header{"Nats-TTL": {"1h"}}},
		} {
			if err := write(g.task(0, 1), 1, m); !bolt.IsOutage(err) || !strings.Contains(err.Error(), says) {
				g.Errorf("error %v, want an outage with %q", err, says)
			}
		}
	})
	if faultOfMessage(&jetstream.APIError{Code: 429, ErrorCode: 10167}) {
		t.Error("a server that has too much to do fails a tuple")
	}
}

// The leader of a replicated stream goes. The replay has other contents, so no duplicate window helps.
func TestSinkReplicated(t *testing.T) {
	suite.System(t)
	cluster := natstest.ServeThree(t)
	nc, err := nats.Connect(cluster.URLs(0), nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.Timeout(time.Minute))
	check(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(askTimeout))
	check(t, err)
	patiently := func(f func() error) {
		t.Helper()
		check(t, retry.Do(t.Context(), retry.Policy{Min: minPause, Max: maxPause, For: 2 * time.Minute}, f))
	}
	var stream jetstream.Stream
	patiently(func() (err error) {
		stream, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "out", Replicas: 3})
		return err
	})
	c := SinkConfig{Conn: nc, Stream: "out", Subject: "out", Timeout: 2 * time.Minute}
	one := begin(t, c, 1)
	for n := 1; n <= 600; n++ {
		if publish(t, one, n, "first"); n == 300 {
			cluster.Stop(cluster.Leader("out"))
		}
	}
	check(t, one.Finish(t.Context(), nil))
	two := begin(t, c, 2)
	for n := 1; n <= 700; n++ {
		publish(t, two, n, "second")
	}
	check(t, two.Finish(t.Context(), nil))
	patiently(func() error {
		info, err := stream.Info(t.Context())
		if err == nil && info.State.Msgs != 700 { // without a leader a replica answers
			return fmt.Errorf("%d messages of 700 tuples", info.State.Msgs)
		}
		return err
	})
}

// The sink is connected to a leaf node, and its stream is in the hub's domain.
func TestSinkInDomain(t *testing.T) {
	serve := func(domain string, leaf natsd.LeafNodeOpts) (*natsd.Server, *nats.Conn) {
		s := natstest.Serve(t, &natsd.Options{ServerName: domain, Host: "127.0.0.1", Port: natsd.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(),
			JetStreamDomain: domain, LeafNode: leaf})
		natstest.Ready(t, s)
		nc, err := nats.Connect(s.ClientURL(), nats.Timeout(time.Minute))
		check(t, err)
		t.Cleanup(nc.Close)
		return s, nc
	}
	port := natstest.FreePort(t)
	_, hub := serve("hub", natsd.LeafNodeOpts{Host: "127.0.0.1", Port: port})
	js, err := jetstream.New(hub, jetstream.WithDefaultTimeout(time.Minute))
	check(t, err)
	c := newStream(t, hub, js, nil)
	_, c.Conn = serve("leaf", natsd.LeafNodeOpts{Remotes: []*natsd.RemoteLeafOpts{{URLs: natsd.RoutesFromStr(fmt.Sprint("nats://127.0.0.1:", port))}}})
	if err := newRowWriter(c, Encoded).Prepare(taskContext(1)); !errors.Is(err, jetstream.ErrStreamNotFound) {
		t.Errorf("without the domain: error %v", err)
	}
	c.Domain = "hub"
	for i, value := range []string{"a", "read back, so not published"} {
		s := begin(t, c, msgid.Incarnation(i+1))
		publish(t, s, 1, value)
		check(t, s.Finish(t.Context(), nil))
	}
	has(t, js, c, "a")
}
