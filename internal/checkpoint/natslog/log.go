package natslog

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// A Log is one topology's task log in a JetStream stream. It is safe for concurrent use, and has no goroutine of its
// own but the timers of Recheck; the connection remains the caller's.
type Log struct {
	nc   *nats.Conn
	js   jetstream.JetStream
	opt  Options
	name string // of the stream

	rested   map[string]msgid.Incarnation // see Rested
	instance string                       // Life.Instance
	other    *PlanError                   // see OtherPlan

	stream   streamFacts
	sync     syncMarks
	witness  witness
	rechecks rechecks
	editing  sync.Mutex // held while the metadata are read and written back
	patience patience
	window   jsapi.Window
	readers  chan struct{} // has one for each file that is being read
}

var _ checkpoint.Log = (*Log)(nil)

// Open returns the log of a topology. It makes the stream if it does not exist (but see Options.Attach), and otherwise
// checks that the stream can serve as a log: see ConfigError. It calls Stamp, unless the caller may only read the log
// (Options.Attach) or may yet reject it (Options.AnyPlan).
func Open(ctx context.Context, nc *nats.Conn, opt Options) (*Log, error) {
	l, err := attach(nc, opt)
	if err != nil {
		return nil, err
	}
	if err := l.open(ctx, true); err != nil || opt.Attach || opt.AnyPlan {
		return l, err
	}
	return l, l.Stamp(ctx)
}

// attach returns a log whose stream need not exist.
func attach(nc *nats.Conn, opt Options) (*Log, error) {
	if err := opt.check(); err != nil {
		return nil, err
	}
	return newLog(nc, jsapi.Client(nc, opt.Domain), opt), nil
}

func newLog(nc *nats.Conn, js jetstream.JetStream, opt Options) *Log {
	l := &Log{nc: nc, js: js, opt: opt, name: StreamName(opt.Prefix, opt.Topology), readers: make(chan struct{}, filesAtOnce)}
	l.sync.init(nc, opt)
	l.witness = witness{turn: make(chan struct{}, 1), passed: map[msgid.Alias]passed{}}
	l.stream.label = Label{Format: stored.Format, Plan: opt.Plan, Messages: opt.Plan, Layout: opt.Layout, Program: opt.Program}
	return l
}

// Stream returns the name of the JetStream stream.
func (l *Log) Stream() string { return l.name }

// expectHeader makes an append a compare-and-set on the last sequence number of its subject.
const expectHeader = "Nats-Expected-Last-Subject-Sequence"

// headroom is the part of the server's max_payload that is left for the header, generously.
const headroom = 256

// MaxEntry implements checkpoint.Log: the server's max_payload, less the header.
func (l *Log) MaxEntry() int { return max(int(l.nc.MaxPayload())-headroom, 0) }

// Append implements checkpoint.Log. It is one request and its reply.
func (l *Log) Append(ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	fail := func(err error) (checkpoint.Pos, error) {
		return 0, fmt.Errorf("write to task log %s: %w", l.name, err)
	}
	if most := l.MaxEntry(); len(data) > most {
		return fail(fmt.Errorf("%w: %d bytes, at most %d; raise the server's max_payload", checkpoint.ErrTooLarge, len(data), most))
	}
	if err := l.rechecks.verdict(alias); err != nil {
		return fail(err)
	}
	seen := l.sync.newest()
	m := nats.Msg{
		Subject: l.subject(alias),
		Header:  nats.Header{expectHeader: {strconv.FormatUint(uint64(expect), 10)}},
		Data:    data,
	}
	if expect == checkpoint.End {
		m.Header = nil
	}
	var ack jetstream.PubAck
	reply, err := l.request(ctx, &m)
	if err == nil {
		err = jsapi.Decode(reply, &ack)
	}
	switch {
	case err != nil && l.overlooked(err, expect):
		return fail(fmt.Errorf("%w (%w)", l.requestError(ctx, err), checkpoint.ErrOverlooked))
	case err != nil:
		return fail(l.requestError(ctx, err))
	case ack.Stream != l.name:
		return fail(fmt.Errorf("stream %q listens to the log's subject %s; delete it", ack.Stream, m.Subject))
	}
	pos := checkpoint.Pos(ack.Sequence)
	l.sync.note(seen, pos)
	return pos, nil
}

// Purge implements checkpoint.Log.
func (l *Log) Purge(ctx context.Context, alias msgid.Alias, below checkpoint.Pos) error {
	if below <= 1 {
		below = 1 // to JetStream 0 means the whole stream
	}
	return l.purge(ctx, map[string]any{"filter": l.subject(alias), "seq": uint64(below)})
}

func (l *Log) purge(ctx context.Context, request map[string]any) error {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	if err := l.api().Ask(ctx, "STREAM.PURGE", request, &struct{}{}); err != nil {
		return fmt.Errorf("purge task log %s: %w", l.name, l.requestError(ctx, err))
	}
	return nil
}

