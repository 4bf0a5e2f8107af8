package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A writer is one task's part of a sink. It skips what the outside has, and hands the rest to its
// committer frame by frame.
//
// Invariant: the outside has the record of each value up to the position of its channel, but for
// those that Encode has refused.
type writer[T, R any] struct {
	sink[T, R]
	task   bolt.Task // under its lasting name
	output Output[T, R]
	commit *committer[T, R]    // nil until the output is claimed
	hosted bool                // the task calls the methods of gather.Background
	here   func() gather.Check // of that task

	lineage lineage.Lineage
	retired map[int]Output[T, R] // claimed, until they are taken over
	found   string               // the mark of the position outside, while it has no value of this run

	run     uint64
	era     uint64         // see progress
	counted msgid.Set      // by the snapshot that it was restored from
	claimed msgid.Set      // what the outside had at Claim
	checks  []gather.Check // of that
	taken   msgid.Set      // the same, and what has been handed to the committer since

	id      msgid.ID  // of the value that comes next
	skipTo  msgid.Seq // on its channel
	records []R       // not handed over yet; all are of that channel
	last    msgid.Seq // of these
	covers  uint64    // how many records the last Snapshot counts on
}

// A progress is the position of a sink, outside and in its snapshots.
type progress struct {
	Version     int               `json:"version"`
	Run         uint64            `json:"run,string"`
	Incarnation msgid.Incarnation `json:"incarnation"`
	Written     string            `json:"written"`        // a msgid.Set
	Sums        map[string]uint32 `json:"sums,omitempty"` // each gather.Check, by its message id; in no snapshot

	// Era rises with each restore under AtLeastOnce, which leaves the position outside as it was. One
	// of an earlier era is void: after a power cut its ids may stand for other values.
	Era uint64 `json:"era,omitempty"`
	// Moved marks a run that has begun from a savepoint.
	Moved bool `json:"moved,omitempty"`
}

func (w *writer[T, R]) position(written msgid.Set, checks []gather.Check) string {
	sums := make(map[string]uint32, len(checks))
	for _, c := range checks {
		sums[c.Last.String()] = c.Sum
	}
	p := progress{stored.Transactions, w.run, w.task.Incarnation, written.String(), sums, w.era, w.lineage.Moved()}
	if w.AtLeastOnce {
		p.Era++
	}
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // a channel has a ">"
	_ = e.Encode(p)        // it has only numbers and strings
	return strings.TrimSpace(text.String())
}

func parseProgress(what, text string) (p progress, written msgid.Set, err error) {
	if err = json.Unmarshal([]byte(text), &p); err == nil && p.Version > stored.Transactions {
		return p, written, &stored.NewerError{What: what}
	}
	if err == nil {
		written, err = msgid.ParseSet(p.Written)
	}
	if err != nil || p.Version < 1 {
		return p, written, bolt.Permanent(fmt.Errorf("%s is %.200q, which this sink has not written: give the sink another name", what, text))
	}
	return p, written, nil
}

// Verify implements bolt.Verifier.
func (w *writer[T, R]) Verify(s bolt.Strategy) error {
	switch {
	case w.open == nil:
		return errors.New("connect: NewSink was given no function")
	case w.Interval < 0 || w.Timeout < 0 || w.MaxRecords < 0:
		return fmt.Errorf("connect: Interval %v, Timeout %v, MaxRecords %d: none may be negative", w.Interval, w.Timeout, w.MaxRecords)
	case s.Name == "":
	case !w.AtLeastOnce && !s.KeepsIDs():
		return fmt.Errorf("the sink skips by message id what it has committed, and under strategy %q an id may mean another value after a failure: "+
			"take the strategy backtrack, or declare the sink AtLeastOnce", s.Name)
	case s.Reemits:
		return fmt.Errorf("strategy %q takes a value for done before the sink has committed it: take another strategy", s.Name)
	}
	out, err := w.open(bolt.Task{Strategy: s, Parallel: 1})
	if err != nil {
		return err
	}
	return closed(out)
}

// Prepare implements bolt.Preparer.
func (w *writer[T, R]) Prepare(ctx bolt.Context) error {
	w.Interval, w.Timeout = cmp.Or(w.Interval, 10*time.Millisecond), cmp.Or(w.Timeout, time.Minute)
	w.MaxRecords = cmp.Or(w.MaxRecords, 1<<16)
	w.lineage.Prepare(ctx, "connect", heir[T, R]{w})
	w.task, w.retired = w.lineage.Task(), map[int]Output[T, R]{}
	w.run = w.task.Run
	out, err := w.open(w.task)
	if err == nil {
		w.output = out
	}
	return err
}

