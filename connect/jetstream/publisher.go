package jetstream

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// A publisher publishes the messages of one task. It is the core of both forms. This file has its life,
// flight.go the messages on their way, readback.go how it learns what the stream has, ledger.go
// what it has learnt, and rival.go how it notices another job.
//
// Invariant: a message that was taken and is not pending is in the stream, or its tuple has failed.
type publisher struct {
	sink.Runtime
	SinkConfig
	run      *run
	task     bolt.Task
	unfit    error    // why no message can be made
	id       msgid.ID // of the next value
	original stamp    // of the message from which that value was read, if it keeps its ID; see passOn

	origin   origin // of its messages
	cut      cut    // of the savepoint, while the task is pending or unproven
	unproven bool   // it has taken over, and is yet to see that no other job has published since the cut
	again    bool   // it has begun with --write-again
	left     bool   // a savepoint was taken since its last message
	failed   error  // why it must not continue, as when it has read a message of a later plan
	recent   sink.Recent
	watch    watch
	sweep    sweep
	witness  witness
	past     pastIDs

	prepared    bolt.Context // until the stream is checked
	unrecovered []byte       // the snapshot of a task that is away

	leader  *streamLeader
	js      jetstream.JetStream
	pending []outgoing // in the order of their tuples
	held    int        // so many of the last pending messages are yet to be sent again
	heard   time.Time  // when the sink began to wait, or last got on: Timeout counts from here

	rollsUp bool // a message had Nats-Rollup
	chain   chain

	ledger    *ledger
	signature uint64 // see mark
	begun     bool   // it is decided which ledger counts
	unmarked  *unmarked
	adopted   instant   // when it was decided: this incarnation was the newest then
	rivalled  time.Time // until when the incarnation before may publish without having noticed this one

	// What the server has said last.
	ahead       instant       // how far its clock is
	window      time.Duration // the stream's duplicate window
	maxSize     int           // the stream's max_msg_size
	keepsLast   bool          // it has max_msgs_per_subject
	blockLength uint64        // see blockOf
	server      string        // its id
	domain      string        // the stream's; Domain may only name the import of another account
	denied      bool          // the stream must not be read
}

// A run is what the tasks of one factory, and all their incarnations in this process, share.
type run struct {
	resendAfter time.Duration // an acknowledgement that has not come by then may be lost
	// headersRefused is set when the stream has refused a message among others. From then on those with
	// headers that the server acts on go alone.
	headersRefused atomic.Bool

	mu sync.Mutex
	// js has a goroutine, which ends with the connection. The client library's way to end it sooner
	// (CleanupPublisher) may leave it behind for ever if it comes soon after the first message.
	js jetstream.JetStream
	// ended has the ledger of each task's last incarnation. With it the next one knows what was
	// published even where the stream has not kept it.
	ended map[taskName]endedTask
	end   sighting // of the stream, when the first task began
}

// A taskName tells a task from that of another plan in the same process.
type taskName struct {
	topology string
	alias    msgid.Alias
}

type endedTask struct {
	from   msgid.Incarnation
	ledger *ledger
}

func newRun() *run { return &run{resendAfter: 2 * time.Second, ended: map[taskName]endedTask{}} }

func (r *run) publisher(of *streamLeader) jetstream.JetStream {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.js == nil {
		// The sinks bound what is in flight themselves; the client forgets a message some time after a sink has given
		// it up.
		r.js = jsapi.Client(of.Conn, of.Domain,
			jetstream.WithPublishAsyncMaxPending(1<<30), jetstream.WithPublishAsyncTimeout(2*r.resendAfter))
	}
	return r.js
}

// firstEnd returns where the stream ended when it was first asked.
func (r *run) firstEnd(now *jetstream.StreamInfo) sighting {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.end.at == 0 {
		r.end = sighting{seq: now.State.LastSeq, at: instantOf(now.TimeStamp)}
	}
	return r.end
}

// inherit returns the ledger of the incarnation just before a task's, if that has ended here, or else an empty one.
func (r *run) inherit(t bolt.Task) *ledger {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.ended[taskName{t.Topology, t.Alias}]
	delete(r.ended, taskName{t.Topology, t.Alias})
	if b.ledger != nil && b.from+1 == t.Incarnation {
		return b.ledger
	}
	return newLedger(t)
}

