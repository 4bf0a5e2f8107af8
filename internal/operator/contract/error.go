package contract

import "errors"

// A StepError is the error of a step that is fused with a source. Whatever it wraps, it is neither the end of
// the input nor a pause: a broken connection often is an io.EOF.
type StepError struct{ Err error }

func (e *StepError) Error() string { return e.Err.Error() }
func (e *StepError) Unwrap() error { return e.Err }

// OfStep reports whether err is, or wraps, a StepError.
func OfStep(err error) bool {
	_, is := errors.AsType[*StepError](err)
	return is
}