// Restore implements bolt.Snapshotter.
func (w *writer[T, R]) Restore(data []byte) error {
	data, err := w.lineage.Unwrap(data)
	if err == nil {
		err = w.reopen()
	}
	if err != nil {
		return err
	}
	p, counted, err := parseProgress("the snapshot of the sink", string(data))
	w.run, w.era, w.counted = p.Run, p.Era, counted
	return err
}

// Mute implements gather.Background.
func (w *writer[T, R]) Mute() { w.output, w.AtLeastOnce = muted[T, R]{w.output}, true }

// A muted output only encodes. A claim would fence the task that a debugger's replay repeats.
type muted[T, R any] struct{ Output[T, R] }

func (muted[T, R]) Claim(context.Context) (string, error)     { return "", nil }
func (muted[T, R]) Commit(context.Context, []R, string) error { return nil }
func (m muted[T, R]) Close() error                            { return closed(m.Output) }

// Begin implements gather.Background.
func (w *writer[T, R]) Begin(ctx context.Context, wake func(), here func() gather.Check) error {
	w.hosted, w.here = true, here
	return w.claim(ctx, wake)
}

// claim claims the output, unless that is done. A task does not call Begin through a user's wrapper.
func (w *writer[T, R]) claim(ctx context.Context, wake func()) error {
	if w.commit != nil {
		return nil
	}
	position, err := w.claimOne(ctx, w.output)
	if err == nil && !w.AtLeastOnce && w.lineage.Pending != nil {
		err = w.inspect(ctx, position)
	}
	if err == nil && !w.AtLeastOnce {
		err = w.resume(position)
	}
	if err == nil {
		w.taken = w.claimed.Clone()
		w.commit = newCommitter(ctx, w, wake)
	}
	return err
}

func (w *writer[T, R]) claimOne(ctx context.Context, out Output[T, R]) (position string, err error) {
	err = w.call(ctx, "claim the output", func(ctx context.Context) (err error) {
		position, err = out.Claim(ctx)
		return err
	})
	return position, err
}

func (w *writer[T, R]) superseded(p progress) error {
	return bolt.Permanent(&gather.SupersededError{By: p.Incarnation})
}

// resume goes on from the position that the outside has.
func (w *writer[T, R]) resume(position string) error {
	if position != "" {
		p, written, err := parseProgress("the position of the output", position)
		w.found = p.mark()
		began := stored.RunBegan(p.Run).UTC().Format(time.RFC3339)
		switch later := stored.RunBegan(p.Run).Compare(stored.RunBegan(w.run)); {
		case err != nil:
			return err
		case p.Run == w.run && p.Era < w.era:
		case p.Run == w.run && p.Incarnation > w.task.Incarnation:
			return w.superseded(p)
		case p.Run == w.run:
			w.claimed = written
			for _, text := range slices.Sorted(maps.Keys(p.Sums)) {
				if id, err := msgid.ParseID(text); err == nil {
					w.checks = append(w.checks, gather.Check{Last: id, Sum: p.Sums[text]})
				}
			}
		case w.lineage.Pending != nil: // inspect has judged it
		case w.lineage.Moved() && later <= 0 && p.Incarnation <= w.lineage.Floor: // of a plan before
		case w.lineage.Moved(), p.Moved && (later >= 0 || !w.counted.Empty()):
			return w.lineage.Replaced(fmt.Sprintf("the position of %v, of a run begun at %s,", w.task.Alias, began))
		case later > 0, later == 0 && !w.counted.Empty():
			return bolt.Permanent(fmt.Errorf("another run of topology %q, begun at %s, has taken over the output of %v: go on with the log of that run",
				w.task.Topology, began, w.task.Alias))
		case !w.TakeOver && w.counted.Empty():
			return bolt.Permanent(fmt.Errorf("%w: an earlier run of topology %q, begun at %s, has written it, and this one would write its values again. "+
				"Go on with the log of that run (--dir), give this topology another name, or declare the sink TakeOver", bolt.ErrOutputExists, w.task.Topology, began))
		}
	}
	if lost := w.counted.Minus(w.claimed); !lost.Empty() {
		return bolt.Permanent(fmt.Errorf("the output of %v lacks %s, which it had committed: was it put back to an older state, or its position removed? "+
			"Bring that back, or begin with another log", w.task.Alias, lost.Summary()))
	}
	return nil
}

