// Package failure gives an error a cause that code can test, and at most one remedy for a person.
//
// The layer that detects a failure names its cause:
//
//	return &failure.Error{Cause: failure.InputGone, Public: "partition 3 begins at offset 70", Err: err}
//
// The layer that knows what can be done about that cause gives the remedy, or replaces it:
//
//	if failure.CauseOf(err) == failure.InputGone {
//		err = failure.WithRemedy(err, "--restore goes on from the restore point")
//	}
//
// Code decides by the cause, never by the text.
//
// The text of an error may quote the user's data, so it is private: only those who may read state see it.
// Public are the fields Public and Remedy, the format of Cause.Errorf without its arguments, the phrases of
// Declare, and a few fixed texts such as "connection refused". Marked tells the two apart.
package failure

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/withhold"
)

// A Cause is the kind of a failure. Its values travel between processes, so they never change.
type Cause string

const (
	// Unknown is the cause of an error that names none.
	Unknown Cause = ""
	// Damaged means that stored data is corrupt, or lacks what was acknowledged.
	Damaged Cause = "damaged"
	// InputGone means that a source no longer has the records that the job must read.
	InputGone Cause = "input-gone"
	// ProgramDiffers means that this program does not repeat what the log has recorded.
	ProgramDiffers Cause = "program-differs"
	// ReplayDiffers means that a replay gives a sink other values than those that it has committed.
	ReplayDiffers Cause = "replay-differs"
	// OutputDiffers means that a sink's output is not as the savepoint or the log has left it.
	// --write-again accepts that.
	OutputDiffers Cause = "output-differs"
	// OutputLost means that a sink's output lacks what the sink has committed in this log.
	OutputLost Cause = "output-lost"
	// OutputTaken means that another run of the job writes to a sink's output.
	OutputTaken Cause = "output-taken"
	// Setting means that an address, a name, a credential or an option is wrong. The error says which.
	// Neither the program's steps nor a tuple are at fault, so the run adds no remedy.
	Setting Cause = "setting"
)

// Errorf is fmt.Errorf for an error with this cause. The words of the format are public, the arguments are not.
func (c Cause) Errorf(format string, args ...any) error {
	return WithCause(Declare(fmt.Errorf(format, args...), wordsOf(format)...), c)
}

// NeedsRestore reports whether the cause keeps a job from replaying its log. Only then does a start
// from the restore point help.
func (c Cause) NeedsRestore() bool {
	return c == Damaged || c == InputGone || c == ProgramDiffers || c == ReplayDiffers
}

// An Error is a failure with its cause. It prints as "Public: Err", without a part that
// is empty, and then the remedy on a line of its own.
type Error struct {
	Cause  Cause  // Unknown: that of Err
	Public string // what has failed; anyone who may see the job may read it
	Remedy string // one thing to do, which is public and replaces the remedy of Err; "": that of Err
	Err    error  // may be nil

	final bool // Remedy replaces that of Err even if it is ""
}

// Error returns the text of the failure, with its remedy on the last line.
func (e *Error) Error() string {
	parts := []string{e.Public, Text(e.Err)}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	text := strings.Join(parts, ": ")
	remedy := RemedyOf(e)
	if remedy == "" {
		return text
	}
	return text + "\n" + remedy
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// FailureCause implements Causer.
func (e *Error) FailureCause() Cause { return e.Cause }

// A Causer is an error that names its cause. A type of error that has fields of its own implements it.
type Causer interface {
	error
	FailureCause() Cause
}

// New returns an error with a cause and a public text. It can serve as a sentinel for errors.Is.
func New(cause Cause, public string) error { return &Error{Cause: cause, Public: public} }

// WithCause returns err with another cause and the same text; nil if err is nil.
func WithCause(err error, cause Cause) error {
	if err == nil {
		return nil
	}
	return &Error{Cause: cause, Err: err}
}

// WithRemedy returns err with this remedy in place of any that it has; nil if err is nil.
// The remedy "" leaves it without one.
func WithRemedy(err error, remedy string) error {
	if err == nil {
		return nil
	}
	return &Error{Remedy: remedy, Err: err, final: true}
}

// CauseOf returns the outermost cause that err or an error within it names.
func CauseOf(err error) Cause {
	for _, e := range flatten(err) {
		causer, ok := e.(Causer)
		if ok && causer.FailureCause() != Unknown {
			return causer.FailureCause()
		}
	}
	return Unknown
}

// RemedyOf returns the outermost remedy of err; "" if it has none.
func RemedyOf(err error) string {
	for _, e := range within(err) {
		if e.Remedy != "" || e.final {
			return e.Remedy
		}
	}
	return ""
}

// Text returns the text of err without any remedy or password; "" if err is nil.
func Text(err error) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	for _, e := range within(err) { // a wrapper such as fmt.Errorf has copied their text
		if e.Remedy != "" {
			text = strings.Replace(text, "\n"+e.Remedy, "", 1)
		}
	}
	return withhold.Passwords(text)
}

// Line returns the first line of the text of err, and its remedy on the same line.
func Line(err error) string {
	line := firstLine(Text(err))
	remedy := RemedyOf(err)
	if remedy == "" {
		return line
	}
	return line + "; " + remedy
}

// firstLine returns the first line of a text. If that announces an indented list, the list is part of
// it: PostgreSQL's driver gives the reason for each address so.
func firstLine(text string) string {
	line, rest, _ := strings.Cut(text, "\n")
	if !strings.HasSuffix(line, ":") {
		return line
	}
	separator := " "
	for item := range strings.Lines(rest) {
		if !strings.HasPrefix(item, "\t") {
			break
		}
		line += separator + strings.TrimSpace(item)
		separator = "; "
	}
	return line
}

// within returns the Errors in the tree of err, the outermost first.
func within(err error) []*Error {
	var found []*Error
	for _, e := range flatten(err) {
		failed, ok := e.(*Error)
		if ok {
			found = append(found, failed)
		}
	}
	return found
}

// flatten returns err and all that it wraps, in the order of errors.Is.
func flatten(err error) []error {
	if err == nil {
		return nil
	}
	all := []error{err}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return append(all, flatten(errors.Unwrap(err))...)
	}
	for _, e := range joined.Unwrap() {
		all = append(all, flatten(e)...)
	}
	return all
}
