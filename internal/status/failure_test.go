package status

import (
	"bytes"
	"errors"
	"testing"
)

// An error in a record or an event is one line, and not long.
func TestOneLine(t *testing.T) {
	if got := OneLine(errors.New("panic: no\nstack")); got != "panic: no" {
		t.Errorf("%q", got)
	}
	if got := OneLine(errors.New(string(bytes.Repeat([]byte("x"), 2*maxLine)))); len(got) != maxLine {
		t.Errorf("%d bytes", len(got))
	}
}