// call calls the output within the timeout.
func (w *writer[T, R]) call(ctx context.Context, what string, f func(context.Context) error) error {
	within, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	switch err := guarded(w.task.Alias, func() error { return f(within) }); {
	case err == nil:
		return nil
	case within.Err() != nil && !bolt.IsPermanent(err):
		return bolt.Outage(fmt.Errorf("%s: no answer within %v: %w", what, w.Timeout, err))
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

// Identify implements stream.Identifier.
func (w *writer[T, R]) Identify(id msgid.ID) {
	if id.Channel != w.id.Channel {
		w.hand(gather.Check{}, 0)
		w.skipTo = 0
		if ids := w.claimed.Of(id.Channel); !ids.Empty() {
			w.skipTo = ids.Last()
		}
	}
	w.id = id
}

// Write implements stream.Writer. It encodes also a value that it skips: one that was refused before
// must be given up again.
func (w *writer[T, R]) Write(ctx context.Context, v T) error {
	if w.output == nil || w.id.Seq == 0 && !w.AtLeastOnce {
		return errWrapped
	}
	if w.commit == nil || w.lineage.Pending != nil {
		err := w.claim(ctx, nil)
		if err == nil {
			err = w.takeOver(ctx)
		}
		if err != nil {
			return notTheValue(err)
		}
		id := w.id
		w.id = msgid.ID{}
		w.Identify(id)
	}
	record, err := w.output.Encode(ctx, v)
	if err != nil || w.id.Seq <= w.skipTo && w.skipTo > 0 {
		return err
	}
	if w.records, w.last = append(w.records, record), w.id.Seq; len(w.records) >= w.MaxRecords {
		var end gather.Check
		if w.hosted {
			end = w.here()
		}
		w.hand(end, 0)
		return notTheValue(w.commit.wait(false))
	}
	return nil
}

var errWrapped = bolt.Permanent(errors.New("the sink's writer has had no call of Prepare or Identify, so it would commit values twice: " +
	"a writer that wraps it must pass on Prepare, Identify, Snapshot, Restore, Finish and Close"))

// notTheValue keeps a policy for errors from giving a value up for an error of the output.
func notTheValue(err error) error {
	if bolt.IsPermanent(err) {
		return err
	}
	return bolt.Outage(err)
}

// hand hands the records to the committer. They came in a frame of so many bytes, if that has ended.
func (w *writer[T, R]) hand(end gather.Check, bytes int) {
	if len(w.records) == 0 {
		return
	}
	if !w.AtLeastOnce {
		w.taken.Advance(w.id.Channel, w.last)
	}
	w.commit.add(w.records, piece{len(w.records), bytes, msgid.ID{Channel: w.id.Channel, Seq: w.last}, end})
	clear(w.records)
	w.records = w.records[:0]
}

// Checks implements gather.Background.
func (w *writer[T, R]) Checks() []gather.Check { return w.checks }

// Pass implements gather.Background.
func (w *writer[T, R]) Pass(end gather.Check, bytes int) error {
	w.hand(end, bytes)
	return w.commit.wait(w.commit.wake == nil)
}

// Snapshot implements bolt.Snapshotter. Values that it covers do not come again, so they must be
// committed before it is stored.
func (w *writer[T, R]) Snapshot() ([]byte, error) {
	if err := w.claim(context.Background(), nil); err != nil {
		return nil, err
	}
	w.hand(gather.Check{}, 0)
	if w.covers = w.commit.hurry(); !w.hosted || w.commit.wake == nil {
		if err := w.commit.wait(true); err != nil {
			return nil, err
		}
	}
	return w.lineage.Wrap([]byte(w.position(w.taken, nil)), nil)
}

// Covered implements gather.Background.
func (w *writer[T, R]) Covered() (bool, error) { return w.commit.done(w.covers) }

// Committed implements gather.Background.
func (w *writer[T, R]) Committed() (msgid.Set, bool) { return w.commit.progress() }

// Anchored implements gather.Background.
func (w *writer[T, R]) Anchored() bool { return !w.AtLeastOnce }

// Finish implements bolt.Finisher.
func (w *writer[T, R]) Finish(ctx context.Context, _ bolt.Emitter) error {
	if err := w.claim(ctx, nil); err != nil {
		return err
	}
	w.hand(gather.Check{}, 0)
	w.commit.hurry()
	return w.commit.wait(true)
}

// WrittenIDs implements gather.Eager.
func (w *writer[T, R]) WrittenIDs(context.Context) (msgid.Set, error) { return w.claimed, nil }

// Close implements io.Closer. Records that are not committed are dropped: a restored task gets them again.
func (w *writer[T, R]) Close() error {
	if w.commit != nil {
		if w.commit.stop(); w.commit.wake != nil {
			join(&w.commit.running)
		}
	}
	return errors.Join(closed(w.output), w.closeRetired())
}

var (
	_ gather.Background = (*writer[int, int])(nil)
	_ gather.Eager      = (*writer[int, int])(nil)
	_ bolt.Snapshotter  = (*writer[int, int])(nil)
	_ io.Closer         = (*writer[int, int])(nil)
)
