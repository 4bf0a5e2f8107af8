package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/stack"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/status/refusals"
	"github.com/askback/askback/internal/stored"
)

// A receiver is the side of a webhook that listens and writes. It outlives the
// incarnations of its task, so that senders, of which many never retry, do not notice a restart.
type receiver struct {
	*webhook
	nc    *nats.Conn
	opt   Options
	run   *localrun.Run // nil outside of a run
	guest *guest.Run
	lent  *localrun.Journal // by a cluster; nil: the receiver makes its stream
	name  string            // of the source
	base  string            // of the journal's subjects, with its dot

	stored gauge                                        // the last request known to be in the journal and on the disk
	sync   func(ctx context.Context, upTo uint64) error // nil: the server syncs each message, or no sync is wanted

	unlisted unlisted
	tally    atomic.Pointer[refusals.Tally] // of the task
	logged   sync.Map                       // when a refusal was logged last, by reason

	mu     sync.Mutex
	opened *Journal // nil until it is open
	stop   func()   // ends the server and waits for it; nil: there is none
	failed chan error
	ended  bool // it listens no more

	subscriber *subscriber // in place of the server; nil until the journal is open
}

// connect finds the way to the journal of a job's source, unless it has one.
func (r *receiver) connect(ctx context.Context, job, source string) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	prefix, unkept := "", r.checkKept(r.run)
	switch o := r.opt; {
	case r.nc != nil:
		return nil
	case unkept != nil:
		return bolt.Permanent(fmt.Errorf("journal: %s: %w", r.label(), unkept))
	case r.conn != nil:
		r.nc = r.conn
	case r.run != nil && r.run.Journal != nil:
		c := jetstream.StreamConfig{Name: cmp.Or(o.Stream, source), MaxBytes: o.MaxBytes, MaxAge: o.MaxAge, Duplicates: cmp.Or(max(o.Window, 0), defaultWindow), Replicas: o.Replicas}
		if r.lent, err = r.run.Journal(ctx, c); err != nil {
			return bolt.Outage(fmt.Errorf("journal: %s: ask nimbus for its journal: %w", r.label(), err))
		}
		r.nc, r.opt.Stream, r.base = r.lent.Conn, r.lent.Stream, r.lent.Subjects+"."
	case r.run != nil && r.run.Conn != nil:
		r.nc, prefix, r.opt.Domain = r.run.Conn, r.run.Prefix, cmp.Or(o.Domain, r.run.Domain)
	default:
		return bolt.Permanent(fmt.Errorf("journal: %s: %w", r.label(), errNoServer))
	}
	r.opt.Stream = cmp.Or(r.opt.Stream, r.streamName(prefix, job, source))
	r.base = cmp.Or(r.base, "journal."+r.opt.Stream+".")
	if r.conn == nil && r.run.Syncer != nil {
		r.sync = r.run.Syncer(r.opt.Stream)
	}
	return nil
}

// listen opens the journal and the port, unless they are open.
func (r *receiver) listen(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case err := <-r.failed:
		r.hangUp()
		return bolt.Outage(err)
	default:
	}
	switch {
	case r.ended, r.run != nil && r.run.Replay:
		return nil
	case r.subscription != nil:
		return r.subscribe(ctx)
	case r.stop != nil:
		return nil
	}
	if err := r.open(ctx); err != nil {
		return err
	}
	s, err := newServer(r.opened, r.server, r.opened.guard(r.server.Token, http.HandlerFunc(r.post), r.refuse), r.knowsSenders(), r, r.unread)
	switch {
	case errors.Is(err, syscall.EADDRINUSE): // as by a predecessor that has yet to end
		return bolt.Outage(fmt.Errorf("%w: end the process that has the port, or choose another", err))
	case errors.Is(err, ErrExposed):
		return bolt.Permanent(fmt.Errorf("journal: webhook on %s: %w", r.server.Addr, errUnprotected))
	case err != nil:
		return bolt.Permanent(fmt.Errorf("%w: choose an address and a port on which this host may listen", err))
	}
	r.notice(slog.LevelInfo, "the webhook listens on %s with the journal %s", s.Addr(), r.opt.Stream)
	failed := make(chan error, 1)
	r.failed, r.stop = failed, routine.Start(context.Background(), func(serving context.Context) {
		// A request that the shutdown cuts off was not acknowledged, which is no failure.
		if err := s.Serve(serving); serving.Err() == nil {
			_ = s.http.Close()
			failed <- err
		}
	})
	return nil
}

