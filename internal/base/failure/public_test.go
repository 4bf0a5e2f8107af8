package failure_test

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
)

func TestUnknownTextIsPrivate(t *testing.T) {
	const note = withhold.Note
	unknown := errors.New("card 4111")
	gone := failure.New(failure.InputGone, "records are gone")
	for _, c := range []struct {
		err  error
		want string
	}{
		{unknown, note},
		{gone, "records are gone"},
		{fmt.Errorf("card %d: %w", 4111, gone), note + ": records are gone"},
		{failure.WithRemedy(unknown, "mend it"), note + "; mend it"},
		{&failure.Error{Public: "cannot write", Err: unknown}, "cannot write: " + note},
		{failure.Setting.Errorf("host %q says %w", "h", unknown), "host … says " + note},
		{&fs.PathError{Op: "open", Path: "4111", Err: syscall.ENOENT}, note + ": no such file or directory"},
		{failure.Flat(failure.Declare(unknown, "card")), "card " + note},
		{failure.Declare(errors.New("bad: bad luck"), "bad"), "bad: " + note},
	} {
		line := failure.Line(c.err)
		marked := failure.Marked(c.err, line)
		if got := withhold.Text(marked); got != c.want {
			t.Errorf("%q is open as %q, want %q", line, got, c.want)
		}
		if got := withhold.Reveal(marked); got != line {
			t.Errorf("%q is revealed as %q", line, got)
		}
	}
}
