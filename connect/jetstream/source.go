package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// A Message is one message of a stream: read by a source, or to be published by a sink.
type Message struct {
	Subject string
	// Data is the payload, or one line of it with Lines. A sink copies it.
	Data []byte
	// Header is nil if it has none, and is not to be changed. A source leaves out Nats-Expected-…, Nats-Rollup and Nats-TTL,
	// which were meant for its stream.
	Header nats.Header
	// ID is the message's id, the header Nats-Msg-Id: a stream drops a message whose id it took within its duplicate window.
	// A sink makes one if it is empty; see the package's comment. It also does for a message that was read, and reaches
	// the sink with the Seq, the Header and the ID that it came with. To keep that id, give it to a new Message.
	// If its Header was replaced, the ID counts as yours. A sink fails if the stream drops a copy with another subject
	// or header, or with other data and a header that has no Nats-Msg-Id.
	ID string
	// Seq is the number of the message in its stream. Of a message that has one a sink leaves out the headers that say how it
	// came there: Nats-Stream-Source, Nats-Batch-…, Nats-Scheduler, Nats-Schedule-Next, Nats-Incr and
	// Nats-Counter-Sources.
	Seq  uint64
	Time time.Time // when the stream took the message, in UTC; a sink ignores it
}

// A Column is a field of the tuples that Spout emits.
type Column byte

// The columns.
const (
	Subject Column = iota + 1 // the subject, a string
	Data                      // the message's data, or one line of it
	Seq                       // the sequence number in the stream, an integer
	Time                      // when the stream took the message
)

// A Source reads a JetStream stream. Messages and Spout make one, its chained methods set it up, and it is not to be changed
// once a topology runs. Its stream, Subjects, Ends, BySubject and Lines must stay the same in a deploy. Every task
// receives all selected messages and drops those of the others, so more tasks do not read faster.
//
// The type parameter is what New returns: a stream.Reader[Message], or a spout.Spout.
type Source[R any] struct {
	input
	task func(*input) R
}

// Messages returns a typed source that reads a stream from its first message on, and follows it for ever:
//
//	orders := stream.From(t, "orders", jetstream.Messages(nc, "ORDERS").Subjects("orders.eu.>"))
//
// It emits delete markers, which have the header Nats-Marker-Reason or KV-Operation. It passes over schedules, and
// emits the messages that they cause.
func Messages(nc *nats.Conn, name string) *Source[stream.Reader[Message]] {
	return &Source[stream.Reader[Message]]{
		input: input{nc: nc, stream: name},
		task:  func(in *input) stream.Reader[Message] { return &messageReader{task: task{input: in}} },
	}
}

// Spout returns the same source for a topology of rows. Its tuples have these columns in this order; without any they have
// all four: subject, data, sequence number and time.
//
//	b.Spout("orders", jetstream.Spout(nc, "ORDERS", jetstream.Data).Subjects("orders.eu.>")).Fields("order")
func Spout(nc *nats.Conn, name string, columns ...Column) *Source[spout.Spout] {
	columns = slices.Clone(columns)
	if len(columns) == 0 {
		columns = []Column{Subject, Data, Seq, Time}
	}
	return &Source[spout.Spout]{
		input: input{nc: nc, stream: name, columns: columns},
		task:  func(in *input) spout.Spout { return source.Spout(&messageReader{task: task{input: in}}, in.fill) },
	}
}

// fill appends the columns of a message.
func (in *input) fill(row *tuple.Row, m Message) {
	for _, c := range in.columns {
		switch c {
		case Subject:
			row.String(m.Subject)
		case Data:
			row.Bytes(m.Data)
		case Seq:
			row.Uint(m.Seq)
		case Time:
			row.Time(m.Time)
		}
	}
}

// Subjects restricts what is read to some subjects, in which "*" stands for a token and a final ">" for the rest.
// A message that several of them select is read once. A filter that can select nothing of the stream is ErrUnfit.
func (s *Source[R]) Subjects(filters ...string) *Source[R] {
	s.subjects = slices.Clone(filters)
	return s
}

// Domain names the JetStream domain of the stream. The default is that of the server to which the connection leads.
// For a stream of another account it is the NAME under which that account's API is imported as $JS.NAME.API.>.
func (s *Source[R]) Domain(name string) *Source[R] { s.domain = name; return s }

// AllowGaps declares that messages may be lost: those that expire, are purged or are deleted before they are read are passed
// over, and a stream with max_msgs_per_subject is accepted. It may be added to a topology
// that has failed with a MissingError, which then goes on from its log.
//
// A restored task must still emit again what it emitted after its snapshot. If such a message is gone, tasks that have
// received it report a divergence.
func (s *Source[R]) AllowGaps() *Source[R] { s.gaps = true; return s }

// From begins with a sequence number.
func (s *Source[R]) From(seq uint64) *Source[R] { s.from = seq; return s }

// Since leaves out the messages that the stream took before t. A restored task keeps the time that it had.
func (s *Source[R]) Since(t time.Time) *Source[R] { s.since = t; return s }

// Ends ends the input with the last message that there is when the first task opens. Each task stores that end
// before it emits. One that opens later in another process also reads its share of the messages that have come since.
func (s *Source[R]) Ends() *Source[R] { s.ends = true; return s }