func (r *receiver) open(ctx context.Context) error {
	if r.opened != nil {
		return nil
	}
	if !r.nc.IsConnected() { // its max_payload is not known
		return r.away(nats.ErrDisconnected)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	j, err := open(ctx, r.nc, r.opt, sizes.Setting(ctx), r.lent != nil)
	var refusal *jetstream.APIError
	switch {
	case err == nil:
		r.opened = j
		return nil
	case errors.Unwrap(err) == nil, errors.Is(err, stored.ErrNewer), errors.As(err, &refusal) && refusal.Code == http.StatusBadRequest:
		return bolt.Permanent(err) // the settings are at fault, not the way to the server
	case refusal != nil:
		err = fmt.Errorf("%w; the journal reserves its MaxBytes, 1 GiB by default", err)
	}
	return r.away(err)
}

// settle returns when the messages up to a sequence number are on the disk. Only then may a sender be answered, and
// the task read them: else a power cut could keep the task's position, and take the request.
func (r *receiver) settle(ctx context.Context, seq uint64) error {
	if r.sync != nil {
		if err := r.sync(ctx, seq); err != nil {
			return err
		}
	}
	r.stored.raise(seq)
	return nil
}

// putDurably is put, and waits for the disk. It does so for a duplicate too, since the first copy may still wait.
func (r *receiver) putDurably(m *nats.Msg) (ack, error) {
	got, err := r.put(m)
	if err != nil {
		return got, err
	}
	if r.settle(context.Background(), got.Sequence) != nil { // the task reports the reason, which names a path
		return got, fmt.Errorf("%w: the disk has not stored the request", ErrUnknown)
	}
	return got, nil
}

// away returns an error of the way to the server as an outage.
func (r *receiver) away(err error) error {
	switch {
	case r.nc.IsClosed():
		return bolt.Permanent(fmt.Errorf("journal %s: the connection is closed: it must outlive the topology, and reconnect (nats.MaxReconnects(-1))", r.opt.Stream))
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("%w: the server is slow or away, or the user lacks a permission (docs/connect/http.md)", err)
	}
	return bolt.Outage(fmt.Errorf("journal %s: %w", r.opt.Stream, err))
}

// notice tells the user something. The default logger writes to the output of a worker.
func (r *receiver) notice(level slog.Level, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); r.run != nil && r.run.Notice != nil {
		r.run.Notice(level, r.name, text)
	} else {
		r.guest.Log(level, terminal.Line(text), "source", r.name)
	}
}

// purged notes that the journal has more room.
func (r *receiver) purged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.opened != nil {
		r.opened.writer.fullAt.Store(0)
	}
}

// hangUp ends the server, when the requests that have begun are answered. The caller holds mu.
func (r *receiver) hangUp() {
	if r.stop != nil {
		r.stop()
	}
	r.stop, r.failed = nil, nil
}

// Close implements localrun.Service.
func (r *receiver) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	if r.hangUp(); r.opened != nil {
		_ = r.opened.Close() // every request is answered
	}
	if r.lent != nil {
		r.lent.Close()
	}
}

// post takes one request.
func (r *receiver) post(w http.ResponseWriter, req *http.Request) {
	defer func() {
		if v := recover(); v != nil { // the HTTP server would drop the connection without a word
			r.notice(slog.LevelError, "a function of the webhook has panicked: %v\n%s", v, stack.UserFirst(debug.Stack()))
			r.refuse(w, req, &requestError{http.StatusInternalServerError, "the receiver has failed"})
		}
	}()
	j := r.opened
	err := checkForm(w, req)
	if err == nil {
		err = j.store(w, req, r.putDurably, func(body []byte, room *claim) (*nats.Msg, int, error) {
			return r.compose(req, body, room)
		})
	}
	if err != nil {
		r.refuse(w, req, err)
		return
	}
	r.tally.Load().Accept()
}

