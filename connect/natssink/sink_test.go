package natssink_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/natssink"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestMain(m *testing.M) { natstest.Run(m) }

// options returns those of a server where the user "reader" may do all, and "writer" publish to some subjects.
// Without subjects there is no such writer.
func options(port int, subjects ...string) *server.Options {
	o := &server.Options{Host: "127.0.0.1", Port: port, NoSigs: true, NoLog: true, MaxPayload: 1000}
	o.Users = []*server.User{{Username: "reader", Password: "p"}}
	if len(subjects) > 0 {
		may := &server.Permissions{Publish: &server.SubjectPermission{Allow: subjects}}
		o.Users = append(o.Users, &server.User{Username: "writer", Password: "p", Permissions: may})
	}
	return o
}

func dial(t *testing.T, url string, more ...nats.Option) *nats.Conn {
	usual := []nats.Option{nats.MaxReconnects(-1), nats.ReconnectWait(10 * time.Millisecond),
		nats.ReconnectJitter(0, 0), nats.RetryOnFailedConnect(true), nats.IgnoreAuthErrorAbort(),
		nats.Timeout(time.Minute), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})}
	nc := must.Get(nats.Connect(url, append(usual, more...)...))
	t.Cleanup(nc.Close)
	return nc
}

// A site is a server with a subscriber that misses nothing.
type site struct {
	t      *testing.T
	port   int
	server *server.Server
	reader *nats.Conn
	inbox  chan *nats.Msg
	got    []*nats.Msg
}

func newSite(t *testing.T, permitted ...string) *site {
	s := &site{t: t, port: natstest.FreePort(t), inbox: make(chan *nats.Msg, 1<<17)}
	s.server = natstest.Serve(t, options(s.port, permitted...))
	natstest.Ready(t, s.server)
	s.reader = dial(t, s.url("reader:p"))
	must.Get(s.reader.ChanSubscribe(">", s.inbox))
	s.messages()
	return s
}

func (s *site) url(login string) string { return fmt.Sprintf("nats://%s@127.0.0.1:%d", login, s.port) }

func (s *site) permit(subjects ...string) {
	must.Do(s.t, s.server.ReloadOptions(options(s.port, subjects...)))
}

func (s *site) messages() []*nats.Msg {
	must.Do(s.t, s.reader.FlushTimeout(time.Minute))
	for len(s.inbox) > 0 {
		if m := <-s.inbox; !strings.HasPrefix(m.Subject, "$SYS.") {
			s.got = append(s.got, m)
		}
	}
	return s.got
}

func (s *site) texts() (texts []string) {
	for _, m := range s.messages() {
		texts = append(texts, string(m.Data))
	}
	return texts
}

func TestConformance(t *testing.T) {
	suite.System(t)
	connecttest.Sink[string]{
		New: func(t *testing.T) connecttest.Outside {
			s := newSite(t, "out")
			return connecttest.Outside{
				Address:  s.url("writer:p"),
				Read:     s.texts,
				Down:     func() { s.permit() }, // the server closes the writer's connections, and refuses new ones
				Up:       func() { s.permit("out") },
				BadLogin: func() (string, string) { return s.url("writer:not-the-password"), "not-the-password" },
			}
		},
		Open: func(t *testing.T, url string) stream.Sink[string] {
			return natssink.Sink(dial(t, url), format.Text(), "out")
		},
		Value:       func(record string) string { return record },
		Bad:         func() string { return strings.Repeat("x", 1001) },
		Key:         func(string) string { return "" },
		Ordered:     true,
		AtLeastOnce: true,
		NoPosition:  true,
	}.Test(t)
}

type note struct{ Subject, Name, Value, Text string }

var noteText = format.Func(nil, func(dst []byte, n note) ([]byte, error) { return append(dst, n.Text...), nil })

func subjectOf(n note) string { return n.Subject }

func TestBadValuesFollowThePolicy(t *testing.T) {
	t.Parallel()
	s := newSite(t, ">")
	sink := natssink.Sink(dial(t, s.url("writer:p")), noteText, "default").Subject(subjectOf)
	sink.Headers(func(n note) nats.Header { return nats.Header{n.Name: {n.Value}} })
	top := stream.New("t")
	notes := stream.From(top, "notes", stream.Slice(
		note{"", "k", "v", "first"},
		note{"a b", "k", "v", ""}, note{"a.*", "k", "v", ""}, note{"a..b", "k", "v", ""},
		note{strings.Repeat("a", 4001), "k", "v", ""},
		note{"a", "k:", "v", ""}, note{"a", "k", "v\r\nx: y", ""},
		note{"a", "k", "v", strings.Repeat("x", 990)}, // too large only with its header
		note{"a.b", "k", "v", "last"},
	))
	stream.To(notes, "out", sink).Drop()
	must.Get(askback.Run(t.Context(), top, askback.WithLogger(slog.New(slog.DiscardHandler))))
	var got []string
	for _, m := range s.messages() {
		got = append(got, fmt.Sprint(m.Subject, " ", m.Header, " ", string(m.Data)))
	}
	if want := []string{"default map[k:[v]] first", "a.b map[k:[v]] last"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A watcher is a log that calls a function once it has a text.
type watcher struct {
	text string
	then func()
}

func (w watcher) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.then()
	}
	return len(line), nil
}

