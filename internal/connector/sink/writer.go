package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
)

// A Conn is a connect.Output without its types. It keeps the records, which pass three stages: the
// shell adds them, Queue hands them to the committer, and Take makes them the batch of the next
// Commit. Queue and Take are called under one lock.
type Conn interface {
	Claim(ctx context.Context) (position string, err error)
	Queue()
	Take(records int)
	Commit(ctx context.Context, position string) error
	io.Closer
}

// Options are connect.SinkOptions.
type Options struct {
	Interval, Timeout     time.Duration
	MaxRecords            int
	AtLeastOnce, TakeOver bool
}

// A Writer is one task's part of a sink of connect.NewSink. It skips what the output has, and hands
// the rest to its committer frame by frame. For each value the shell calls Ready, encodes, and if
// Wanted says so adds the record to the Conn and calls Added.
//
// Invariant: the output has the record of each value up to the position of its channel, but for
// those that could not be encoded. At stays where the claim has found it.
type Writer struct {
	Positioned

	opt     Options
	open    func(bolt.Task) (Conn, error)
	lasting bolt.Task // for which conn was opened
	conn    Conn
	commit  *committer // nil until the output is claimed
	hosted  bool       // the task calls the methods of gather.Background
	muted   bool
	behind  atomic.Bool // it skips values that the output has

	retired map[int]Conn // claimed, until they are taken over
	found   string       // the mark of the position outside, while it has no value of this run
	vacant  bool         // the claim has found no position, and Seize has left none
	staged  bool         // see NeedsStaging

	run     uint64
	era     uint64    // see progress
	counted msgid.Set // by the snapshot that it was restored from
	taken   msgid.Set // At, and what has been handed to the committer since

	id     msgid.ID // of the value that comes next
	piece  piece    // not handed over yet
	covers uint64   // how many records the last Snapshot counts on
}

// NewWriter returns a Writer that opens a Conn for each cell.
func NewWriter(open func(bolt.Task) (Conn, error), o Options) *Writer {
	return &Writer{open: open, opt: o}
}

// Remedies are what the errors of a sink advise. An empty one stands for the advice to declare it AtLeastOnce.
type Remedies struct {
	Lost     string // the output lacks a position that it had committed
	Diverged string // a replay differs from what the output has
}

// Capabilities implements Capable. Those of the Conn are added when it is opened.
func (w *Writer) Capabilities() Capabilities {
	return Capabilities{
		Task:   gather.Capabilities{Background: w, WrittenIDs: w.WrittenIDs},
		Occupy: w.Occupy,
		Recall: w.Recall,
	}
}

// Verify implements bolt.Verifier.
func (w *Writer) Verify(s bolt.Strategy) error {
	switch {
	case w.opt.Interval < 0 || w.opt.Timeout < 0 || w.opt.MaxRecords < 0:
		return fmt.Errorf("connect: Interval %v, Timeout %v, MaxRecords %d: none may be negative", w.opt.Interval, w.opt.Timeout, w.opt.MaxRecords)
	case s.Name == "":
	case !w.opt.AtLeastOnce && !s.KeepsIDs():
		return fmt.Errorf("the sink skips by message id what it has committed, and under strategy %q an id may mean another value after a failure: "+
			"take the strategy backtrack, or declare the sink AtLeastOnce", s.Name)
	case s.Reemits:
		return fmt.Errorf("strategy %q takes a value for done before the sink has committed it: take another strategy", s.Name)
	}
	out, err := w.open(bolt.Task{Strategy: s, Parallel: 1})
	if err != nil {
		return err
	}
	return out.Close()
}

// Prepare implements bolt.Preparer.
func (w *Writer) Prepare(ctx bolt.Context) error {
	w.opt.Timeout = cmp.Or(w.opt.Timeout, time.Minute)
	w.opt.MaxRecords = cmp.Or(w.opt.MaxRecords, 1<<16)
	if w.Attach(ctx, "connect", w); w.opt.AtLeastOnce {
		w.Void()
	}
	w.run, w.retired = w.task.Run, map[int]Conn{}
	return w.reopen()
}

// Step returns the present name of the sink's step.
func (w *Writer) Step() string { return w.task.Alias.Operator }

// reopen opens the output under its lasting name, unless that is done.
func (w *Writer) reopen() error {
	if w.conn != nil && w.Name == w.lasting.Alias.Operator {
		return nil
	}
	conn, err := w.open(w.Task())
	if err != nil {
		return err
	}
	if w.conn != nil {
		err = w.conn.Close()
	}
	w.conn, w.lasting = conn, w.Task()
	can := capabilitiesOf(conn)
	w.can.Publisher, w.can.Healer, w.can.Witness = can.Publisher, can.Healer, can.Witness
	if can.Remedies != nil {
		w.remedies = can.Remedies(w.Step())
	}
	return err
}

// Load implements Output.
func (w *Writer) Load(all []Saved) error {
	if err := w.reopen(); err != nil {
		return err
	}
	if w.task.Alias.Index == 0 {
		if err := w.checkLeft(noteOf(all), !w.Pending.New); err != nil {
			return err
		}
	}
	if !w.Pending.Again { // which is the remedy for an output that was replaced
		for _, was := range all {
			w.learn(was.Known)
		}
	}
	return nil
}

// Recover implements Output.
func (w *Writer) Recover(data []byte) error {
	p, counted, err := parseProgress("the snapshot of the sink", string(data))
	w.run, w.era, w.counted = p.Run, p.Era, counted
	w.Noted(p.Occupied || !counted.Empty())
	if err = cmp.Or(err, w.reopen()); err != nil {
		return err
	}
	w.learn(p.Known)
	return w.checkLeft(p.Staged, p.Occupied || !counted.Empty())
}

