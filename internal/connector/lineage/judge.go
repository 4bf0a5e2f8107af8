package lineage

import (
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A Finding is what a pending task has found in a cell that is not its own yet.
type Finding struct {
	Cell        int
	Where       string // such as "table askback_positions"
	Mark        string // "": the cell is empty
	Incarnation msgid.Incarnation
	Less        bool // the mark is before the savepoint's
}

// Differs reports whether a cell is not as the savepoint has left it. A sink that is new to the job accepts what was there before.
func (l *Lineage) Differs(f Finding) bool {
	return f.Mark != l.Marks[f.Cell] && (!l.Pending.New || f.Incarnation > l.Pending.UpTo)
}

// Judge returns why the task must not go on from a cell. With the user's word it says instead what will happen.
func (l *Lineage) Judge(f Finding) error {
	t, want := l.Pending, l.Marks[f.Cell]
	has := fmt.Sprintf("%s has %s for task %v", f.Where, describe(f.Mark), l.TaskOf(f.Cell).Alias)
	switch {
	case !l.Differs(f):
		return nil
	case t.New:
		return l.Refuse(has+", and the savepoint has no position of the sink", false)
	}
	return l.Refuse(fmt.Sprintf("%s, and the savepoint has left it at %s", has, describe(want)), f.Less || f.Mark == "")
}

func describe(mark string) string {
	if mark == "" {
		return "no position"
	}
	return fmt.Sprintf("position %.300q", mark)
}

// ErrLacks occurs when an output has less than a savepoint counts on. One that has more is bolt.ErrOutputExists.
var ErrLacks = errors.New("the output lacks values")

// Refuse is Judge for an output that has more than the savepoint knows of, or less.
func (l *Lineage) Refuse(facts string, less bool) error {
	what, cause, outcome := bolt.ErrOutputExists, "The savepoint is older than the output, or the state has moved since: by an upgrade, a rescaling, or another job that has begun from it",
		"what was written since the savepoint is written again"
	if less {
		what, cause, outcome = ErrLacks, "This is another output, or it was put back to an older state", "values from before the savepoint stay missing"
	}
	step := l.task.Alias.Operator
	if l.Pending.Again {
		l.move.Warn(fmt.Sprintf("sink %q goes on by --write-again: %s: %s", step, facts, outcome))
		return nil
	}
	return bolt.Permanent(fmt.Errorf("sink %q: %w: %s. %s. To go on all the same, give --write-again %[1]s: %[5]s", step, what, facts, cause, outcome))
}

// Predates reports whether a cell that the savepoint does not know was left by a run before the job's.
func (l *Lineage) Predates(cell int, run uint64) bool {
	_, known := l.Marks[cell]
	return !known && stored.RunBegan(run).Before(stored.RunBegan(l.Pending.Since))
}

// Replaced is the error of a task whose cell belongs to another start.
func (l *Lineage) Replaced(where string) error {
	return bolt.Permanent(fmt.Errorf("sink %q: %w: %s shows that another run of job %q has taken the output over, as a start from a savepoint does. "+
		"Go on with that run, or start from a savepoint with --write-again %[1]s", l.task.Alias.Operator, bolt.ErrOutputExists, where, l.task.Job))
}
