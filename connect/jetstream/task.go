package jetstream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
)

// task reads one task's part of the input. Messages reach it through its reader, so Next never waits for the network.
type task struct {
	*input
	index, parallel int
	rules           rules.Rules
	span            span
	chosen          bool // the span is in no stored position; see anchor
	decodes         bool // it emits values, and no messages

	cursor
	units  reading.Units // of the values that it has decoded
	reader *reader
	batch  batch // its messages before next have been emitted

	host reading.Task // from the first call of Next on
	wake func()       // of host; nil: the task polls

	// Fields of a call of Next; see scan.
	yield   *atomic.Bool // see reading.Task
	room    int          // bytes that it may still emit, about
	found   bool         // it has found something
	why     error        // why it ends
	present bool         // text is to be emitted, of the first message of the batch
	text    []byte       // its data, or a line of it
	after   int          // where in its data the next line begins
}

// Open learns what is read, and which part of it is this task's.
func (t *task) Open(ctx bolt.Context) (err error) {
	t.index, t.parallel = ctx.Task().Alias.Index, max(ctx.Task().Parallel, 1)
	if err := t.verify(ctx.Task().Strategy); err != nil { // a source within another one was not asked before
		return bolt.Permanent(err)
	}
	if t.purges && t.parallel > 1 {
		return bolt.Permanent(fmt.Errorf("jetstream: source of stream %s: with Purge one task reads, and there are %d: each would remove what others need; leave out Parallel", t.stream, t.parallel))
	}
	if t.span, err = t.input.open(); err != nil {
		return err
	}
	t.rules, t.next = rules.Rules(ctx.Task().Rules), t.span.start
	t.chosen = t.rules.RefusesRisks() && ctx.Task().Strategy.Name != ""
	_, again := t.opened.LoadOrStore(t.index, true)
	if again { // the incarnation before may have emitted the first messages
		t.span.rolls = false
	}
	if !t.rules.SinceDropsEarlier() {
		t.span.since = 0
	}
	return nil
}

// batchBytes is what one call of Next emits, about: a frame's worth, so that the cost of a call vanishes.
const batchBytes = 16 << 10

// begin prepares a call of Next, in which scan finds one message or line after the other.
func (t *task) begin(ctx context.Context) {
	if t.host == nil {
		t.host = reading.TaskOf(ctx)
		t.wake, t.yield = t.host.Waker(), t.host.Yield()
	}
	t.room, t.found, t.why, t.present = batchBytes, false, nil, false
}

// scan goes to the next message or line that has come and belongs to this task. It returns false when Next is to return
// t.why.
//
// The position stays before it until the following call, so that a message which could not be emitted is not passed.
func (t *task) scan() bool {
	if t.present {
		t.take()
	}
	for t.room > 0 && !(t.found && t.yield.Load()) {
		if len(t.batch.messages) == 0 {
			err := t.load()
			switch {
			case err == nil:
				continue
			case !t.found || !errors.Is(err, spout.ErrIdle) && !errors.Is(err, io.EOF):
				if t.why = err; t.wake != nil && errors.Is(err, spout.ErrIdle) {
					t.host.Rest(reading.Nap, true) // a batch wakes it; the lag and an outage can wait so long
				}
			} // else the next call returns it again, having emitted nothing
			return false
		}
		m := &t.batch.messages[0]
		t.next, t.passed = m.seq, m.passed
		due := (t.parallel == 1 || t.key(m)%uint64(t.parallel) == uint64(t.index)) && (len(t.earlier) == 0 || !t.emittedEarlier(m))
		switch rest := m.data[t.offset:]; {
		case !due, t.lines && len(rest) == 0, m.header != nil && t.leavesOut(m.header):
			t.pass(m)
			t.room -= 16
		case !t.lines:
			t.text, t.present, t.found = m.data, true, true
			return true
		default:
			t.text, t.after = rest, len(m.data)
			if i := bytes.IndexByte(rest, '\n'); i >= 0 {
				t.text, t.after = rest[:i], t.offset+i+1
			}
			if len(t.text) > 0 {
				t.present, t.found = true, true
				return true
			}
			t.offset = t.after
		}
	}
	return false
}

// leavesOut reports whether a message is no input. The server removes a schedule when it is due, so no replay could
// emit it again. A marker is told from a value only by its headers, which rows and decoded values do not have.
func (t *task) leavesOut(h nats.Header) bool {
	if h.Get(scheduleHeader) != "" {
		return t.rules.KnowsSchedules()
	}
	return (t.decodes || len(t.columns) > 0) && t.rules.MarkersAreNoValues() && isMarker(h)
}

// take takes what scan has found.
func (t *task) take() {
	t.present = false
	t.room -= len(t.text) + 16
	if t.lines {
		t.offset = t.after
	} else {
		t.pass(&t.batch.messages[0])
	}
}

// pass goes on to what follows a message.
func (t *task) pass(m *message) {
	t.next, t.offset = m.seq+1, 0
	t.batch.messages = t.batch.messages[1:]
}

