package natskv_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/natskv"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

func TestMain(m *testing.M) { natstest.Run(m) }

func dial(t *testing.T, url string) *nats.Conn {
	nc := must.Get(nats.Connect(url, nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond),
		nats.ReconnectJitter(0, 0), nats.RetryOnFailedConnect(true), nats.Timeout(time.Minute),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	t.Cleanup(nc.Close)
	return nc
}

// badLogin returns the address of a server with a password that it refuses.
func badLogin(t *testing.T) (address, secret string) {
	o := &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, Username: "user", Password: "right"}
	guarded := natstest.Serve(t, o)
	natstest.Ready(t, guarded)
	return strings.Replace(guarded.ClientURL(), "//", "//user:not-the-password@", 1), "not-the-password"
}

// A site is a server with the buckets "in" and "out", and a job that copies the first to the second.
type site struct {
	t       *testing.T
	ctx     context.Context
	options server.Options
	server  *server.Server
	nc      *nats.Conn
	js      jetstream.JetStream
	in, out jetstream.KeyValue
	dir     string

	control chan *faults.Controller
	stop    func()

	mu  sync.Mutex
	log strings.Builder
}

const domain = "hub"

func newSite(t *testing.T, in jetstream.KeyValueConfig) *site {
	s := &site{t: t, ctx: t.Context(), dir: t.TempDir()}
	s.options = server.Options{Host: "127.0.0.1", Port: natstest.FreePort(t), JetStream: true, StoreDir: t.TempDir()}
	s.options.JetStreamDomain = domain
	s.up()
	s.js = must.Get(jetstream.New(s.nc, jetstream.WithDefaultTimeout(time.Minute)))
	in.Bucket = "in"
	s.in = must.Get(s.js.CreateKeyValue(s.ctx, in))
	s.out = must.Get(s.js.CreateKeyValue(s.ctx, jetstream.KeyValueConfig{Bucket: "out"}))
	return s
}

func (s *site) up() {
	o := s.options
	s.server = natstest.Serve(s.t, &o)
	natstest.Ready(s.t, s.server)
	if s.nc == nil {
		s.nc = dial(s.t, s.server.ClientURL())
	}
	s.await("a connection", func() bool { return s.nc.FlushTimeout(time.Second) == nil })
}

func (s *site) down() {
	s.server.Shutdown()
	s.server.WaitForShutdown()
}

func (s *site) recreate(bucket string) {
	must.Do(s.t, s.js.DeleteKeyValue(s.ctx, bucket))
	must.Get(s.js.CreateKeyValue(s.ctx, jetstream.KeyValueConfig{Bucket: bucket}))
}

type row = natskv.Row[int]

var valueOnly = format.Func(nil, func(dst []byte, r row) ([]byte, error) { return fmt.Append(dst, r.Value), nil })

// A copying is the settings of the job.
type copying struct {
	filters []string
	key     func(row) string // default: the same
	options []natskv.MirrorOption
	domain  string
}

func (s *site) start(c copying, options ...askback.Option) {
	if c.key == nil {
		c.key = natskv.KeyOf
	}
	top := stream.New("copy")
	in := natskv.Bucket{Conn: s.nc, Name: "in", Domain: c.domain}
	out := natskv.Bucket{Conn: s.nc, Name: "out", Domain: c.domain}
	rows := natskv.Table(top, "rows", in, format.JSON[int](), c.filters...)
	table.To(rows, "out", natskv.Mirror(out, valueOnly, c.key, c.options...))

	s.mu.Lock()
	s.log.Reset()
	s.mu.Unlock()
	control, ended := make(chan *faults.Controller, 1), make(chan struct{})
	options = append(options, askback.WithDir(s.dir), askback.WithLogger(slog.New(slog.NewTextHandler(s, nil))),
		faults.Control(func(c *faults.Controller) { control <- c }))
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(ended)
		if _, err := askback.Run(ctx, top, options...); !errors.Is(err, context.Canceled) {
			fmt.Fprintln(s, "failed:", err)
		}
	}()
	s.control, s.stop = control, func() { cancel(); <-ended }
	s.t.Cleanup(s.stop)
}

func (s *site) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

func (s *site) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func (s *site) await(what any, holds func() bool) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		failed := strings.Contains(s.logged(), "failed:")
		if holds() {
			return
		}
		if failed || time.Now().After(end) {
			s.t.Fatalf("waited in vain for %v; the mirror has %v:\n%s", what, s.mirrored(), s.logged())
		}
	}
}

func (s *site) awaitText(text string) {
	s.t.Helper()
	s.await(text, func() bool { return strings.Contains(s.logged(), text) })
}

// mirrored returns the bucket "out" as the client library reads it.
func (s *site) mirrored() map[string]string {
	all := map[string]string{}
	watcher := must.Get(s.out.WatchAll(s.ctx, jetstream.IgnoreDeletes()))
	defer func() { _ = watcher.Stop() }()
	for entry := <-watcher.Updates(); entry != nil; entry = <-watcher.Updates() {
		all[entry.Key()] = string(entry.Value())
	}
	return all
}

// expect waits until the mirror has these pairs of a key and a value.
func (s *site) expect(pairs ...string) {
	s.t.Helper()
	want := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, ":")
		want[key] = value
	}
	s.await(want, func() bool { return maps.Equal(s.mirrored(), want) })
}

func (s *site) put(to jetstream.KeyValue, pairs ...string) {
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, ":")
		must.Get(to.PutString(s.ctx, key, value))
	}
}