func newLedger(t bolt.Task) *ledger {
	first := t.Incarnation <= 1
	return &ledger{Topology: t.Topology, Run: t.Run, first: first, stale: !first, Blind: !first}
}

// Verify refuses settings that cannot work, and a strategy under which messages would be dropped.
func (s *publisher) Verify(of bolt.Strategy) error { return errors.Join(s.unfit, s.verify(of)) }

// Identify implements stream.Identifier.
func (s *publisher) Identify(id msgid.ID) { s.id = id }

// Prepare checks that the stream is there and fit.
func (s *publisher) Prepare(ctx bolt.Context) error {
	if err := cmp.Or(s.unfit, s.normalize()); err != nil {
		return bolt.Permanent(err)
	}
	s.task, s.recent = ctx.Task(), sink.Recent{}
	if s.Attach(ctx, "jetstream", s); s.AtLeastOnce {
		s.Void()
	}
	// Where an id may come again with another tuple, to skip by it would lose that tuple. InFlight stays
	// as it is: verify has made sure of snapshots, and these wait for all acknowledgements.
	if under := s.task.Strategy; under.Name != "" && !under.KeepsIDs() {
		s.AtLeastOnce = true
	}
	s.Noted(s.Moved()) // the savepoint tells where its messages begin
	s.WhenIdle(s.settleLinks)
	s.ledger = s.run.inherit(s.task)
	s.leader = newStreamLeader(s.Conn, s.Domain, s.Stream)
	s.js = s.run.publisher(s.leader)
	if s.prepared = ctx; s.Moved() && s.OnProbation() { // only its state tells whether it may be away
		return nil
	}
	return s.Try(s.Context(), s.connect)
}

// connect checks the stream, once.
func (s *publisher) connect(within context.Context) error {
	ctx := s.prepared
	if s.prepared = nil; ctx == nil {
		return nil
	}
	switch err := s.patiently(within, s.check); {
	case err == nil:
		return nil
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return bolt.Permanent(fmt.Errorf("jetstream: stream %s: %w: create it first", s.Stream, err))
	case hopeless(err):
		return bolt.Permanent(fmt.Errorf("jetstream: stream %s: %w%s", s.Stream, err, remedy(err)))
	case s.Domain != "" && errors.Is(err, nats.ErrNoResponders):
		return bolt.Outage(fmt.Errorf("jetstream: stream %s: %w: no server of domain %s can be reached; "+
			"is that its name, or is $JS.%[3]s.API.> imported from the stream's account?", s.Stream, err, s.Domain))
	default:
		return bolt.Outage(fmt.Errorf("jetstream: stream %s: %w", s.Stream, natscheck.Explain(s.forbidden(err, s.leader.Subject("STREAM.INFO")))))
	}
}

// check notes what a task must know of the stream when it begins, and refuses a subject that is not the stream's.
func (s *publisher) check(ctx context.Context, info *jetstream.StreamInfo) error {
	if err := s.checkReadable(ctx, info); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s.run.firstEnd(info)
	s.witness.server = s.Conn.ConnectedServerId()
	if l := s.ledger; l.first && !l.Placed {
		l.Placed, l.Start, l.Seen, l.Sure, l.Server = true, info.State.LastSeq, info.State.LastSeq, instantOf(info.TimeStamp), s.memoryOf(info)
		s.server = s.Conn.ConnectedServerId()
	}
	if s.Subject == "" {
		return nil
	}
	name, err := s.js.StreamNameBySubject(ctx, s.Subject)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return fmt.Errorf("%w: subject %s is not one of its subjects %q: add it, or import it from another account "+
			"under its own name", ErrUnfit, s.Subject, info.Config.Subjects)
	} else if err == nil && name != s.Stream {
		return fmt.Errorf("%w: subject %s is stream %s's", ErrUnfit, s.Subject, name)
	}
	return err
}