// load takes the next batch, if it has come.
func (t *task) load() error {
	if t.parallel == 0 {
		return errors.New("jetstream: Next before Open")
	}
	if t.chosen && t.span.stray != "" { // a task that has read before goes on, though the stream was edited
		return bolt.Permanent(fmt.Errorf("%w: %s", ErrUnfit, t.span.stray))
	}
	if t.reader == nil && !t.ended() {
		t.reader = startReader(t.input, t.span, t.next, t.passed, t.wake, t.rules)
	}
	if t.batch.upTo >= t.next {
		t.next, t.passed, t.batch.upTo = t.batch.upTo+1, t.batch.passed, 0
	}
	if t.ended() {
		return io.EOF
	}
	// At a front that rolls, only the first batch decides where the reading begins.
	if undecided := t.span.rolls && t.next <= t.span.base; t.chosen && !undecided {
		return t.anchor()
	}
	select {
	case t.batch = <-t.reader.batches:
	default:
		if err := t.reader.outage(); err != nil {
			return err
		}
		return spout.ErrIdle
	}
	if t.batch.err != nil {
		return bolt.Permanent(t.batch.err)
	}
	t.span = t.batch.span
	if t.chosen {
		return t.anchor()
	}
	if t.offset > 0 && t.batch.upTo >= t.next {
		return t.resume()
	}
	return nil
}

var errAnchor = errors.Join(spout.ErrIdle, position.ErrAnchor)

// anchor has the position stored before anything is emitted. A task that lost it would choose another start or end.
// No snapshot is stored within a replay, so the log of an earlier release gets no anchor.
func (t *task) anchor() error {
	t.chosen = false
	if len(t.batch.messages) > 0 {
		t.next, t.passed = t.batch.messages[0].seq, t.batch.messages[0].passed
	} else if t.batch.upTo >= t.next {
		t.next, t.passed, t.batch.upTo = t.batch.upTo+1, t.batch.passed, 0
	}
	return errAnchor
}

// resume finds the message in the middle of which a restored task goes on. It is the first of the batch.
func (t *task) resume() error {
	if len(t.batch.messages) == 0 && t.loose {
		return nil
	}
	if len(t.batch.messages) > 0 {
		m := &t.batch.messages[0]
		if (m.seq == t.next || t.loose) && (t.offset == len(m.data) || t.offset < len(m.data) && m.data[t.offset-1] == '\n') {
			t.next, t.passed, t.loose = m.seq, m.passed, false
			return nil
		}
	}
	if !t.gaps {
		t.batch = batch{}
		return bolt.Permanent(&MissingError{Stream: t.stream, From: t.next, To: t.next})
	}
	t.offset, t.loose = 0, false
	return nil
}

// ended reports whether all has been emitted.
func (t *task) ended() bool { return t.ends && t.next > t.span.end }

// Progress is in sequence numbers.
func (t *task) Progress() (done, total int64) {
	if t.span.start == 0 {
		return 0, 0
	}
	done = int64(t.next - min(t.span.start, t.next))
	if t.ends {
		total = int64(t.span.end + 1 - min(t.span.start, t.span.end+1))
		done = min(done, total) // a batch may reach beyond the end
	}
	return done, total
}

// Lag is in sequence numbers: those between the position and the newest message of the stream, of all subjects.
func (t *task) Lag() (behind int64, known bool) {
	if t.ends || t.reader == nil {
		return 0, false
	}
	newest := t.reader.newest.Load()
	return int64(newest + 1 - min(t.next, newest+1)), newest > 0
}

// CaughtUp is that of reading.Capabilities.
func (t *task) CaughtUp() (caughtUp, known bool) {
	if t.ends || t.reader == nil {
		return false, true
	}
	goal := t.reader.goal.Load()
	return goal > 0 && t.next >= goal, true
}

// Close ends the reader.
func (t *task) Close() error {
	if t.reader != nil {
		t.reader.close()
		t.reader = nil
	}
	return nil
}

var _ source.Methods = (*task)(nil)

// messageReader is a task's reader of typed messages.
type messageReader struct {
	task

	of  uint64          // the message whose lines are emitted
	id  string          // its id
	ids strings.Builder // the ids of lines are cut from it, so that one allocation serves many
}

// Next emits what has come and belongs to this task.
func (r *messageReader) Next(ctx context.Context, out func(Message)) error {
	r.begin(ctx)
	for r.scan() {
		m := &r.batch.messages[0]
		if m.header != nil && r.rules.HeadersLoseOrders() {
			m.header = withoutOrders(m.header)
		}
		id := m.header.Get(nats.MsgIdHdr)
		if r.lines && len(r.columns) == 0 && r.rules.LinesHaveIDs() { // no column has the id
			id = r.lineID(m, id)
		}
		if r.rules.MessageTimesInUTC() {
			m.time = m.time.UTC()
		}
		out(Message{Subject: m.subject, Data: r.text, Header: m.header, ID: id, Seq: m.seq, Time: m.time})
	}
	return r.why
}

// lineID returns the id of the line that scan has found. At the first line it takes the message's id out of the header.
func (r *messageReader) lineID(m *message, inHeader string) string {
	if r.of != m.seq || inHeader != "" {
		r.of, r.id = m.seq, inHeader
		if inHeader != "" && r.rules.ReadIDsStayBehind() {
			m.header.Set(linesHeader, inHeader)
		}
		if delete(m.header, nats.MsgIdHdr); len(m.header) == 0 {
			m.header = nil
		}
	}
	if r.id == "" {
		return ""
	}
	var digits [20]byte
	if size := len(r.id) + 1 + len(digits); r.ids.Cap()-r.ids.Len() < size {
		r.ids.Reset()
		r.ids.Grow(max(size, 8<<10))
	}
	at := r.ids.Len()
	r.ids.WriteString(r.id)
	r.ids.WriteByte('#')
	r.ids.Write(strconv.AppendInt(digits[:0], int64(r.offset), 10))
	return r.ids.String()[at:]
}

// Unemitted implements source.Stoppable.
func (r *messageReader) Unemitted(err error) error {
	r.present, r.room = false, 0
	return fmt.Errorf("emit message %d of stream %s: at byte %d: %w", r.batch.messages[0].seq, r.stream, r.offset, err)
}
