package journal_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// coreServer starts a server without JetStream.
func coreServer(t *testing.T, o server.Options) *server.Server {
	if o.Host = "127.0.0.1"; o.Port == 0 {
		o.Port = natstest.FreePort(t)
	}
	s := natstest.Serve(t, &o)
	natstest.Ready(t, s)
	return s
}

// dialCore returns a connection that keeps trying, also if the server refuses it.
func dialCore(t *testing.T, url string, more ...nats.Option) *nats.Conn {
	usual := []nats.Option{nats.MaxReconnects(-1), nats.ReconnectWait(10 * time.Millisecond),
		nats.ReconnectJitter(0, 0), nats.RetryOnFailedConnect(true), nats.Timeout(time.Minute),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})}
	nc := must.Get(nats.Connect(url, append(usual, more...)...))
	t.Cleanup(nc.Close)
	return nc
}

// A subjectJob numbers the values of a source in its state, and keeps each under its number. So a value that takes
// effect twice or never shifts the others, and a replay into the sink does not.
type subjectJob[T any] struct {
	t       *testing.T
	control chan *faults.Controller
	stop    func() error
	ended   chan struct{}

	mu     sync.Mutex
	values []T
	log    bytes.Buffer
}

type numberedValue[T any] struct {
	N     int
	Value T
}

type numberer[T any] struct{ next *stream.State[string, int] }

func (n *numberer[T]) Open(c *stream.Context) (err error) {
	n.next, err = stream.OpenState[string, int](c, "next")
	return err
}

func (n *numberer[T]) Value(_ *stream.Context, v T, out func(numberedValue[T])) error {
	next := n.next.At("")
	out(numberedValue[T]{*next, v})
	*next++
	return nil
}

func startSubject[T any](t *testing.T, from stream.Source[T], options ...askback.Option) *subjectJob[T] {
	j := &subjectJob[T]{t: t, control: make(chan *faults.Controller, 1), ended: make(chan struct{})}
	top := stream.New("subject")
	values := stream.On(stream.From(top, "in", from).Isolate(), (*numberer[T]).Value)
	numbered := stream.Process("number", func() *numberer[T] { return new(numberer[T]) }, values)
	stream.ForEach(numbered, "keep", func(_ context.Context, v numberedValue[T]) error {
		j.mu.Lock()
		defer j.mu.Unlock()
		if v.N == len(j.values) {
			j.values = append(j.values, v.Value)
		}
		return nil
	})
	options = append(options, askback.WithLogger(slog.New(slog.NewTextHandler(j, nil))),
		askback.OnEvent(func(e askback.Event) { fmt.Fprintln(j, e) }),
		faults.Control(func(c *faults.Controller) { j.control <- c }))
	ctx, cancel := context.WithCancel(context.Background())
	var err error
	go func() {
		defer close(j.ended)
		_, err = askback.Run(ctx, top, options...)
		fmt.Fprintln(j, "ended:", err)
	}()
	j.stop = func() error { cancel(); <-j.ended; return err }
	t.Cleanup(func() { _ = j.stop() })
	return j
}

func (j *subjectJob[T]) Write(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.log.Write(line)
}

func (j *subjectJob[T]) await(what string, holds func() bool) {
	j.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(2 * time.Millisecond) {
		j.mu.Lock()
		held, log := holds(), j.log.String()
		j.mu.Unlock()
		if held {
			return
		}
		if time.Now().After(end) || strings.Contains(log, "ended:") {
			j.t.Fatalf("waited in vain for %s:\n%s", what, log)
		}
	}
}

func (j *subjectJob[T]) awaitText(text string) {
	j.t.Helper()
	j.await(text, func() bool { return strings.Contains(j.log.String(), text) })
}

func (j *subjectJob[T]) awaitValues(n int) (values []T) {
	j.t.Helper()
	j.await(fmt.Sprint(n, " values"), func() bool {
		values = slices.Clone(j.values)
		return len(values) >= n
	})
	return values
}

const subscribed = "has subscribed"

func TestSubscriptionOutlastsKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL())
	j := startSubject(t, journal.Subscribe(nc, "n.*", format.JSON[int]()))
	j.awaitText(subscribed)
	c, sent := <-j.control, 0
	tasks := c.Plan().Tasks
	for round := range 8 {
		for range 1 + chance.IntN(3000) {
			must.Do(t, nc.Publish(fmt.Sprint("n.", sent%3), []byte(strconv.Itoa(sent))))
			sent++
		}
		j.await("a kill", func() bool { return c.Kill(tasks[round%len(tasks)].Alias) })
		j.awaitValues(chance.IntN(sent))
	}
	for i, got := range j.awaitValues(sent) {
		if got != i {
			t.Fatalf("value %d is %d", i, got)
		}
	}
	if _ = j.stop(); strings.Contains(j.log.String(), "lost") {
		t.Errorf("a healthy subscription has told of a loss:\n%s", &j.log)
	}
}

// Two jobs of one name each get all messages, whole.
func TestMessagesAreKeptWhole(t *testing.T) {
	t.Parallel()
	nc := dialCore(t, coreServer(t, server.Options{MaxPayload: 2 << 20}).ClientURL())
	want := []journal.Message{
		{Subject: "m.empty"},
		{Subject: "m.é%41.b", Reply: "r", Header: nats.Header{"a-b": {"1 &=%", "\xff"}}, Data: []byte("\n \x00")},
		{Subject: "m.large", Data: bytes.Repeat([]byte{'\n'}, 2<<20)},
		{Subject: "m.same", Header: nats.Header{nats.MsgIdHdr: {"1"}}},
		{Subject: "m.same", Header: nats.Header{nats.MsgIdHdr: {"1"}}},
	}
	jobs := []*subjectJob[journal.Message]{
		startSubject(t, journal.Messages(nc, "m.>")), startSubject(t, journal.Messages(nc, "m.>")),
	}
	for _, j := range jobs {
		j.awaitText(subscribed)
	}
	for _, m := range want {
		must.Do(t, nc.PublishMsg(&nats.Msg{Subject: m.Subject, Reply: m.Reply, Header: m.Header, Data: m.Data}))
	}
	for _, j := range jobs {
		for i, got := range j.awaitValues(len(want)) {
			same := got.Subject == want[i].Subject && got.Reply == want[i].Reply && bytes.Equal(got.Data, want[i].Data)
			if !same || got.Time.IsZero() || !maps.EqualFunc(got.Header, want[i].Header, slices.Equal) {
				t.Errorf("message %d is %.200s", i, fmt.Sprint(got))
			}
		}
	}
}

func TestQueueSharesMessages(t *testing.T) {
	t.Parallel()
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL())
	other := must.Get(nc.QueueSubscribeSync("n", "workers"))
	j := startSubject(t, journal.Subscribe(nc, "n", format.Text()).Queue("workers"))
	j.awaitText(subscribed)
	for range 200 {
		must.Do(t, nc.Publish("n", nil))
	}
	must.Do(t, nc.Flush())
	taken, _, _ := other.Pending()
	if got := len(j.awaitValues(200 - taken)); taken == 0 || got == 0 || got+taken != 200 {
		t.Errorf("the job has %d of 200 messages, and the other member %d", got, taken)
	}
}

func TestDroppedMessagesAreTold(t *testing.T) {
	t.Parallel()
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL())
	small := journal.Options{MaxPending: 1}
	strict := startSubject(t, journal.Subscribe(nc, "n", format.Text()).Journal(small))
	lenient := startSubject(t, journal.Subscribe(nc, "n", format.Text()).Journal(small).AllowGaps())
	strict.awaitText(subscribed)
	lenient.awaitText(subscribed)
	for range 2000 {
		must.Do(t, nc.Publish("n", nil))
	}
	strict.awaitText("ended:")
	if err := strict.stop(); !strings.Contains(fmt.Sprint(err), "messages are lost") {
		t.Errorf("the job has ended with %v", err)
	}
	lenient.awaitText("messages of n are lost")
	lenient.await("a later message", func() bool {
		return slices.Contains(lenient.values, "later") || nc.Publish("n", []byte("later")) != nil
	})
}

func TestInterruptionIsTold(t *testing.T) {
	t.Parallel()
	o := server.Options{Port: natstest.FreePort(t)}
	s := coreServer(t, o)
	nc := dialCore(t, s.ClientURL())
	j := startSubject(t, journal.Subscribe(nc, "n", format.Text()))
	j.awaitText(subscribed)
	s.Shutdown()
	s.WaitForShutdown()
	coreServer(t, o)
	j.awaitText("was interrupted")
	must.Do(t, nc.Publish("n", nil))
	j.awaitValues(1)
	nc.Close()
	j.awaitText("the connection is closed")
}

