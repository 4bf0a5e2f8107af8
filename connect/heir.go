package connect

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// This file carries a writer from plan to plan; see package lineage. Each cell is an Output. A claim
// only makes the earlier task begin again, and a commit fails if that one has claimed it back.

// mark returns what tells a position from each other one of its cell.
func (p *progress) mark() string { return fmt.Sprintf("run %x: %s", p.Run, p.Written) }

// Leave implements savepoint.Carrier.
func (w *writer[T, R]) Leave() ([]byte, error) {
	return w.lineage.Leave(func(left *lineage.Legacy) (*string, error) {
		written, all := w.commit.progress()
		switch left.Run = w.run; {
		case !all || len(w.records) > 0:
			return nil, w.lineage.Unsettled()
		case w.AtLeastOnce:
			return nil, nil
		case written.Empty():
			return &w.found, nil
		}
		return new((&progress{Run: w.run, Written: written.String()}).mark()), nil
	})
}

// Enter implements savepoint.Carrier.
func (w *writer[T, R]) Enter(left [][]byte, again bool) error {
	if _, err := w.lineage.Enter(left, again); err != nil {
		return err
	}
	return w.reopen()
}

// LastingName implements savepoint.Named.
func (w *writer[T, R]) LastingName() string { return w.lineage.Name }

// reopen opens the output under its lasting name, if the step has had another one.
func (w *writer[T, R]) reopen() error {
	if w.lineage.Name == w.task.Alias.Operator {
		return nil
	}
	w.task = w.lineage.Task()
	out, err := w.open(w.task)
	if err != nil {
		return err
	}
	was := w.output
	w.output = out
	return closed(was)
}

// Inspect implements gather.Heir. Begin has done that, unless the writer is wrapped.
func (w *writer[T, R]) Inspect(ctx context.Context) error {
	if w.lineage.Pending == nil {
		return nil
	}
	return w.claim(ctx, nil)
}

// inspect judges the position of the task's own cell, and claims and judges its others. It looks at
// one more than the savepoint knows, which a start with more tasks would have written.
func (w *writer[T, R]) inspect(ctx context.Context, position string) error {
	l := &w.lineage
	if err := w.judge(w.task.Alias.Index, position); err != nil {
		return err
	}
	own, same := position, 0
	for cell := w.task.Alias.Index + l.Tasks(); ; cell += l.Tasks() {
		out, err := w.open(l.TaskOf(cell))
		if err != nil {
			return err
		}
		w.retired[cell] = out
		if position, err = w.claimOne(ctx, out); err == nil {
			err = w.judge(cell, position)
		}
		if err != nil {
			return err
		}
		switch _, known := l.Marks[cell]; {
		case known:
		case position == "":
			delete(w.retired, cell)
			return closed(out)
		case position == own:
			if same++; same == mostAlike {
				return bolt.Permanent(fmt.Errorf("the output has the position of %v for %v too, a task that the sink has never had: "+
					"have it keep one position for each bolt.Task.Alias", w.task.Alias, l.TaskOf(cell).Alias))
			}
		}
	}
}

// mostAlike is how many unknown cells show that an output has one position for all tasks, so that no empty one will come.
const mostAlike = 256

func (w *writer[T, R]) judge(cell int, position string) error {
	l, f := &w.lineage, lineage.Finding{Cell: cell, Where: "the output"}
	if position == "" {
		return l.Judge(f)
	}
	p, written, err := parseProgress("the position of the output", position)
	_, known := l.Marks[cell]
	switch {
	case err != nil:
		return err
	case p.Run == w.run && p.Incarnation > w.task.Incarnation:
		return w.superseded(p)
	case p.Run == w.run, l.Pending.New && w.SinkOptions.TakeOver, !l.Pending.New && !known && !p.Moved, l.Predates(cell, p.Run):
		return nil
	}
	var run uint64
	var ids string
	if _, _ = fmt.Sscanf(l.Marks[cell], "run %x:", &run); run == p.Run {
		ids = l.Marks[cell][len((&progress{Run: run}).mark()):]
	}
	left, _ := msgid.ParseSet(ids)
	f.Mark, f.Incarnation = p.mark(), p.Incarnation
	f.Less = !left.Minus(written).Empty() || run != p.Run && known && p.Incarnation < l.Floor
	return l.Judge(f)
}

// takeOver commits a position without records to each cell. No other commit is under way: none precedes it.
func (w *writer[T, R]) takeOver(ctx context.Context) error {
	l := &w.lineage
	if l.Pending == nil {
		return nil
	}
	if err := w.claim(ctx, nil); err != nil {
		return err
	}
	taken := (&progress{Run: w.run}).mark()
	commit := func(out Output[T, R]) error {
		return w.call(ctx, "commit", func(ctx context.Context) error { return out.Commit(ctx, nil, w.position(msgid.Set{}, nil)) })
	}
	if !w.AtLeastOnce && w.found != taken && w.claimed.Empty() {
		if err := commit(w.output); err != nil {
			return err
		}
		w.found = taken
	}
	var cells []int
	for cell := w.task.Alias.Index + l.Tasks(); w.retired[cell] != nil; cell += l.Tasks() {
		if err := commit(w.retired[cell]); err != nil {
			return err
		}
		cells = append(cells, cell)
	}
	l.Taken(cells, func(int) string { return taken })
	return w.closeRetired()
}

func (w *writer[T, R]) closeRetired() error {
	var errs []error
	for _, out := range w.retired {
		errs = append(errs, closed(out))
	}
	clear(w.retired)
	return errors.Join(errs...)
}

// An heir is a writer as a gather.Heir. The writer has a field TakeOver.
type heir[T, R any] struct{ *writer[T, R] }

// TakeOver implements gather.Heir.
func (h heir[T, R]) TakeOver(ctx context.Context) error { return h.takeOver(ctx) }

var (
	_ savepoint.Carrier = (*writer[int, int])(nil)
	_ savepoint.Named   = (*writer[int, int])(nil)
	_ gather.Heir       = heir[int, int]{}
)
