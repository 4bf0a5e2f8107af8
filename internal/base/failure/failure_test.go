package failure

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestOneRemedyOnTheLastLine(t *testing.T) {
	inner := &Error{Cause: InputGone, Public: "read: key 7", Remedy: "wait", Err: io.EOF}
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

func TestLine(t *testing.T) {
	for text, want := range map[string]string{
		"refused":                             "refused; wait",
		"panic: x\ngoroutine 7:\n\tmain.go":   "panic: x; wait",
		"connect:\n\ta: no TLS\n\tb: no\nend": "connect: a: no TLS; b: no; wait",
	} {
		got := Line(WithRemedy(errors.New(text), "wait"))
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
