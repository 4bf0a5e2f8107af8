package journal

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/strategy"
)

// A WebhookSource takes HTTP requests. Webhook makes one, its chained methods set it up, and it is
// not to be changed once a topology runs.
type WebhookSource[T any] struct {
	*connect.Source[T]
	set *webhook
}

// webhook is the settings of a WebhookSource, or of a SubjectSource.
type webhook struct {
	subscription *subscription // nil: the source serves HTTP

	format source.Format
	enrich func(v unsafe.Pointer, d Delivery) // if describes

	server  ServerOptions
	journal Options
	conn    *nats.Conn // nil: the run's
	split   bool       // an array is its elements

	riskDuplicates bool

	authenticate func(*http.Request, []byte) error
	key          func(http.Header, []byte) string
	signs        bool     // authenticate is that of GitHub or Stripe, so its errors hold no secret
	describes    bool     // the path and the headers are stored
	headers      []string // canonical
	err          error    // of a chained method
}

// A Delivery is the request that brought a value.
type Delivery struct {
	Path   string      // of the URL, without the query
	Header http.Header // those that Enrich names; not to be changed
	Time   time.Time   // when the journal stored it, in UTC
}

// Webhook returns a source that listens on addr, and emits the JSON values that are posted to it:
//
//	hooks := stream.From(t, "hooks", journal.Webhook("127.0.0.1:8080", format.JSON[Event]()))
//
// It stores each request in a journal, on the disk, before it answers 200. A local run keeps that journal
// in its directory, and is refused without one. A cluster keeps it on its servers. A body is one value,
// JSON lines or an array, and may be compressed with gzip. Each element of an array is a value, unless T is a slice
// or an array.
//
// A value that f cannot decode fails the topology, unless the source declares Drop or
// DeadLetters[[]byte]. The source has one task. The manual is docs/connect/http.md.
func Webhook[T any](addr string, f format.Format[T]) *WebhookSource[T] {
	set, untyped := newWebhook(addr, source.FormatOf(f), reflect.TypeFor[T]())
	return &WebhookSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

func newWebhook(addr string, f source.Format, values reflect.Type) (*webhook, *connect.Source[source.InPlace]) {
	w := &webhook{format: f, server: ServerOptions{Addr: addr}, split: !takesArrays(values)}
	return w, connect.NewSource(w.open)
}

// Endless reports that the source never ends; see stream.Source.
func (*WebhookSource[T]) Endless() bool { return true }

// takesArrays reports whether a JSON array is one value of a type. Bytes may hold any JSON.
func takesArrays(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() != reflect.Uint8
}

// TLS serves HTTPS. An address other than loopback needs it, and also one of Token, Authenticate,
// GitHub and Stripe.
func (s *WebhookSource[T]) TLS(c *tls.Config) *WebhookSource[T] { s.set.server.TLS = c; return s }

// Token admits only requests with "Authorization: Bearer TOKEN". It has at least 16 characters.
func (s *WebhookSource[T]) Token(token string) *WebhookSource[T] {
	if s.set.server.Token = token; len(token) < minToken {
		s.set.err = fmt.Errorf("the token has fewer than %d characters", minToken)
	}
	return s
}

// Authenticate admits only requests for which check returns nil, as by a signature. Body is as it
// was sent, also if it is compressed. Other senders get status 401 and the text of the error. Check
// is called from many goroutines at once. Only one of Authenticate, GitHub and Stripe may be given.
func (s *WebhookSource[T]) Authenticate(check func(r *http.Request, body []byte) error) *WebhookSource[T] {
	switch {
	case check == nil:
		s.set.err = errors.New("the function of Authenticate is nil")
	case s.set.authenticate != nil:
		s.set.err = errors.New("more than one of Authenticate, GitHub and Stripe is given: take a source for each sender")
	}
	s.set.authenticate = check
	return s
}

// Key names a delivery by its headers and its decompressed body. Requests with the same key are
// stored once within Options.Window, whatever else they hold; "" is no key. The function is called
// from many goroutines at once. A key must therefore be unique to its delivery.
//
// The default is the first of the headers Idempotency-Key, Webhook-Id, Svix-Id, X-GitHub-Delivery
// and X-Shopify-Webhook-Id, together with the path and the values.
func (s *WebhookSource[T]) Key(key func(h http.Header, body []byte) string) *WebhookSource[T] {
	s.set.key = key
	return s
}

// Enrich calls f for each decoded value with the request that brought it. The journal then stores
// the path of each request and the named headers; it never stores other headers. F must give the
// same result whenever it is called, for a restored task calls it again.
func (s *WebhookSource[T]) Enrich(f func(v *T, d Delivery), headers ...string) *WebhookSource[T] {
	s.set.enrich = func(v unsafe.Pointer, d Delivery) { f((*T)(v), d) }
	s.set.describes, s.set.headers = f != nil, slices.Clone(headers)
	for i, name := range headers {
		s.set.headers[i] = http.CanonicalHeaderKey(name)
	}
	return s
}

// Journal sets the options of the journal. Two defaults differ from those of Open: Stream is made
// of the names of the topology and the source, and with GitHub or Stripe the Window is three days.
//
// A request is deleted when no restore needs it and Window has passed. MaxBytes must therefore hold one Window of
// traffic, and two of the largest requests, since the last one that was read is always kept.
func (s *WebhookSource[T]) Journal(o Options) *WebhookSource[T] { s.set.journal = o; return s }

// Conn keeps the journal on the server of a connection, which outlives the topology and reconnects
// (nats.MaxReconnects(-1)). The default, and that of nil, is the server of the run or cluster.
func (s *WebhookSource[T]) Conn(nc *nats.Conn) *WebhookSource[T] { s.set.conn = nc; return s }

// RiskDuplicates lets a source without a position begin at the oldest request of a journal that an earlier job has
// read. The requests that this job has processed, and not yet deleted, are emitted again.
func (s *WebhookSource[T]) RiskDuplicates() *WebhookSource[T] { s.set.riskDuplicates = true; return s }

// redeliveredFor is how long Stripe retries a delivery, and GitHub offers to send it again.
const redeliveredFor = 3 * 24 * time.Hour

// options returns those of the journal.
func (w *webhook) options() Options {
	o := w.journal
	if w.subscription != nil {
		return subjectOptions(o)
	}
	if w.signs && o.Window <= 0 {
		o.Window = min(redeliveredFor, cmp.Or(o.MaxAge, redeliveredFor))
	}
	return o
}

// kind names the connector. Positions and the default names of journals store it.
func (w *webhook) kind() string {
	if w.subscription != nil {
		return "subject"
	}
	return "webhook"
}

// label names the source in errors.
func (w *webhook) label() string {
	if w.subscription != nil {
		return fmt.Sprintf("subject %.200s", w.subscription.subject)
	}
	return "webhook on " + w.server.Addr
}

func (w *webhook) open(task bolt.Task) (connect.Input[source.InPlace, position], error) {
	if err := cmp.Or(w.check(task), checkFormat(w.format)); err != nil {
		return nil, bolt.Permanent(fmt.Errorf("journal: webhook on %s: %w", w.server.Addr, err))
	}
	return &input{set: w, task: task}, nil
}

func checkFormat(f source.Format) error {
	if f.Of == nil {
		return errors.New("the format is nil: give one such as format.JSON")
	}
	d, err := f.NewDecoder()
	if f.Binary(d) {
		return errors.New("a body is JSON, and the format is binary: give one such as format.JSON")
	}
	return err
}

// unkeptError returns that of a source which would give its senders an answer.
func unkeptError(answer string) error {
	return fmt.Errorf("it would answer %s for requests that end with this run: "+
		"give --dir (askback.WithDir), or --keep (askback.WithKeep) with --server", answer)
}

var errLeftBehind = errors.New("its journal would stay on the server, without a job that goes on with it: " +
	"give --keep (askback.WithKeep)")

// checkKept refuses a run that keeps nothing, unless the source promises nothing and its journal ends with the run.
func (w *webhook) checkKept(run *localrun.Run) error {
	switch {
	case run == nil || !run.Unkept:
		return nil
	case w.subscription == nil:
		return unkeptError("200")
	case w.subscription.acknowledges:
		return unkeptError("+OK")
	case !run.Temporary:
		return errLeftBehind
	}
	return nil
}

var errNoServer = errors.New("its journal needs a NATS server with JetStream, and this run has none: connect to one with nats.Connect, and give that to Conn")

// check finds settings that cannot work.
func (w *webhook) check(task bolt.Task) error {
	host, _, err := net.SplitHostPort(w.server.Addr)
	ip, notIP := netip.ParseAddr(host) // a name is judged when it is listened on
	switch c := w.server.TLS; {
	case w.err != nil:
		return w.err
	case err != nil:
		return fmt.Errorf("%w: want an address such as 127.0.0.1:8080", err)
	case (host == "" || notIP == nil && !ip.IsLoopback()) && (c == nil || !w.knowsSenders()):
		return errUnprotected
	case c != nil && len(c.Certificates) == 0 && c.GetCertificate == nil && c.GetConfigForClient == nil:
		return errors.New("the configuration of TLS has no certificate")
	case task.Parallel > 1:
		return fmt.Errorf("one task listens, and there are %d: leave out Parallel, and set it on the next step", task.Parallel)
	}
	return w.checkJournal(task)
}

// checkJournal finds settings of the journal that cannot work.
func (w *webhook) checkJournal(task bolt.Task) error {
	switch {
	case task.Strategy.Name == strategy.None.String():
		return errors.New("under the strategy none no log says which requests the journal may remove: take another strategy")
	case task.Strategy.InCluster && w.conn == nil && w.journal.Domain != "":
		return errors.New("a cluster keeps journals in its own domain: leave out Domain, or give a Conn to a webhook")
	}
	o := w.options()
	o.Stream = cmp.Or(o.Stream, "webhook")
	return o.check(math.MaxInt32)
}

var errUnprotected = fmt.Errorf("%w: call TLS and one of Token, Authenticate, GitHub and Stripe, or listen on 127.0.0.1 behind a proxy", ErrExposed)

func (w *webhook) knowsSenders() bool { return w.server.Token != "" || w.authenticate != nil }

// streamName returns the default name of a journal. Stored journals depend on it. The digest keeps
// apart names that are cut, or that join to the same text.
func (w *webhook) streamName(prefix, topology, source string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", prefix, topology, source))
	return fmt.Sprintf("%s-%.23s-%.23s-%x", w.kind(), topology, source, sum[:4])
}
