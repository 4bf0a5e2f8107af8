package status

import (
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// MarkedLine is OneLine for a text that leaves a worker: its private parts have the marks of package withhold.
func MarkedLine(err error) string { return Marked(err, OneLine(err)) }

// Marked is failure.Marked, which also knows what is public in the errors of the packages bolt and recovery.
func Marked(err error, text string) string {
	declared := err
	if e, is := errors.AsType[*bolt.TupleError](err); is {
		declared = failure.Declare(declared, placeOf(e)...)
	}
	if e, is := errors.AsType[*bolt.PanicError](err); is {
		declared = failure.Declare(declared, fmt.Sprintf("task %v panicked", e.Alias))
		declared = failure.Declare(declared, "panic: ")
	}
	if e, is := errors.AsType[*recovery.ReplayError](err); is {
		declared = failure.Declare(declared, fmt.Sprintf("operator %q is not deterministic", e.Operator()))
	}
	declared = declareWhole[*recovery.DivergedError](declared)
	declared = declareWhole[*recovery.WentBackError](declared)
	declared = declareWhole[*recovery.RollbackError](declared)
	return failure.Marked(declared, text)
}

// declareWhole declares the text of an error of type E within err public.
func declareWhole[E error](err error) error {
	if e, is := errors.AsType[E](err); is {
		return failure.Declare(err, e.Error())
	}
	return err
}

// placeOf returns the phrases of an error that tell where it has occurred.
func placeOf(e *bolt.TupleError) []string {
	what := "could not go on"
	if e.Tuple != "" {
		what = withhold.AtTuple
	}
	if e.Tuple != "" && e.ID != (msgid.ID{}) {
		what += " " + e.ID.String()
	}
	return []string{
		fmt.Sprintf("operator %q", e.Alias.Operator),
		fmt.Sprintf("step %q", e.Step),
		fmt.Sprintf("task %v", e.Alias),
		what,
	}
}

// OfTask returns err with the names of a task and its operator as public text; nil if err is nil.
func OfTask(alias msgid.Alias, err error) error {
	err = failure.Declare(err, fmt.Sprintf("task %v", alias))
	return failure.Declare(err, fmt.Sprintf("operator %q", alias.Operator))
}

// MarkedFailure is FailureOf with the marks of package withhold.
func MarkedFailure(alias msgid.Alias, err error) *Failure {
	f := FailureOf(alias, err)
	f.Cause = Marked(OfTask(alias, err), f.Cause)
	return f
}
