package source

import (
	"cmp"
	"errors"
)

// A Lasting is a failure of List or Read that a restored task could not find again in its input. The task stores its
// position before it fails, so that a restart alone does not accept a loss.
type Lasting struct {
	Err error
	// Lost becomes Notes.Lost. A reader leaves it empty, and marks the position of its batch instead.
	Lost string
}

func (l *Lasting) Error() string { return l.Err.Error() }
func (l *Lasting) Unwrap() error { return l.Err }

// fail returns the error that ends the task, unless the position must be stored first. The next call returns it then.
func (r *reader) fail(err error) error {
	lasting, is := errors.AsType[*Lasting](err)
	if !is {
		return err
	}
	r.notes.lost = cmp.Or(lasting.Lost, r.notes.lost)
	r.fatal = err
	return errAnchor
}
