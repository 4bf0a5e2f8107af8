package journal

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unsafe"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
)

// A SubjectSource takes the messages of a core NATS subject. Subscribe makes one, its chained methods set it up,
// and it is not to be changed once a topology runs.
type SubjectSource[T any] struct {
	*connect.Source[T]
	set *webhook
}

// A subscription is the settings that a SubjectSource has beyond those of a webhook.
type subscription struct {
	conn           *nats.Conn
	subject, queue string
	acknowledges   bool
	allowsGaps     bool
	enrich         func(v unsafe.Pointer, m Message) // may be nil
}

// subjectWindow is the default of Options.Window for a subject. It is shorter than that of a webhook, since the
// journal must hold one Window of traffic.
const subjectWindow = 2 * time.Minute

// Subscribe returns a source of the values that are published to a core NATS subject. In the subject, "*" stands
// for a token and a final ">" for the rest. Its first token is a name, and none of NATS's own, such as $SYS.
// The manual is docs/connect/nats.md.
//
//	orders := stream.From(t, "orders", journal.Subscribe(nc, "orders.>", format.JSON[Order]()))
//
// The source stores each message in a journal, which a local run keeps in its directory and a cluster on its
// servers. From there on each message takes effect exactly once. The subscription outlasts restarts of the task,
// and backpressure does not hold it up. The server of nc needs no JetStream. The connection must outlive the
// topology, and reconnect (nats.MaxReconnects(-1)).
//
// Core NATS delivers a message at most once. So these are lost, unless their publishers repeat them; see Acknowledge:
//
//   - those that are published while the job does not run. It logs when it has subscribed;
//   - those that are published while nc is disconnected or silent, or its user may not subscribe. That is an outage,
//     after which the source warns with the times;
//   - those that find Options.MaxPending bytes waiting for the journal. That fails the job; see AllowGaps;
//   - without a report, those that the process has received and not stored when it is killed, those behind a broken
//     link between two servers, and those that a deny permission hides from an allowed wildcard.
//
// The source repeats no message, unless a write to the journal stays in doubt for longer than Options.Window. To
// learn of refusals it reads the errors of nc before its error handler does, which still gets them all.
//
// A message that f cannot decode fails the topology, unless the source declares Drop or DeadLetters[[]byte].
//
// One task reads the journal. On a cluster, further tasks subscribe in the same queue group once the journal has a
// message, and so keep receiving while a worker is lost. Messages that different tasks receive have no order.
// They find the journal by the name of the source, so set Options.Stream if you may rename that.
func Subscribe[T any](nc *nats.Conn, subject string, f format.Format[T]) *SubjectSource[T] {
	set := &webhook{format: source.FormatOf(f), subscription: &subscription{conn: nc, subject: subject}}
	untyped := connect.NewSource(set.openSubject)
	return &SubjectSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

// Messages is Subscribe for whole messages, with their subjects, reply subjects and headers.
func Messages(nc *nats.Conn, subject string) *SubjectSource[Message] {
	ignoreData := format.Func(func([]byte) (Message, error) { return Message{}, nil }, nil)
	return Subscribe(nc, subject, ignoreData).Enrich(func(v *Message, m Message) { *v = m })
}

// Enrich calls f for each decoded value with the message that brought it. F must give the same result whenever it
// is called, for a restored task calls it again.
func (s *SubjectSource[T]) Enrich(f func(v *T, m Message)) *SubjectSource[T] {
	s.set.subscription.enrich = nil
	if f != nil {
		s.set.subscription.enrich = func(v unsafe.Pointer, m Message) { f((*T)(v), m) }
	}
	return s
}

// Queue subscribes in a queue group, whose other members then get a part of the messages. The default is a group
// that only the tasks of this source are in, so the job gets all messages. So does a local run from a copy of its
// directory. A copy of a cluster's store has the same default, so give one of the two jobs a group.
func (s *SubjectSource[T]) Queue(group string) *SubjectSource[T] {
	s.set.subscription.queue = group
	return s
}

// Acknowledge answers each request with "+OK" when the journal has it on the disk, or with "-ERR" and a reason.
// Requests with the same header Nats-Msg-Id, subject and data are stored once within Options.Window. So a publisher
// that sets this header, and repeats each request until it gets "+OK", neither loses nor doubles a message.
//
// Each message with that header takes one round trip to the journal. Message.Reply is empty. A local run needs a
// directory.
func (s *SubjectSource[T]) Acknowledge() *SubjectSource[T] {
	s.set.subscription.acknowledges = true
	return s
}

// AllowGaps continues with a warning when messages were dropped because the journal was full, away or too slow.
func (s *SubjectSource[T]) AllowGaps() *SubjectSource[T] {
	s.set.subscription.allowsGaps = true
	return s
}

// Journal sets the options of the journal. Three defaults differ from those of Open: Stream is made of the names of
// the topology and the source, Window is two minutes, and MaxPending is 64 MiB. MaxBody does not apply.
//
// A message is deleted when no restore needs it and Window has passed. MaxBytes, 1 GiB by default, must therefore
// hold one Window of traffic and the job's backlog. Data takes a third more room there than in a message.
func (s *SubjectSource[T]) Journal(o Options) *SubjectSource[T] {
	s.set.journal = o
	return s
}

// RiskDuplicates is that of a WebhookSource.
func (s *SubjectSource[T]) RiskDuplicates() *SubjectSource[T] {
	s.set.riskDuplicates = true
	return s
}

// Endless reports that the source never ends; see stream.Source.
func (*SubjectSource[T]) Endless() bool { return true }

// DisplayName names what the source reads, for the web UI.
func (s *SubjectSource[T]) DisplayName() string { return s.set.label() }

// LagUnit returns "batches"; see stream.Source. The journal stores messages that arrive together as one batch.
func (*SubjectSource[T]) LagUnit() string { return "batches" }

func (w *webhook) openSubject(task bolt.Task) (connect.Input[source.InPlace, position], error) {
	if err := cmp.Or(w.checkSubscription(), w.checkJournal(task)); err != nil {
		return nil, bolt.Permanent(fmt.Errorf("journal: %s: %w", w.label(), err))
	}
	if err := checkSubject(w.subscription.subject); err != nil {
		return nil, bolt.Permanent(err)
	}
	return &input{set: w, task: task}, nil
}

// maxQueue keeps a subscription within a line of the protocol; see maxSubject.
const maxQueue = 80

func (w *webhook) checkSubscription() error {
	s := w.subscription
	switch {
	case s.conn == nil:
		return errors.New("there is no connection: give one of nats.Connect")
	case len(s.queue) > maxQueue || strings.ContainsAny(s.queue, " \t\r\n"):
		return fmt.Errorf("queue group %.80q: want at most %d bytes, without white space", s.queue, maxQueue)
	case w.journal.MaxPending < 0:
		return errors.New("MaxPending is negative: want 0 (the default) or more")
	case w.format.Of == nil:
		return errors.New("the format is nil: give one such as format.JSON")
	}
	_, err := w.format.NewDecoder()
	return err
}

// subjectOptions returns those of a subject's journal. The subscriber bounds the waiting messages itself.
func subjectOptions(o Options) Options {
	if o.Window <= 0 {
		o.Window = min(subjectWindow, cmp.Or(o.MaxAge, math.MaxInt64))
	}
	o.MaxBody = 0
	o.MaxPending = 0
	return o
}