func TestRefusedMessageIsPublishedWhenPermitted(t *testing.T) {
	t.Parallel()
	s := newSite(t, "other")
	top := stream.New("t")
	sink := natssink.Sink(dial(t, s.url("writer:p")), format.Text(), "out")
	stream.To(stream.From(top, "in", stream.Slice("x")), "out", sink)
	log := watcher{"give the user that permission", sync.OnceFunc(func() { s.permit("out") })}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must.Get(askback.Run(ctx, top, askback.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
	if got := s.texts(); !slices.Equal(got, []string{"x"}) {
		t.Errorf("got %q", got)
	}
}

func TestRequesterCannotStopReplies(t *testing.T) {
	t.Parallel()
	s := newSite(t, "inbox.>")
	top := stream.New("t")
	answers := stream.From(top, "answers", stream.Slice(
		note{Subject: ""}, note{Subject: "inbox.*"}, note{Subject: "forbidden"}, note{Subject: "inbox.1", Text: "x"},
	))
	stream.To(answers, "out", natssink.Reply(dial(t, s.url("writer:p")), noteText, subjectOf))
	warned := make(chan struct{})
	log := watcher{"has refused an answer", sync.OnceFunc(func() { close(warned) })}
	must.Get(askback.Run(t.Context(), top, askback.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
	if got := s.texts(); !slices.Equal(got, []string{"x"}) {
		t.Errorf("got %q", got)
	}
	select {
	case <-warned:
	default:
		t.Error("the refusal was not logged")
	}
}

func TestRunWithoutOutputPublishesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t, "out")
	top := stream.New("t")
	sink := natssink.Sink(dial(t, s.url("writer:p")), format.Text(), "out")
	stream.To(stream.From(top, "in", stream.Slice("x")), "out", sink)
	must.Get(askback.Run(t.Context(), top, askback.WithoutOutput()))
	if got := s.texts(); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}

// An overflow is a connection to a server. Once armed, it lets a subscription overflow right behind a refused message.
type overflow struct {
	net.Conn
	armed atomic.Bool
}

func (o *overflow) Dial(network, address string) (_ net.Conn, err error) {
	o.Conn, err = net.Dial(network, address)
	return o, err
}

func (o *overflow) Write(p []byte) (int, error) {
	sent := p
	if refused := []byte("PUB out 1\r\nx\r\n"); bytes.Contains(p, refused) && o.armed.Swap(false) {
		sent = bytes.Replace(p, refused, append(refused, "PUB slow.2 0\r\n\r\n"...), 1)
	}
	_, err := o.Conn.Write(sent)
	return len(p), err
}

// The connection's last error is the same before the refusal and after it.
func TestSlowConsumersHideNoRefusal(t *testing.T) {
	t.Parallel()
	s := newSite(t, "slow.*")
	var link overflow
	var handled atomic.Int64
	count := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) { handled.Add(1) })
	nc := dial(t, s.url("writer:p"), nats.SetCustomDialer(&link), count)
	must.Get(nc.ChanSubscribe("slow.1", make(chan *nats.Msg)))
	must.Get(nc.ChanSubscribe("slow.2", make(chan *nats.Msg)))
	must.Do(t, nc.Publish("slow.1", nil))
	must.Do(t, nc.FlushTimeout(time.Minute))
	link.armed.Store(true)

	top := stream.New("t")
	stream.To(stream.From(top, "in", stream.Slice("x")), "out", natssink.Sink(nc, format.Text(), "out"))
	log := watcher{"give the user that permission", sync.OnceFunc(func() { s.permit("out") })}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must.Get(askback.Run(ctx, top, askback.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
	if got := s.texts(); !slices.Contains(got, "x") {
		t.Errorf("got %q", got)
	}
	if n := handled.Load(); n < 3 {
		t.Errorf("the connection's own handler has got %d errors", n)
	}
}
