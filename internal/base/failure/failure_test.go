package failure

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestOneRemedyOnTheLastLine(t *testing.T) {
	inner := &Error{Cause: InputGone, Public: "read", Private: "key 7", Remedy: "wait", Err: io.EOF}
	wrapped := fmt.Errorf("task a.0: %w; it has ended", inner)
	other := &Error{Cause: Setting, Public: "close", Remedy: "look"}
	for _, c := range []struct {
		err          error
		text, remedy string
		cause        Cause
	}{
		{inner, "read: key 7: EOF\nwait", "wait", InputGone},
		{WithCause(wrapped, Damaged), "task a.0: read: key 7: EOF; it has ended\nwait", "wait", Damaged},
		{WithRemedy(wrapped, "restore"), "task a.0: read: key 7: EOF; it has ended\nrestore", "restore", InputGone},
		{WithRemedy(WithRemedy(inner, "wait more"), "wait"), "read: key 7: EOF\nwait", "wait", InputGone},
		{WithRemedy(inner, ""), "read: key 7: EOF", "", InputGone},
		{&Error{Err: errors.Join(inner, other)}, "read: key 7: EOF\nclose\nwait", "wait", InputGone},
		{io.EOF, "EOF", "", Unknown},
	} {
		if c.err.Error() != c.text || RemedyOf(c.err) != c.remedy || CauseOf(c.err) != c.cause {
			t.Errorf("got %q, remedy %q, cause %q; want %q, %q, %q",
				c.err, RemedyOf(c.err), CauseOf(c.err), c.text, c.remedy, c.cause)
		}
		if !errors.Is(c.err, io.EOF) {
			t.Errorf("%q hides what it wraps", c.err)
		}
	}
}

func TestPublicOf(t *testing.T) {
	err := fmt.Errorf("task a.0: %w", &Error{Public: "read", Private: "key 7", Remedy: "wait"})
	got := PublicOf(err, "(withheld)")
	if got != "task a.0: read: (withheld)\nwait" {
		t.Errorf("got %q", got)
	}
}
