package jetstream_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/spout"
)

// untilSource waits for a condition of a source's test.
func untilSource(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// alternate writes the numbers from 'from' to 'to': odd ones to s.a, even ones to s.b.
func alternate(t testing.TB, js natsjs.JetStream, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		must.Get(js.PublishAsync([]string{"s.b", "s.a"}[i%2], fmt.Append(nil, i)))
	}
	publish(t, js, []string{"s.b", "s.a"}[to%2], to, to)
}

// held returns the numbers that stream s holds, of one subject or ("") of all.
func held(t testing.TB, s natsjs.Stream, subject string) (n []int) {
	t.Helper()
	for seq := range must.Get(s.Info(t.Context())).State.LastSeq {
		m, err := s.GetMsg(t.Context(), seq+1)
		if !errors.Is(err, natsjs.ErrMsgNotFound) {
			must.Do(t, err)
			if subject == "" || m.Subject == subject {
				n = append(n, int(m.Sequence))
			}
		}
	}
	return n
}

func restoredAt(t testing.TB, source spout.Source, position []byte) spout.Spout {
	t.Helper()
	s := open(t, source, 0, 1)
	must.Do(t, s.Seek(position))
	return s
}

// However an unread message goes, the source fails there, and with AllowGaps goes on from its position.
func TestLossOfUnread(t *testing.T) {
	t.Parallel()
	purge := func(options ...natsjs.StreamPurgeOpt) func(*testing.T, natsjs.JetStream, natsjs.Stream) {
		return func(t *testing.T, _ natsjs.JetStream, s natsjs.Stream) { must.Do(t, s.Purge(t.Context(), options...)) }
	}
	remove := func(seq uint64) func(*testing.T, natsjs.JetStream, natsjs.Stream) {
		return func(t *testing.T, _ natsjs.JetStream, s natsjs.Stream) { must.Do(t, s.DeleteMsg(t.Context(), seq)) }
	}
	edit := func(change func(*natsjs.StreamConfig)) func(*testing.T, natsjs.JetStream, natsjs.Stream) {
		return func(t *testing.T, js natsjs.JetStream, s natsjs.Stream) {
			c := s.CachedInfo().Config
			change(&c)
			must.Get(js.UpdateStream(t.Context(), c))
			untilSource(t, "messages go", func() bool { return must.Get(s.Info(t.Context())).State.Msgs <= 4 })
		}
	}
	for name, c := range map[string]struct {
		lose func(*testing.T, natsjs.JetStream, natsjs.Stream)
		from uint64
	}{
		"all purged":     {purge(), 1},
		"front purged":   {purge(natsjs.WithPurgeSequence(6)), 1},
		"subject purged": {purge(natsjs.WithPurgeSubject("s.b")), 2},
		"middle deleted": {remove(8), 8},
		"last deleted":   {remove(20), 20},
		"expired":        {edit(func(c *natsjs.StreamConfig) { c.MaxAge, c.Duplicates = 100*time.Millisecond, 100*time.Millisecond }), 1},
		"pushed out":     {edit(func(c *natsjs.StreamConfig) { c.MaxMsgs = 4 }), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nc, js := fixture(t, nil)
			alternate(t, js, 1, 20)
			stream := must.Get(js.Stream(t.Context(), "s"))
			source := func(subject string) *jetstream.Source[spout.Spout] {
				return jetstream.Spout(nc, "s", jetstream.Data).Subjects(strings.Fields(subject)...).Ends()
			}
			spouts := map[string]spout.Spout{"": open(t, source(""), 0, 1), "s.b": open(t, source("s.b"), 0, 1)}
			c.lose(t, js, stream)
			if name == "expired" {
				untilSource(t, "all expire", func() bool { return len(held(t, stream, "")) == 0 })
			}
			for subject, s := range spouts {
				out := bolttest.NewEmitter("data")
				var missing *jetstream.MissingError
				if err := read(t, s, out, -1); !errors.As(err, &missing) || missing.From != c.from {
					t.Fatalf("subject %q: %v, want a loss from %d on", subject, err, c.from)
				}
				if got := numbers(t, out.Rows("")); len(got) > 0 && slices.Max(got) > int(c.from) {
					t.Errorf("subject %q: emitted %v", subject, got)
				}
				if err := read(t, restoredAt(t, source(subject).AllowGaps(), s.Position(nil)), out, -1); err != io.EOF {
					t.Fatal(err)
				}
				wantNumbers(t, out, held(t, stream, subject))
			}
		})
	}
}