// Mute implements gather.Background. A claim would fence the task that a debugger's replay repeats.
func (w *Writer) Mute() { w.muted, w.opt.AtLeastOnce = true, true }

// Begin implements gather.Background.
func (w *Writer) Begin(ctx context.Context, wake func()) error {
	w.hosted = true
	err := w.Try(ctx, w.read)
	if err == nil {
		w.commit = newCommitter(ctx, w, wake)
		w.remind()
	}
	return err
}

// call calls the output within the timeout.
func (w *Writer) call(ctx context.Context, what string, f func(context.Context) error) error {
	if w.muted {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, w.opt.Timeout)
	defer cancel()
	switch err := guard.Call(w.lasting.Alias, func() error { return f(within) }); {
	case err == nil:
		return nil
	case ctx.Err() != nil && !bolt.IsPermanent(err): // the caller has had less time
		return bolt.Outage(fmt.Errorf("%s: no answer in time: %w", what, err))
	case within.Err() != nil && !bolt.IsPermanent(err):
		return bolt.Outage(fmt.Errorf("%s: no answer within %v: %w", what, w.opt.Timeout, err))
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

func (w *Writer) send(ctx context.Context, to Conn, position string) error {
	return w.call(ctx, "commit", func(ctx context.Context) error {
		return impatiently(ctx, w.Parked, func(ctx context.Context) error { return to.Commit(ctx, position) })
	})
}

// Identify implements stream.Identifier. A task that hosts the writer ends each frame by Pass.
func (w *Writer) Identify(id msgid.ID) {
	if !w.hosted && id.Channel != w.id.Channel {
		w.hand()
	}
	w.id = id
}

// Ready returns the Conn that takes the next value.
func (w *Writer) Ready(ctx context.Context) (Conn, error) {
	switch {
	case w.conn == nil || w.id.Seq == 0 && !w.opt.AtLeastOnce:
		return nil, ErrWrapped
	case w.blind:
		return nil, errBlind
	case w.commit != nil && w.Pending == nil:
		return w.conn, nil
	}
	if err := w.claim(ctx); err != nil {
		return nil, notTheValue(err)
	}
	return w.conn, w.Own(ctx)
}

// Wanted reports whether the output lacks the value.
func (w *Writer) Wanted() bool {
	write, _ := w.Admit(w.id)
	if !write && w.id.Seq >= w.current.skipTo {
		w.behind.Store(false)
	}
	return write
}

// Added counts the value's record, and waits while too many are not committed.
func (w *Writer) Added() error {
	p := &w.piece
	if p.records++; p.records == 1 {
		p.last.Channel = w.id.Channel
	}
	full := p.records >= w.opt.MaxRecords
	if p.last.Seq = w.id.Seq; full || !w.hosted {
		p.end = w.Here()
	}
	if !full {
		return nil
	}
	w.hand()
	return notTheValue(w.commit.wait(false))
}

// ErrWrapped occurs when a sink that skips by message id is told none.
var ErrWrapped = bolt.Permanent(errors.New("the sink's writer has had no call of Prepare or Identify, so it would commit values twice: " +
	"a writer that wraps it must pass on Prepare, Identify, Snapshot, Restore, Finish and Close"))

// hand hands the records to the committer.
func (w *Writer) hand() {
	if p := w.piece; p.records > 0 {
		if !w.opt.AtLeastOnce {
			w.taken.Advance(p.last.Channel, p.last.Seq)
		}
		w.commit.add(p)
	}
	w.piece = piece{}
}

// Pass implements gather.Background.
func (w *Writer) Pass(end gather.Check, bytes int) error {
	w.piece.end, w.piece.bytes = end, bytes
	w.hand()
	defer w.remind()
	return w.commit.wait(w.commit.wake == nil)
}

// Checkpoint implements Output. Values that a snapshot covers do not come again, so they must be
// committed before it is stored.
func (w *Writer) Checkpoint() ([]byte, error) {
	if err := w.claim(context.Background()); err != nil {
		return nil, err
	}
	if w.hand(); w.settling() {
		w.commit.flushAll()
	}
	defer w.remind()
	w.covers = w.commit.hurry()
	if w.witnessLags() || !w.hosted || w.commit.wake == nil {
		if err := w.commit.wait(true); err != nil {
			return nil, err
		}
	}
	p := w.progress(Position{IDs: w.taken})
	p.Occupied = w.Occupied() && w.taken.Empty()
	p.Known = w.known()
	if !w.settling() {
		p.Staged = w.stagedAt()
	}
	return []byte(plainJSON(p)), nil
}

// Covered implements gather.Background.
func (w *Writer) Covered() (bool, error) { return w.commit.done(w.covers) }

// Committed implements gather.Background.
func (w *Writer) Committed() (msgid.Set, bool) { return w.commit.progress() }

// Anchored implements gather.Background.
func (w *Writer) Anchored() bool { return !w.opt.AtLeastOnce }

// Finish implements bolt.Finisher.
func (w *Writer) Finish(ctx context.Context, _ bolt.Emitter) error {
	if err := w.claim(ctx); err != nil {
		return err
	}
	w.hand()
	w.commit.flushAll()
	w.commit.hurry()
	err := w.commit.wait(true)
	if err != nil || !w.commit.tends.Load() {
		return err
	}
	return w.call(ctx, "finish", w.can.Healer.Settle)
}

// Close implements io.Closer. Records that are not committed are dropped: a restored task gets them again.
func (w *Writer) Close() error {
	if w.commit != nil {
		if w.commit.stop(); w.commit.wake != nil {
			guard.Join(&w.commit.running)
		}
	}
	if w.conn == nil {
		return nil
	}
	return errors.Join(w.forgetPosition(), w.conn.Close(), w.closeRetired())
}