// permitted returns a connection that may subscribe to one subject, and a function that gives it another instead.
func permitted(t *testing.T, subject string) (nc *nats.Conn, permit func(subject string)) {
	port := natstest.FreePort(t)
	options := func(allowed string) *server.Options {
		may := &server.Permissions{Subscribe: &server.SubjectPermission{Allow: []string{allowed}}}
		users := []*server.User{{Username: "u", Password: "p", Permissions: may}}
		return &server.Options{Host: "127.0.0.1", Port: port, NoSigs: true, NoLog: true, Users: users}
	}
	s := coreServer(t, *options(subject))
	nc = dialCore(t, strings.Replace(s.ClientURL(), "//", "//u:p@", 1))
	return nc, func(subject string) { must.Do(t, s.ReloadOptions(options(subject))) }
}

func TestMissingPermissionIsAnOutage(t *testing.T) {
	t.Parallel()
	nc, permit := permitted(t, "other")
	j := startSubject(t, journal.Subscribe(nc, "n", format.Text()))
	j.awaitText("give the user that permission")
	permit("n")
	j.awaitText(subscribed)
	permit("other")
	permit("n")
	must.Get(nc.SubscribeSync("forbidden")) // the connection's last error is about this one
	j.awaitText("was interrupted")
	must.Do(t, nc.Publish("n", nil))
	j.awaitValues(1)
}

// The user may subscribe only in one queue group, and another part of the program tries it without.
func TestRefusalOfAnotherSubscriptionIsNoOutage(t *testing.T) {
	t.Parallel()
	nc, _ := permitted(t, "n job")
	j := startSubject(t, journal.Subscribe(nc, "n", format.Text()).Queue("job"))
	j.awaitText(subscribed)
	must.Get(nc.SubscribeSync("n"))
	for sent := range 3 { // the source looks at its subscription after each message
		must.Do(t, nc.Publish("n", nil))
		j.awaitValues(sent + 1)
	}
	if _ = j.stop(); strings.Contains(j.log.String(), "interrupted") {
		t.Errorf("a healthy subscription has told of a loss:\n%s", &j.log)
	}
}

// A blackHole makes connections that can stop to carry data, and stay open.
type blackHole struct{ swallows atomic.Bool }

type holeConn struct {
	net.Conn
	in *blackHole
}

func (b *blackHole) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return holeConn{conn, b}, err
}

func (c holeConn) Write(p []byte) (int, error) {
	if c.in.swallows.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// The client takes such a connection for sound until its pings have gone unanswered for minutes.
func TestSilentConnectionIsAnOutage(t *testing.T) {
	t.Parallel()
	var hole blackHole
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL(), nats.SetCustomDialer(&hole))
	j := startSubject(t, journal.Subscribe(nc, "n", format.Text()))
	j.awaitText(subscribed)
	hole.swallows.Store(true)
	j.awaitText("does not answer")
	hole.swallows.Store(false)
	must.Do(t, nc.ForceReconnect())
	j.awaitText("was interrupted")
}

func TestCopyOfADirectoryTakesNoMessages(t *testing.T) {
	t.Parallel()
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL())
	start := func(dir string) *subjectJob[string] {
		j := startSubject(t, journal.Subscribe(nc, "n", format.Text()), askback.WithDir(dir))
		j.awaitText(subscribed)
		return j
	}
	dir, copied := t.TempDir(), t.TempDir()
	_ = start(dir).stop()
	must.Do(t, os.CopyFS(copied, os.DirFS(dir)))
	jobs := []*subjectJob[string]{start(dir), start(copied)}
	for range 50 {
		must.Do(t, nc.Publish("n", nil))
	}
	for _, j := range jobs {
		j.awaitValues(50)
	}
}

func TestSubscribeRefusals(t *testing.T) {
	t.Parallel()
	nc := dialCore(t, coreServer(t, server.Options{}).ClientURL())
	for want, from := range map[string]stream.Source[string]{
		"no connection":       journal.Subscribe(nil, "n", format.Text()),
		"format is nil":       journal.Subscribe[string](nc, "n", nil),
		"tokens between dots": journal.Subscribe(nc, "a..b", format.Text()),
		"first token":         journal.Subscribe(nc, ">", format.Text()),
		"white space":         journal.Subscribe(nc, "n", format.Text()).Queue("a b"),
		"+OK for requests":    journal.Subscribe(nc, "n", format.Text()).Acknowledge(),
	} {
		startSubject(t, from).awaitText(want)
	}
}
