package operator

import (
	"errors"
	"fmt"

	"github.com/askback/askback/internal/savepoint"
)

// Fields are the plain fields of a step's user code. The task lends them to the instance for savepoints.
type Fields struct {
	Changed bool     // at the last Save or Restore
	Names   []string // of those that had changed at the last Save

	Save    func() ([]byte, error)
	Restore func(data []byte) error
}

// ErrNoFields occurs when saved fields come to a step that cannot take them.
var ErrNoFields = errors.New("its plain fields were saved, and the step is gone or has a snapshot of its own now")

// KeepFields has a step export and import its plain fields.
func (x *Instance) KeepFields(name string, f *Fields) {
	for _, s := range x.steps {
		if s.Name == name {
			s.fields = f
		}
	}
}

// changedFields returns the table of a step's plain fields, if they hold state.
func (x *Instance) changedFields(s *step) []Table {
	if s.fields == nil || !s.fields.Changed {
		return nil
	}
	return []Table{x.fieldsTable(s)}
}

// fieldsTable returns that table. Each step imports it, since only the earlier program knows whether fields change.
func (x *Instance) fieldsTable(s *step) Table {
	save := func() ([]byte, error) { return s.fields.Save() }
	return x.bytesTable(savepoint.Fields, save, func(data []byte) error {
		err := ErrNoFields
		if s.fields != nil {
			err = s.fields.Restore(data)
		}
		if err != nil {
			return fmt.Errorf("step %q: %w: declare it as it was, "+
				"or give its plain fields up with --drop-state %s.Fields", s.Name, err, x.choices.Was(s.Name))
		}
		return nil
	})
}
