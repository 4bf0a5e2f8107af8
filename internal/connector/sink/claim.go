package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// This file decides whose a Writer's cells are. Each cell is a Conn. A claim only makes the earlier
// task begin again, and a commit fails if that one has claimed the cell back.

// A progress is the position of a sink, outside and in its snapshots.
type progress struct {
	Version     int               `json:"version"`
	Run         uint64            `json:"run,string"`
	Incarnation msgid.Incarnation `json:"incarnation"`
	Written     string            `json:"written"`        // a msgid.Set
	Sums        Sums              `json:"sums,omitempty"` // in no snapshot

	// Era rises with each restore under AtLeastOnce, which leaves the position outside as it was. One
	// of an earlier era is void: after a power cut its ids may stand for other values.
	Era uint64 `json:"era,omitempty"`
	// Moved marks a run that has begun from a savepoint.
	Moved bool `json:"moved,omitempty"`
	// Occupied is in a snapshot that has no ids to tell that; see Capabilities.Occupy.
	Occupied bool `json:"occupied,omitempty"`
	// Staged is in a snapshot; see stagedAt.
	Staged string `json:"staged,omitempty"`
	// Known is in a snapshot; see Witness.
	Known []byte `json:"known,omitempty"`
}

// blank reports whether a position only occupies its cell, which any run may then have.
func (p progress) blank() bool { return p.Written == "" && !p.Moved }

func (w *Writer) position(at Position) string { return plainJSON(w.progress(at)) }