// Endless reports whether the source never ends; see stream.Source.
func (s *Source[R]) Endless() bool { return !s.ends }

// BySubject gives all messages of a subject to one task. The default spreads them evenly.
func (s *Source[R]) BySubject() *Source[R] { s.bySubject = true; return s }

// Lines emits a message, or a tuple, for each line of a message's data, without its line feed. Empty lines are skipped. The
// default is one for each message.
//
// If a message has an ID, that of a line is the same with "#" and the offset of the line's first byte, such as "k#0" and "k#12".
// Its Header has the message's id as Askback-Line-Of, and no Nats-Msg-Id.
func (s *Source[R]) Lines() *Source[R] { s.lines = true; return s }

// Purge removes from the stream the messages that have been read and that no restored task needs again: those of the subjects that are read, also
// before From or Since. Without it the
// stream is emptied by its own limits only, and is full, or forgets messages that were not read. The messages go some minutes after they were read, on a server that syncs its disk
// late. One task reads then, which must be the stream's only reader. It needs a strategy that keeps a log of spouts: none is refused.
// The user must be allowed to publish to $JS.API.STREAM.PURGE and the stream's name.
// Purge would cancel a schedule among the subjects that are read, so the source fails with ErrUnfit when it meets one.
func (s *Source[R]) Purge() *Source[R] { s.purges = true; return s }

// Verify implements bolt.Verifier.
func (s *Source[R]) Verify(under bolt.Strategy) error { return s.verify(under) }

// New returns the reader of one task.
func (s *Source[R]) New() R { return s.task(&s.input) }

// input is what the tasks of a source share.
type input struct {
	nc       *nats.Conn
	domain   string
	stream   string
	subjects []string
	from     uint64    // 0: not given
	since    time.Time // zero: not given
	ends     bool

	bySubject, lines bool
	purges, gaps     bool
	columns          []Column // of rows

	mu   sync.Mutex
	span *span // decided once: all tasks, and all incarnations in this process, share it

	opened sync.Map // the indexes of the tasks that have got it
}

// openTimeout limits what Open asks of the server.
const openTimeout = 5 * time.Second

// open decides what is read, once. An error is not kept: the next incarnation tries again.
func (in *input) open() (span, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.span != nil {
		return *in.span, nil
	}
	if err := in.check(); err != nil {
		return span{}, bolt.Permanent(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	decided, err := in.decide(ctx)
	if err != nil {
		err = fmt.Errorf("jetstream: open stream %s: %w", in.stream, err)
		if final(err) {
			return span{}, bolt.Permanent(err)
		}
		return span{}, bolt.Outage(err)
	}
	in.span = &decided
	return decided, nil
}

// verify refuses a strategy under which nobody knows which messages are needed again.
func (in *input) verify(under bolt.Strategy) error {
	if in.purges && under.Name == strategy.None.String() {
		return fmt.Errorf("jetstream: source of stream %s: under the strategy %s no log says which messages are read for good: leave out Purge, or take another strategy", in.stream, under.Name)
	}
	return nil
}

// check finds settings that cannot work.
func (in *input) check() error {
	if in.nc == nil {
		return errors.New("jetstream: no connection: give one of nats.Connect")
	}
	if in.stream == "" || strings.ContainsAny(in.stream, " .*>/\\\t\r\n") {
		return fmt.Errorf("jetstream: %.80q is not the name of a stream", in.stream)
	}
	if strings.ContainsAny(in.domain, " .*>\t\r\n") {
		return fmt.Errorf("jetstream: %.80q is not the name of a domain", in.domain)
	}
	if in.from > 0 && !in.since.IsZero() {
		return errors.New("jetstream: From and Since are both given: choose one")
	}
	for _, filter := range in.subjects {
		if !natscheck.ValidFilter(filter) {
			return fmt.Errorf("jetstream: subject %.80q: want tokens between dots, * for one, > for the rest", filter)
		}
	}
	for _, c := range in.columns {
		if c < Subject || c > Time {
			return fmt.Errorf("jetstream: there is no column %d", c)
		}
	}
	return nil
}

// selects reports whether one of the source's subjects selects a subject.
func (in *input) selects(subject string) bool {
	return len(in.subjects) == 0 || slices.ContainsFunc(in.subjects, func(filter string) bool { return meets(filter, subject, false) })
}

// meets reports whether a filter selects a subject. With wild that is a filter too, and any of its subjects will do.
func meets(filter, subject string, wild bool) bool {
	for filter != ">" && !(wild && subject == ">") {
		want, filterRest, filterMore := strings.Cut(filter, ".")
		got, subjectRest, subjectMore := strings.Cut(subject, ".")
		if want != "*" && want != got && !(wild && got == "*") || filterMore != subjectMore {
			return false
		}
		if !filterMore {
			break
		}
		filter, subject = filterRest, subjectRest
	}
	return true
}

// key returns the number whose remainder decides the task of a message. A restored task must decide alike, so the hash is
// tuple's, which is the same for ever.
func (in *input) key(m *message) uint64 {
	if in.bySubject {
		return tuple.Hash([]byte(m.subject))
	}
	return m.seq
}
