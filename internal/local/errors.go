package local

import "errors"

// Classes of errors, which package askback exports and documents.
var (
	ErrOtherPlan  = errors.New("askback: the log is of another plan")
	ErrNotDrained = errors.New("askback: the run was not drained")
)

// Classify returns an error that prints as err, and for errors.Is is also its class.
func Classify(err, class error) error { return classified{err, class} }

type classified struct {
	error
	class error
}

func (e classified) Unwrap() []error { return []error{e.error, e.class} }