// subject returns where alias's entries are: "askback.wordcount.log.count.3".
func (l *Log) subject(alias msgid.Alias) string {
	if task, id, ok := checkpoint.FileOf(alias); ok {
		return l.filesOf(task) + id.String()
	}
	return l.root(l.instance) + alias.String()
}

// limit gives an operation the default time limit, unless ctx has its own, and ends it when the connection breaks: requests
// under way then will not be answered. Waiting for the time limit would stop the task's output for seconds.
func (l *Log) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return l.connected(context.WithTimeout(ctx, l.timeout(ctx)))
}

func (l *Log) timeout(ctx context.Context) time.Duration {
	if until, ok := ctx.Deadline(); ok {
		return time.Until(until)
	}
	return l.opt.Timeout
}

// connected calls cancel when the connection breaks, and returns its arguments.
func (l *Log) connected(limited context.Context, cancel context.CancelFunc) (context.Context, context.CancelFunc) {
	broken := l.nc.StatusChanged(nats.RECONNECTING, nats.DISCONNECTED)
	go func() {
		select {
		case <-broken:
			cancel()
		case <-limited.Done():
		}
		l.nc.RemoveStatusListener(broken)
	}()
	return limited, cancel
}

// requestError turns the error of a request into one of package checkpoint.
func (l *Log) requestError(ctx context.Context, err error) error {
	if e, refused := errors.AsType[*jetstream.APIError](err); refused {
		return (*apiError)(e).classify()
	}
	switch e, refused := errors.AsType[*jsapi.StatusError](err); {
	case refused && !strings.HasPrefix(e.Status, "5") && e.Status != "429":
		return err
	case refused, errors.Is(err, jsapi.ErrUnreadable):
		return unanswered(err)
	case errors.Is(err, nats.ErrMaxPayload):
		return fmt.Errorf("%w: %w", checkpoint.ErrTooLarge, err)
	}
	l.sync.doubt()
	if errors.Is(err, nats.ErrNoResponders) && l.isGone(ctx) {
		return fmt.Errorf("%w: stream %s does not exist", checkpoint.ErrGone, l.name)
	}
	return fmt.Errorf("%w: %w", checkpoint.ErrUnknown, err)
}

// isGone reports whether the stream does not exist, and not only has no listener because the server has yet to load it.
func (l *Log) isGone(ctx context.Context) bool {
	ctx, end := l.limit(ctx)
	defer end()
	ctx, cancel := context.WithTimeout(ctx, l.patience.get()) // no server answers while a leader is elected
	defer cancel()
	_, err := l.js.Stream(ctx, l.name)
	return errors.Is(err, jetstream.ErrStreamNotFound)
}

// An apiError is JetStream's.
type apiError jetstream.APIError

func (e *apiError) Error() string {
	return fmt.Sprintf("JetStream error %d: %s", e.ErrorCode, e.Description)
}

// JetStream's error codes with a meaning for a log.
const (
	codeStreamNotFound      = 10059
	codeWrongLastSequence   = 10071
	codeWrongLastSequenceIn = 10164 // another append to the subject is being made
	codeMessageTooLarge     = 10054
)

// classify turns e into an error of package checkpoint.
func (e *apiError) classify() error {
	switch remedy, kind := natscheck.Lack(int(e.ErrorCode)); kind {
	case natscheck.ErrNoRoom:
		if strings.Contains(e.Description, "maximum bytes") {
			remedy = `give it more room: on a cluster with "askback task-log NAME SIZE", else by the stream's max_bytes`
		}
		return fmt.Errorf("%w: %w; %s", checkpoint.ErrFull, e, remedy)
	case natscheck.ErrNoJetStream, natscheck.ErrNoStore: // a running server may get it
		return fmt.Errorf("%w: %w: %s (%w)", checkpoint.ErrUnknown, kind, remedy, e)
	}
	switch e.ErrorCode {
	case codeWrongLastSequence, codeWrongLastSequenceIn:
		return fmt.Errorf("%w: %w", checkpoint.ErrConflict, e)
	case codeStreamNotFound:
		return fmt.Errorf("%w: %w", checkpoint.ErrGone, e)
	case codeMessageTooLarge:
		return fmt.Errorf("%w: %w; raise the stream's max_msg_size", checkpoint.ErrTooLarge, e)
	}
	// There is no leader yet, or more than max_buffered_size waits for the stream (429). Both pass,
	// and a writer pauses before it tries again.
	if e.Code == 503 || e.Code == 500 || e.Code == 429 {
		return fmt.Errorf("%w: %w", checkpoint.ErrUnknown, e)
	}
	return e
}

// defaultTimeout limits an operation whose context has no deadline.
const defaultTimeout = 5 * time.Second
