package operator

import (
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/savepoint"
)

// carrier returns the step's reader or writer, if that is a Carrier.
func (s *step) carrier() savepoint.Carrier {
	user := s.User
	if s.Reading != nil {
		user = s.Reading.Reader
	}
	c, _ := user.(savepoint.Carrier)
	return c
}

// own returns the tables of what a reader, a processor or a writer keeps by itself. No state can have
// the name of such a table. Its maps come first, as at a restore.
func (x *Instance) own(s *step) []Table {
	return slices.Concat(x.rawTables(s), x.ownBytes(s), x.changedFields(s))
}

func (x *Instance) ownBytes(s *step) []Table {
	if why := s.stuck(); why != "" {
		return []Table{x.stuckTable(s, why)}
	}
	if c := s.carrier(); c != nil {
		task := x.task.Task()
		t := x.bytesTable("Leave()", c.Leave, nil, int64(task.Alias.Index), int64(task.Parallel))
		t.Scope, t.Import = OfStep, func(_ []byte, v Ref, task []int64) {
			if s.left == nil {
				s.left = make([][]byte, task[1])
			}
			s.left[task[0]] = slices.Clone(*As[[]byte](v))
		}
		return []Table{t}
	}
	if r := s.Reading; r != nil {
		return []Table{x.bytesTable("Position()", func() ([]byte, error) { return r.Reader.Position(nil), nil }, r.Reader.Seek)}
	}
	if own, saves := s.User.(bolt.Snapshotter); saves {
		return []Table{x.bytesTable("Snapshot()", own.Snapshot, func(data []byte) error {
			err := own.Restore(data)
			if c, commits := own.(bolt.Committer); commits && err == nil { // as after each Restore
				return c.Commit()
			}
			return err
		})}
	}
	return nil
}

// bytesTable returns the table of one entry that stays with its task.
func (x *Instance) bytesTable(name string, get func() ([]byte, error), set func([]byte) error, notes ...int64) Table {
	return Table{Name: name, Scope: OfTask, Type: bytesType, Notes: len(notes),
		Export: func(yield func([]byte, Ref, ...int64)) {
			data, err := get()
			if x.setErr(err); err == nil {
				yield(nil, RefTo(&data), notes...)
			}
		},
		Import: func(_ []byte, v Ref, _ []int64) { x.setErr(set(*As[[]byte](v))) },
	}
}

// enter gives a Carrier what the earlier tasks have left, if they have.
func (x *Instance) enter(s *step) {
	if s.left == nil {
		return
	}
	if err := s.carrier().Enter(s.left, x.choices.WritesAgain(s.Name)); err != nil {
		x.setErr(x.named(s, err))
	}
	s.left = nil
	can := reading.CapabilitiesOf(s.carrier())
	if can.Refill != nil {
		can.Refill(x.choices.Loses)
	}
	keptTime := func(s *step) bool { return s.KeptTime != nil && s.KeptTime() }
	if can.ForgetTime != nil && !slices.ContainsFunc(x.steps, keptTime) {
		can.ForgetTime()
	}
}