// Messages go while the source reads, and nothing comes behind them.
func TestLossWhileReading(t *testing.T) {
	t.Parallel()
	const n = 200 // of 40 kB: more than a reader reads ahead
	for name, c := range map[string]struct {
		subjects []string
		purge    []natsjs.StreamPurgeOpt
	}{
		"all":         {},
		"filtered":    {subjects: []string{"s.b"}},
		"its subject": {[]string{"s.b"}, []natsjs.StreamPurgeOpt{natsjs.WithPurgeSubject("s.b")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nc, js := fixture(t, func(c *natsjs.StreamConfig) { c.Storage = natsjs.MemoryStorage })
			publish(t, js, "s.a", 0, 0)
			for range n {
				must.Get(js.PublishAsync("s.b", make([]byte, 40_000)))
			}
			publish(t, js, "s.b", 0, 0)
			s, out := open(t, jetstream.Spout(nc, "s", jetstream.Seq).Subjects(c.subjects...), 0, 1), bolttest.NewEmitter("seq")
			must.Do(t, read(t, s, out, 1))
			must.Do(t, must.Get(js.Stream(t.Context(), "s")).Purge(t.Context(), c.purge...))
			var missing *jetstream.MissingError
			if err := read(t, s, out, -1); !errors.As(err, &missing) || missing.To != n+2 {
				t.Fatal(err)
			}
		})
	}
}

// Holes that the stream had before are no loss, for a restored task either. One more among them is.
func TestHolesFromBefore(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	alternate(t, js, 1, 20)
	stream := must.Get(js.Stream(t.Context(), "s"))
	for _, seq := range []uint64{4, 5, 12, 20} {
		must.Do(t, stream.DeleteMsg(t.Context(), seq))
	}
	var later []spout.Spout
	for _, c := range []struct {
		subject string
		from    uint64
	}{{"", 0}, {"s.b", 0}, {"", 5}, {"", 7}} {
		source := func() spout.Source {
			return jetstream.Spout(nc, "s", jetstream.Data).Subjects(strings.Fields(c.subject)...).From(c.from).Ends()
		}
		s, out := open(t, source(), 0, 1), bolttest.NewEmitter("data")
		for err := error(nil); err != io.EOF; { // each row by another incarnation
			if err = readOne(t, s, out); err != io.EOF {
				must.Do(t, err)
			}
			must.Do(t, s.(io.Closer).Close())
			s = restoredAt(t, source(), s.Position(nil))
		}
		wantNumbers(t, out, slices.DeleteFunc(held(t, stream, c.subject), func(n int) bool { return n < int(c.from) }))
		later = append(later, open(t, source(), 0, 1))
	}
	must.Do(t, stream.DeleteMsg(t.Context(), 8))
	for i, s := range later {
		var missing *jetstream.MissingError
		if err := read(t, s, bolttest.NewEmitter("data"), -1); !errors.As(err, &missing) || missing.From > 8 || missing.To < 8 {
			t.Errorf("source %d: %v", i, err)
		}
	}
}

// A mirror answers direct gets of its origin, and has holes for what its filter leaves out.
func TestSourceBesideMirror(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, func(c *natsjs.StreamConfig) { c.AllowDirect = true })
	alternate(t, js, 1, 5)
	mirror := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{
		Name: "odd", Mirror: &natsjs.StreamSource{Name: "s", FilterSubject: "s.a"}, MirrorDirect: true,
	}))
	untilSource(t, "the mirror has caught up", func() bool { return must.Get(mirror.Info(t.Context())).State.Msgs == 3 })
	direct := must.Get(nc.SubscribeSync("$JS.API.DIRECT.>"))
	follows := open(t, jetstream.Spout(nc, "odd", jetstream.Data), 0, 1)
	publish(t, js, "s.b", 6, 100)
	out := bolttest.NewEmitter("data")
	if err := read(t, open(t, jetstream.Spout(nc, "s", jetstream.Data).Ends(), 0, 1), out, -1); err != io.EOF {
		t.Fatal(err)
	}
	wantNumbers(t, out, sequence(1, 100))
	must.Do(t, nc.FlushTimeout(time.Minute))
	if n, _, _ := direct.Pending(); n > 0 {
		t.Errorf("%d direct gets", n)
	}
	publish(t, js, "s.a", 101, 101)
	out.Reset()
	must.Do(t, read(t, follows, out, 4))
	wantNumbers(t, out, []int{1, 3, 5, 101})
}

// The server selects once the backlog is read, and the position of a quiet subject moves on all the same.
func TestServerSelects(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	publish(t, js, "s.a", 1, 1)
	publish(t, js, "s.b", 2, 100)
	s, out := open(t, jetstream.Spout(nc, "s", jetstream.Data).Subjects("s.a"), 0, 1), bolttest.NewEmitter("data")
	must.Do(t, read(t, s, out, 1))
	idle(t, s, 100)
	_, other := connect(t, nc.ConnectedUrl())
	const burst = 500
	last := 100
	// Any burst may become a backlog: a busy server sends its heartbeat late, and the reader begins anew.
	untilSource(t, "the server leaves out a burst of another subject", func() bool {
		before := nc.Stats().InMsgs
		publish(t, other, "s.b", last+1, last+burst)
		last += burst
		idle(t, s, int64(last))
		return nc.Stats().InMsgs-before < burst/10
	})
	must.Do(t, must.Get(js.Stream(t.Context(), "s")).Purge(t.Context()))
	publish(t, js, "s.a", 2, 2)
	must.Do(t, read(t, s, out, 2))
	wantNumbers(t, out, []int{1, 2})
}