// refuse answers a request that is not written, or perhaps not.
func (r *receiver) refuse(w http.ResponseWriter, req *http.Request, err error) {
	status := statusOf(err)
	switch {
	case errors.Is(err, ErrFull):
		err = fmt.Errorf("%w: it has room again when the topology has caught up and Window has passed; else raise MaxBytes, or free the disk", ErrFull)
		fallthrough
	case errors.Is(err, ErrBusy): // senders of webhooks know 503 better than 507 and 429
		status = http.StatusServiceUnavailable
	}
	r.refused(req, status, err)
	r.opened.answerError(w, status, err)
}

// deliveryIDs are the headers by which senders name a delivery that they may repeat.
var deliveryIDs = []string{"Idempotency-Key", "Webhook-Id", "Svix-Id", "X-Github-Delivery", "X-Shopify-Webhook-Id"}

// The headers of a stored request, for Enrich. They are escaped as in a URL's query.
const (
	pathHeader    = "Askback-Path"
	headersHeader = "Askback-Headers"
)

// compose makes the message of a request: its values, one on each line.
func (r *receiver) compose(req *http.Request, body []byte, room *claim) (m *nats.Msg, lines int, err error) {
	if r.authenticate != nil {
		if err := r.authenticate(req, body); err != nil {
			return nil, 0, &requestError{http.StatusUnauthorized, err.Error()}
		}
	}
	if body, err = r.opened.decompress(req, body, room); err != nil {
		return nil, 0, err
	}
	m = &nats.Msg{Subject: r.base + "http", Header: nats.Header{}}
	if m.Data, lines, err = parseValues(body, r.split); err != nil {
		if bytes.HasPrefix(body, []byte("payload=")) {
			err = errors.New("the body is a form: set the webhook's content type to application/json")
		}
		return nil, 0, &requestError{http.StatusBadRequest, err.Error()}
	}
	if id := r.id(req, body, m.Data); id != "" {
		m.Header.Set(nats.MsgIdHdr, id)
	}
	if r.describes {
		kept := url.Values{}
		for _, name := range r.headers {
			kept[name] = req.Header[name]
		}
		m.Header.Set(pathHeader, url.QueryEscape(req.URL.Path))
		m.Header.Set(headersHeader, kept.Encode())
	}
	return m, lines, nil
}

// id returns the Nats-Msg-Id of a request; "" if it has no key.
func (r *receiver) id(req *http.Request, body, values []byte) string {
	if r.key != nil {
		if key := r.key(req.Header, body); key != "" {
			return messageID("", key, nil)
		}
		return ""
	}
	for _, name := range deliveryIDs {
		if key := req.Header.Get(name); key != "" {
			return messageID(req.URL.Path, key, values)
		}
	}
	return ""
}

// A gauge is a number that only rises, and can be waited for.
type gauge struct {
	mu    sync.Mutex
	value uint64
	risen chan struct{} // closed when it rises; nil: nobody waits
}

func (g *gauge) get() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.value
}

func (g *gauge) raise(to uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if to > g.value && g.risen != nil {
		close(g.risen)
		g.risen = nil
	}
	g.value = max(g.value, to)
}

// reach waits until the number is at least so high.
func (g *gauge) reach(ctx context.Context, least uint64) error {
	for {
		g.mu.Lock()
		if g.value >= least {
			g.mu.Unlock()
			return nil
		}
		if g.risen == nil {
			g.risen = make(chan struct{})
		}
		risen := g.risen
		g.mu.Unlock()
		if !routine.Await(ctx, risen) {
			return context.Cause(ctx)
		}
	}
}