// Recover takes the ledger of a snapshot, or the inherited one if that knows as much, and reads the stream back from
// where it ends.
func (s *publisher) Recover(data []byte) error {
	switch s.Noted(true); {
	case s.AtLeastOnce:
		s.restoreRelic(data)
		return s.witness.lost
	case s.Pending != nil:
		return s.restoreCut(data)
	case s.Away():
		s.unrecovered = slices.Clone(data)
		return nil
	}
	if len(data) == 0 { // of release 0.1
		s.begin(true)
	} else if l, err := decodeLedger(data, s.task.Drained); err != nil {
		return bolt.Permanent(fmt.Errorf("jetstream: stream %s: %w", s.Stream, err))
	} else if l.Topology != s.task.Topology || s.task.Run != 0 && s.task.Run != l.Run {
		s.begin(false) // of the plan before a change, whose channels have ended
	} else {
		if !s.ledger.Placed || s.task.Incarnation <= 1 || s.ledger.Run != l.Run || !s.ledger.rewind(l.Snapshots) {
			s.ledger = l
		}
		s.adopt(l.Unmarked)
	}
	// Now, since the stream may remove messages until a tuple comes. What is left is read then, in a
	// call that can be ended.
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	if s.ledger.stale || len(s.ledger.Unanswered) > 0 {
		_ = s.look(ctx)
	}
	return s.witness.lost // an error here leaves a drained log as it is, which --write-again needs
}

// Occupy is that of sink.Capabilities. The messages are the position, so there is nothing to commit. But the
// snapshot that follows tells where they begin, and which server remembers them if they are removed.
func (s *publisher) Occupy(ctx context.Context) error {
	_, err := s.WrittenIDs(ctx) // the task must hear of what it has to check before it asks for the snapshot
	return err
}

// begin goes on without the ledger of a snapshot. Unmarked reports whether there is one of release 0.1.
func (s *publisher) begin(unmarked bool) {
	if s.begun {
		return
	}
	if s.task.Incarnation > 1 && !s.ledger.rewind(0) || s.task.Incarnation <= 1 && unmarked {
		s.ledger = newLedger(s.task)
		s.ledger.first, s.ledger.stale = false, true
	}
	s.adopt(unmarked)
}

// adopt makes the ledger the one that counts.
func (s *publisher) adopt(searches bool) {
	s.begun, s.adopted = true, s.now()
	s.signature = s.signatureOf(s.ledger.Run)
	s.origin = s.ownOrigin()
	s.failed = cmp.Or(s.failed, s.Expect(s.ledger.Sums, skipsNothing))
	s.watch.on = s.Moved() || s.task.Incarnation > 1 // no snapshot tells whether it has left a savepoint
	s.watch.opens = s.watch.on
	if left := s.ledger.Unswept; left != nil && s.mustReadBack() {
		s.startSweep(*left)
	}
	if searches || !rules.Rules(s.task.Rules).MarksMessages() && s.task.Incarnation > 1 {
		s.unmarked = &unmarked{searched: map[msgid.Channel]bool{}, ids: map[uint64]bool{}}
	}
	if !s.ledger.first {
		s.rivalled = time.Now().Add(s.window)
	}
}

// Checkpoint waits until all that the snapshot covers is acknowledged: that is not consumed again.
func (s *publisher) Checkpoint() ([]byte, error) {
	if s.Pending != nil {
		return json.Marshal(s.cut)
	}
	if err := s.settle(s.Context(), 0); err != nil {
		return nil, err
	}
	if s.AtLeastOnce {
		data, err := s.blankLedger()
		return data, cmp.Or(s.failed, err)
	}
	s.begin(false)
	if err := s.giveWay(); err != nil {
		return nil, err
	}
	if s.ledger.stale && !s.ledger.Placed {
		ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
		defer cancel()
		_ = s.look(ctx) // else the first tuple has it done
	}
	s.ledger.cover()
	s.ledger.Unswept = s.sweep.rest()
	s.ledger.Unmarked = s.unmarked != nil && (len(s.unmarked.searched) == 0 || !rules.Rules(s.task.Rules).MarksMessages())
	data, err := s.current().encode()
	return data, cmp.Or(s.failed, err)
}

// blankLedger is the snapshot under AtLeastOnce. It begins at the stream's end, so a later run without
// that option ignores all earlier messages: their ids may stand for other tuples. An empty snapshot
// is safe too, but has that run search the stream as for release 0.1, which may end in a refusal.
func (s *publisher) blankLedger() ([]byte, error) {
	info, err := s.describe(context.Background())
	if err != nil {
		s.failIfUnfit(err)
		return nil, nil
	}
	l := ledger{Topology: s.task.Topology, Run: cmp.Or(s.task.Run, s.Run), Placed: true, Relic: s.renewRelic(info),
		Seen: info.State.LastSeq, Sure: instantOf(info.TimeStamp), Server: s.memoryOf(info)}
	return l.encode()
}