func TestLimitsOfConsumers(t *testing.T) {
	t.Parallel()
	o := &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), JetStreamDomain: "hub"}
	o.JetStreamLimits.MaxRequestBatch, o.JetStreamLimits.MaxAckPending = 7, 3
	s := natstest.Serve(t, o)
	natstest.Ready(t, s)
	nc, js := connect(t, s.ClientURL())
	stream := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{
		Name: "s", Subjects: []string{"s.>"}, MaxConsumers: 1,
		ConsumerLimits: natsjs.StreamConsumerLimits{InactiveThreshold: 4 * time.Second, MaxAckPending: 2},
	}))
	publish(t, js, "s.a", 1, 100)
	asked := must.Get(nc.SubscribeSync("$JS.API.CONSUMER.CREATE.s.>"))
	other := must.Get(stream.CreateConsumer(t.Context(), natsjs.ConsumerConfig{Durable: "other"}))
	in, out := open(t, jetstream.Spout(nc, "s", jetstream.Data).Domain("hub").Ends(), 0, 1), bolttest.NewEmitter("data")
	untilSource(t, "the source asks again for a consumer", func() bool {
		if err := in.Next(t.Context(), out); err != nil && !errors.Is(err, spout.ErrIdle) && err != io.EOF {
			t.Fatal(err)
		}
		n, _, _ := asked.Pending()
		return n > 2 || len(out.Rows("")) > 0 // after a stall the other consumer has gone by itself
	})
	_ = stream.DeleteConsumer(t.Context(), other.CachedInfo().Name)
	if err := read(t, in, out, -1); err != io.EOF {
		t.Fatal(err)
	}
	wantNumbers(t, out, sequence(1, 100))

	elsewhere := jetstream.Spout(nc, "s").Domain("leaf").New()
	if err := elsewhere.(spout.Opener).Open(bolttest.NewContext("in", 0, 1)); err == nil || !strings.Contains(err.Error(), "$JS.leaf.API") {
		t.Errorf("in another domain: %v", err)
	}
}

// A store that has lost its end and was written anew has the same time of making, and as many messages.
func TestStoreWentBack(t *testing.T) {
	t.Parallel()
	dir, earlier := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	url, stop := serve(t, dir, 0)
	_, js := connect(t, url)
	must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}}))
	publish(t, js, "s.a", 1, 5)
	stop()
	must.Do(t, os.CopyFS(earlier, os.DirFS(dir)))

	url, _ = serve(t, dir, 0)
	nc, js := connect(t, url)
	publish(t, js, "s.a", 6, 10)
	s, out := open(t, jetstream.Spout(nc, "s", jetstream.Data), 0, 1), bolttest.NewEmitter("data")
	must.Do(t, read(t, s, out, 10))

	url, _ = serve(t, earlier, 0)
	nc, js = connect(t, url)
	for range 2 { // shorter, then longer
		err := read(t, restoredAt(t, jetstream.Spout(nc, "s", jetstream.Data), s.Position(nil)), out, 11)
		if !errors.Is(err, jetstream.ErrChanged) || !strings.Contains(err.Error(), "went back") {
			t.Errorf("%v", err)
		}
		publish(t, js, "s.a", 6, 20)
	}
}

func TestStreamMadeAnew(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	for name, c := range remakes {
		t.Run(name, func(t *testing.T) { c.try(t, nc, js) })
	}
	t.Run("it begins where the source goes on", func(t *testing.T) { remake{10, 20, 11}.try(t, nc, js) })
}

// A remake is a stream of ten messages, of which some are read. Then it is made anew with other messages, from first on.
type remake struct{ read, messages, first int }

var remakes = map[string]remake{
	"longer": {10, 20, 1}, "as long": {10, 10, 1}, "shorter": {10, 5, 1}, "empty": {10, 0, 1}, "nothing was read": {0, 20, 1}, "purged": {10, 20, 5},
}

func (c remake) try(t *testing.T, nc *nats.Conn, js natsjs.JetStream) {
	anew := func(messages int) (s natsjs.Stream) {
		must.Do(t, js.DeleteStream(t.Context(), "s"))
		must.Do(t, natscheck.Create(t.Context(), func() (err error) {
			// In files, a stream that is made anew at once may find the messages of the one before.
			s, err = js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, Storage: natsjs.MemoryStorage})
			return err
		}))
		publish(t, js, "s.a", 1, messages)
		return s
	}
	anew(10)
	s, out := open(t, jetstream.Spout(nc, "s", jetstream.Data), 0, 1), bolttest.NewEmitter("data")
	must.Do(t, read(t, s, out, c.read))
	position := s.Position(nil)
	if stream := anew(c.messages); c.first > 1 {
		must.Do(t, stream.Purge(t.Context(), natsjs.WithPurgeSequence(uint64(c.first))))
	}
	for _, s := range []spout.Spout{restoredAt(t, jetstream.Spout(nc, "s", jetstream.Data).AllowGaps(), position), s} {
		if err := read(t, s, out, c.read+1); !errors.Is(err, jetstream.ErrChanged) {
			t.Error(err)
		}
	}
}
