package askback

import (
	"context"
	"iter"

	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
)

// A StateEdit changes what one step holds in a savepoint. All deletions come before all loads.
type StateEdit struct {
	Step string
	// State, unless it is "", limits Clear and DeleteKeys to one part of the step's state. It is also
	// that of the entries which name none.
	State string

	// Clear deletes all entries. A source then begins where the program declares.
	Clear bool
	// DeleteKeys deletes all that the step holds of some keys, which are typed as for Job.State.
	// That includes the entries with other keys that user code has made for the tuples of such a key.
	DeleteKeys []string
	// Delete deletes entries such as SavedState yields. It may be nil.
	Delete iter.Seq2[StateEntry, error]
	// Load adds or replaces values and timers, and replaces the values of open windows and the
	// positions of a source. It passes over entries of the kind time. It may be nil.
	Load iter.Seq2[StateEntry, error]
}

// EditSavepoint writes a copy of a savepoint, with some edits, to a new file; see WithSavepoint. It
// needs no program, and holds only the entries of the edits in memory. It writes nothing if a value
// does not fit the stored type, or if the savepoint lacks something that is to be deleted.
func EditSavepoint(ctx context.Context, from, to string, edits ...StateEdit) error {
	all := make([]inspect.Edit, len(edits))
	for i, e := range edits {
		all[i] = inspect.Edit{Step: e.Step, State: e.State, Clear: e.Clear, DeleteKeys: e.DeleteKeys, Delete: rowsOf(e.Delete), Load: rowsOf(e.Load)}
	}
	_, err := inspect.Apply(ctx, savepoint.File(from), savepoint.File(to), all...)
	return err
}

func rowsOf(entries iter.Seq2[StateEntry, error]) iter.Seq2[inspect.Row, error] {
	return func(yield func(inspect.Row, error) bool) {
		if entries != nil {
			entries(func(e StateEntry, err error) bool { return yield(inspect.Row(e), err) })
		}
	}
}
