package natskv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A Bucket is the way to a key-value bucket.
//
// For a bucket B, the user must be able to subscribe to _INBOX.>, and to publish to $JS.API.STREAM.INFO.KV_B,
// $JS.API.STREAM.MSG.GET.KV_B and $JS.API.DIRECT.GET.KV_B. A Mirror also publishes to $KV.B.>.
type Bucket struct {
	Conn *nats.Conn
	Name string
	// Domain is the JetStream domain of the bucket. Default: that of the server to which the connection leads.
	Domain string
}

// askTimeout is how long the server may take for one answer.
const askTimeout = 5 * time.Second

func (b Bucket) check() error {
	switch {
	case b.Conn == nil:
		return errors.New("natskv: the bucket has no Conn: give one of nats.Connect")
	case b.Name == "" || strings.ContainsFunc(b.Name, notInName):
		return fmt.Errorf("natskv: %.80q is not the name of a bucket: want A-Z a-z 0-9 _ -", b.Name)
	case b.Domain != "" && !natscheck.ValidDomain(b.Domain):
		return fmt.Errorf("natskv: %.80q is not the name of a domain", b.Domain)
	}
	return nil
}

func (b Bucket) stream() jsapi.Stream {
	return jsapi.Stream{Conn: b.Conn, Domain: b.Domain, Name: "KV_" + b.Name, Request: b.ask}
}

func (b Bucket) ask(ctx context.Context, question *nats.Msg) (*nats.Msg, error) {
	if !b.Conn.IsConnected() {
		return nil, nats.ErrDisconnected
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return b.Conn.RequestMsgWithContext(ctx, question)
}

// info returns what the leader of the bucket's stream knows.
func (b Bucket) info(ctx context.Context) (*jetstream.StreamInfo, error) {
	info := new(jetstream.StreamInfo)
	if err := b.stream().Ask(ctx, "STREAM.INFO", struct{}{}, info); err != nil {
		return nil, err
	}
	if info.Cluster != nil && info.Config.Replicas > 1 && info.Cluster.Leader == "" {
		return nil, errors.New("its replicas have no leader")
	}
	return info, nil
}

// subject returns that of a key in the stream.
func (b Bucket) subject(key string) string { return "$KV." + b.Name + "." + key }

// address returns the subject to which a key is written.
func (b Bucket) address(key string) string {
	if b.Domain == "" {
		return b.subject(key)
	}
	return "$JS." + b.Domain + ".API." + b.subject(key)
}

// explain names the bucket in an error. It is an outage, unless it is marked as permanent or the connection is closed.
func (b Bucket) explain(err error) error {
	switch denied := natscheck.Denied(b.Conn); {
	case err == nil, bolt.IsPermanent(err):
		return err
	case b.Conn.IsClosed():
		return b.fail("the connection is closed: it must outlive the topology, and reconnect (nats.MaxReconnects(-1))")
	case errors.Is(err, jetstream.ErrStreamNotFound):
		err = errors.New("it does not exist: create it, as with \"nats kv add\"")
	case errors.Is(err, context.DeadlineExceeded) && denied != nil:
		err = fmt.Errorf("no answer: %w", denied)
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("the server does not answer: %w", err)
	default:
		err = natscheck.Explain(err)
	}
	return bolt.Outage(fmt.Errorf("natskv: bucket %s: %w", b.Name, err))
}

// fail returns an error that fails the job.
func (b Bucket) fail(format string, args ...any) error {
	return bolt.Permanent(fmt.Errorf("natskv: bucket %s: %s", b.Name, fmt.Sprintf(format, args...)))
}

const (
	operationHeader = "KV-Operation"
	opDelete        = "DEL"
	opPurge         = "PURGE"
)

// isMarker reports whether a message says that its key has no value, as the clients of NATS decide that.
func isMarker(m *jsapi.Message) bool {
	if op := m.Header.Get(operationHeader); op != "" {
		return op == opDelete || op == opPurge
	}
	return m.Header.Get(jetstream.MarkerReasonHeader) != ""
}
