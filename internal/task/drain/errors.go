package drain

import "errors"

// ErrUnsaved is the class of a drain that is clean, but has left no savepoint for another plan.
var ErrUnsaved = errors.New("the drain has left no savepoint")
