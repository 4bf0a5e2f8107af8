// Package stored numbers the formats of all that Askback stores, and refuses data of a newer one.
//
// Users see one number, Format. Each store (a directory, a stream, a bucket) has a stamp with the
// newest format that was written to it. A program checks the stamp before it reads, and raises it
// before it writes. A store without a stamp has format 1 or 0.
//
// The encodings within a store have versions of their own, listed in parts.go. Package upgrade converts
// earlier encodings, and package rules has the behaviour that an earlier log needs for its replay.
// docs/compatibility.md has the promise.
//
// Most encodings are varints, and texts after their length. A Reader reads these (fields.go).
package stored

import (
	"errors"
	"fmt"
)

// Format is the format that this program writes. It reads all formats up to this one.
const Format = 9

// ErrNewer occurs when data has a format above Format. See NewerError.
var ErrNewer = errors.New("stored in a newer format")

// A NewerError names data that a later release has written. It is an ErrNewer.
type NewerError struct {
	What   string // such as "directory /var/lib/counts"
	Format int    // 0 if only the version of a part is known
}

func (e *NewerError) Error() string {
	theirs := "a newer format"
	if e.Format > 0 {
		theirs = fmt.Sprintf("the newer format %d", e.Format)
	}
	return fmt.Sprintf("%s has %s, and this program reads formats up to %d: "+
		"use the release of Askback that wrote it, or a later one", e.What, theirs, Format)
}

// Unwrap returns ErrNewer.
func (e *NewerError) Unwrap() error { return ErrNewer }

// Check returns a NewerError if what has a format above Format.
func Check(what string, format int) error {
	if format > Format {
		return &NewerError{What: what, Format: format}
	}
	return nil
}