func (w *Writer) progress(at Position) progress {
	p := progress{Version: stored.Transactions, Run: w.run, Incarnation: w.task.Incarnation,
		Written: at.IDs.String(), Sums: at.Sums, Era: w.era, Moved: w.Moved()}
	if w.opt.AtLeastOnce {
		p.Era++
	}
	return p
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

// claim claims the output, unless that is done. A task does not call Begin through a user's wrapper.
func (w *Writer) claim(ctx context.Context) error {
	if w.commit != nil {
		return nil
	}
	err := w.read(ctx)
	if err == nil {
		w.commit = newCommitter(ctx, w, nil)
	}
	return err
}

// read claims the cells, and goes on from their positions.
func (w *Writer) read(ctx context.Context) error {
	position, err := w.claimOne(ctx, w.conn)
	if err == nil && !w.opt.AtLeastOnce && w.Pending != nil {
		err = w.survey(ctx, position)
	}
	if err == nil && !w.opt.AtLeastOnce {
		err = w.resume(position)
	}
	if err == nil {
		err = w.checkOutput()
	}
	w.taken = w.At.IDs.Clone()
	return err
}

func (w *Writer) claimOne(ctx context.Context, out Conn) (position string, err error) {
	err = w.call(ctx, "claim the output", func(ctx context.Context) (err error) {
		position, err = out.Claim(ctx)
		return err
	})
	return position, err
}

func (w *Writer) superseded(p progress) error {
	return bolt.Permanent(&gather.SupersededError{By: p.Incarnation})
}

// resume goes on from the position that the outside has.
func (w *Writer) resume(position string) error {
	if w.vacant = position == ""; !w.vacant {
		p, written, err := parseProgress("the position of the output", position)
		if !p.blank() {
			w.found = mark(p.Run, p.Written)
		}
		began := stored.RunBegan(p.Run).UTC().Format(time.RFC3339)
		switch later := stored.RunBegan(p.Run).Compare(stored.RunBegan(w.run)); {
		case err != nil:
			return err
		case p.Run == w.run && p.Era < w.era:
		case p.Run == w.run && p.Incarnation > w.lasting.Incarnation:
			return w.superseded(p)
		case p.Run == w.run:
			if err := w.Resume(Position{written, p.Sums}, "AtLeastOnce"); err != nil {
				return err
			}
			w.behind.Store(!written.Minus(w.counted).Empty())
		case w.Pending != nil: // survey has judged it
		case p.blank():
		case w.Moved() && p.Run < w.run && w.can.Healer != nil: // after a restore its incarnation may be above Floor
			w.can.Healer.Doubt("it was put back to an older state")
		case w.Moved() && later <= 0 && p.Incarnation <= w.Floor: // of a plan before
		case w.Moved(), p.Moved && (later >= 0 || !w.counted.Empty()):
			return w.Replaced(fmt.Sprintf("the position of %v, of a run begun at %s,", w.lasting.Alias, began))
		case later > 0, later == 0 && !w.counted.Empty():
			return bolt.Permanent(failure.OutputTaken.Errorf("%w: another run of topology %q, begun at %s, has taken over the output of %v: go on with the log of that run",
				bolt.ErrOutputExists, w.lasting.Topology, began, w.lasting.Alias))
		case !w.opt.TakeOver && w.counted.Empty():
			return bolt.Permanent(fmt.Errorf("%w: an earlier run of topology %q, begun at %s, has written it, and this one would write its values again. "+
				"Go on with the log of that run (--dir), give this topology another name, or declare the sink TakeOver", bolt.ErrOutputExists, w.lasting.Topology, began))
		}
	}
	lacks := "a position"
	if lost := w.counted.Minus(w.At.IDs); !lost.Empty() {
		lacks = lost.Summary()
	} else if !w.vacant || !w.Occupied() {
		return nil
	}
	if w.can.Healer != nil {
		w.passOverLoss()
		return nil
	}
	return bolt.Permanent(failure.OutputLost.Errorf("the output of %v lacks %s, which it had committed: was it put back to an older state, or its position removed? %s",
		w.lasting.Alias, lacks, cmp.Or(w.remedies.Lost, GoOnWith("AtLeastOnce"))))
}

// Occupy is that of Capabilities. No commit is under way before the first record.
func (w *Writer) Occupy(ctx context.Context) error {
	if err := w.claim(w.Context()); err != nil || !w.vacant || !w.taken.Empty() {
		return err
	}
	err := w.send(ctx, w.conn, w.position(Position{}))
	if err != nil && !bolt.IsOutage(err) && !bolt.IsPermanent(err) {
		return fmt.Errorf("a commit without records has failed (Commit must take an empty batch): %w", err)
	}
	return err
}

// mark returns what tells a position from each other one of its cell.
func mark(run uint64, written string) string { return fmt.Sprintf("run %x: %s", run, written) }

// Save implements Output.
func (w *Writer) Save(into *Saved) (*string, error) {
	written, all := w.commit.progress()
	w.saveNotes(into)
	switch into.Run = w.run; {
	case !all || w.piece.records > 0:
		return nil, w.Unsettled()
	case w.opt.AtLeastOnce:
		return nil, nil
	case written.Empty():
		return &w.found, nil
	}
	return new(mark(w.run, written.String())), nil
}

// saveNotes saves what the Conn tells of its output.
func (w *Writer) saveNotes(into *Saved) {
	into.Known = w.known()
	if place := w.stagedAt(); place != "" {
		into.More = json.RawMessage(plainJSON(place))
	}
}

// Recall is that of Capabilities.
func (w *Writer) Recall(into *Saved, d *Doubt) (*string, error) {
	w.saveNotes(into)
	if into.Run, d.Loose = w.run, w.opt.TakeOver && !w.Moved() && w.counted.Empty(); w.opt.AtLeastOnce {
		return nil, nil
	}
	return new(mark(w.run, w.counted.String())), nil
}

// Survey implements Output. Begin has done that, unless the writer is wrapped.
func (w *Writer) Survey(context.Context) error { return w.claim(w.Context()) }

// mostAlike is how many unknown cells show that an output has one position for all tasks, so that no
// empty one will come.
const mostAlike = 256

// survey judges the position of the task's own cell, and claims and judges its others.
func (w *Writer) survey(ctx context.Context, own string) error {
	same := 0
	cells, err := w.Probe(func(cell int) (bool, error) {
		if cell == w.task.Alias.Index {
			return own == "", w.judge(cell, own)
		}
		conn, err := w.open(w.TaskOf(cell))
		if err != nil {
			return false, err
		}
		w.retired[cell] = conn
		position, err := w.claimOne(ctx, conn)
		if err != nil {
			return false, err
		}
		if _, known := w.Marks[cell]; !known && position == own {
			if same++; same == mostAlike {
				return false, bolt.Permanent(fmt.Errorf("the output has the position of %v for %v too, a task that the sink has never had: "+
					"have it keep one position for each bolt.Task.Alias", w.lasting.Alias, w.TaskOf(cell).Alias))
			}
		}
		return position == "", w.judge(cell, position)
	})
	if err != nil {
		return err
	}
	for cell, conn := range w.retired {
		if !slices.Contains(cells, cell) { // an empty one
			err = errors.Join(err, conn.Close())
			delete(w.retired, cell)
		}
	}
	return err
}

func (w *Writer) judge(cell int, position string) error {
	f := Finding{Cell: cell, Where: "the output", Vacant: position == ""}
	if f.Vacant {
		return w.Judge(f)
	}
	p, _, err := parseProgress("the position of the output", position)
	_, known := w.Marks[cell]
	switch {
	case err != nil:
		return err
	case p.Run == w.run && p.Incarnation > w.task.Incarnation:
		return w.superseded(p)
	case p.Run == w.run, w.Pending.New && w.opt.TakeOver, !w.Pending.New && !known && !p.Moved, w.predates(cell, p.Run):
		return nil
	case p.blank(), w.seizedUnseen(cell, p):
		return w.Judge(f) // as an empty one
	}
	f.Mark, f.Incarnation, f.Sums = mark(p.Run, p.Written), p.Incarnation, p.Sums
	return w.Judge(f)
}

// seizedUnseen reports whether a cell that may be empty by the savepoint was only seized before that.
// A task that is away cannot name the cells that it has found by Probe since its last snapshot.
func (w *Writer) seizedUnseen(cell int, p progress) bool {
	d, want := cmp.Or(w.Doubts[cell], w.Pending.Waived[cell]), w.Marks[cell]
	empty := want == "" || d != nil && slices.Contains(d.Or, "") && want != mark(p.Run, "")
	return empty && w.Pending.Away && p.Moved && p.Written == "" && p.Incarnation <= w.Floor
}

// Seize implements Output: it commits a position without records to each cell. No other commit is
// under way, since none precedes it.
func (w *Writer) Seize(ctx context.Context) (map[int]string, error) {
	taken, marks := mark(w.run, ""), map[int]string{}
	if !w.opt.AtLeastOnce && w.found != taken && w.At.IDs.Empty() {
		if err := w.send(ctx, w.conn, w.position(Position{})); err != nil {
			return nil, err
		}
		w.found, w.vacant = taken, false
	}
	for _, cell := range slices.Sorted(maps.Keys(w.retired)) {
		if err := w.send(ctx, w.retired[cell], w.position(Position{})); err != nil {
			return nil, err
		}
		marks[cell] = taken
	}
	if w.commit != nil {
		w.commit.release()
	}
	return marks, w.closeRetired()
}

func (w *Writer) closeRetired() (err error) {
	for _, conn := range w.retired {
		err = errors.Join(err, conn.Close())
	}
	clear(w.retired)
	return err
}