// current returns the ledger for a snapshot, as of now if the server answers.
func (s *publisher) current() *ledger {
	if s.ledger.stale || len(s.ledger.Unanswered) > 0 {
		return s.ledger
	}
	info, err := s.describe(context.Background())
	if err != nil {
		s.failIfUnfit(err)
		return s.ledger
	}
	s.checkAtSnapshot(info)
	s.ledger.LastBy = s.relic(info).By
	if s.ledger.Doubt == nil {
		s.ledger.Server, s.server = s.memoryOf(info), s.Conn.ConnectedServerId()
	}
	// A restored task need not read what others have published since this one's last message. This one
	// must: it may have been replaced, and then its snapshot is not stored.
	l := *s.ledger
	if info.State.LastSeq == l.Seen || info.State.LastSeq > l.Seen && time.Now().After(s.rivalled) && !s.left {
		l.Seen, l.Sure = info.State.LastSeq, instantOf(info.TimeStamp)
	}
	return &l
}

// WrittenIDs is that of gather.Capabilities.
func (s *publisher) WrittenIDs(ctx context.Context) (msgid.Set, error) {
	if s.AtLeastOnce || s.Pending != nil {
		return msgid.Set{}, nil
	}
	if s.begin(false); s.ledger.stale {
		if err := s.settle(ctx, 0); err != nil {
			return msgid.Set{}, err
		}
		if err := s.patiently(ctx, s.readBack); err != nil {
			return msgid.Set{}, bolt.Outage(fmt.Errorf("jetstream: read stream %s back: %w", s.Stream, natscheck.Explain(err)))
		}
	}
	if s.ledger.Doubt != nil && s.Parked() { // the next incarnation is away, so the savepoint has the doubt
		return msgid.Set{}, bolt.Outage(fmt.Errorf("stream %s: %w", s.Stream, ErrUnsure))
	}
	// The duplicate window knows an unanswered message only by the id that it has in this plan.
	written := s.ledger.Stored.Clone()
	for id := range s.ledger.Unanswered {
		written.AddID(msgid.ID(id))
	}
	if s.unmarked == nil || rules.Rules(s.task.Rules).MarksMessages() || s.task.Parallel <= 1 && len(gather.Consumed(ctx)) <= 1 {
		return written, nil
	}
	if s.unmarked.ends == nil {
		if err := s.patiently(ctx, s.findEnds); err != nil {
			return msgid.Set{}, bolt.Outage(fmt.Errorf("jetstream: read stream %s back: %w", s.Stream, natscheck.Explain(err)))
		}
	}
	return written.Union(*s.unmarked.ends), nil
}

// UnsureOfWritten is gather.Capabilities.Unsure. Messages of release 0.1 with IDs of their own do not name
// their tuples.
func (s *publisher) UnsureOfWritten() bool {
	return !s.AtLeastOnce && s.ledger != nil && (s.ledger.Doubt != nil || s.unmarked != nil && s.unmarked.ends != nil && s.unmarked.ends.Empty())
}

// Finish waits for the last acknowledgements, and for the search for another job.
func (s *publisher) Finish(ctx context.Context, _ bolt.Emitter) error {
	if err := s.settle(ctx, 0); err != nil || s.AtLeastOnce || s.Pending != nil {
		return cmp.Or(err, s.failed)
	}
	s.searchOpening()
	if s.failed == nil {
		s.concludeSearch()
	}
	return s.failed
}

// Close leaves the ledger to the next incarnation.
func (s *publisher) Close() error {
	s.sweep.end()
	if s.ledger == nil || s.AtLeastOnce || s.js == nil || s.Pending != nil || s.failed != nil {
		return nil
	}
	_ = s.harvest() // the next incarnation gets the same answer
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if s.begun {
		s.ledger.Unswept = s.sweep.rest()
	}
	s.run.ended[taskName{s.task.Topology, s.task.Alias}] = endedTask{s.task.Incarnation, s.ledger}
	s.js = nil
	return nil
}
