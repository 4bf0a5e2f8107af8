// Package ending tells the end of a source's input from a failure that looks like it.
package ending

import (
	"errors"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/contract"
)

// A netError is one of package net or net/http.
type netError interface {
	error
	Timeout() bool
}

// Is reports whether an error of Next is the end of the input. That is io.EOF, also wrapped; but a
// broken connection often is an io.EOF too.
func Is(err error) bool {
	if err == nil || !errors.Is(err, io.EOF) {
		return false
	}
	_, network := errors.AsType[netError](err)
	return !network && !contract.OfStep(err) && !bolt.IsOutage(err) && !bolt.IsPermanent(err)
}
