package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/stack"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/status"
)

// advise gives the error of a failed run the remedy of the command line, unless it has a better one.
// Resumes tells whether the same command would go on from this program's log.
func (l *line) advise(err error, resumes bool) error {
	cause := failure.CauseOf(err)
	if errors.Is(err, bolt.ErrOutputExists) || cause == failure.Setting {
		return err // the connector has said what is wrong, and no step is at fault
	}
	saved := errors.Is(err, local.ErrSaved)
	failed, atTuple := errors.AsType[*bolt.TupleError](err)
	if saved && !atTuple {
		return fmt.Errorf("%w\nthe state is saved: the next run may be a changed program", err)
	}
	own := failure.RemedyOf(err)
	if !atTuple || !resumes || own != "" && cause != failure.Unknown {
		return err
	}
	remedy := "nothing is lost: repair the program and run the same command again, " +
		"which goes on at that tuple, in the step that has failed"
	switch {
	case own != "" && (saved || !l.drain):
		remedy = "nothing is lost: " + own
	case saved:
		remedy += "; the repair may change the graph as an upgrade may"
	case l.drain:
		remedy = "nothing is lost: first mend that step for this tuple, change nothing else, and drain with that program"
	}
	if failed.Skip != "" {
		remedy += "; to go on without this tuple, run the same command with --skip " + failed.Skip
	}
	return failure.WithRemedy(err, remedy)
}

// Kubernetes takes the end of a failed container's output as its termination message: at most
// 2,048 bytes and 80 lines. The bounds of the summary leave room for the program's name.
const (
	tailBytes, tailLines = 2048, 80

	summaryCause  = 800
	summaryFrame  = 250
	summaryRemedy = 700
)

// complain prints the error that ends the program, with its remedy last. If the error is longer than
// a termination message, as with a stack, a summary follows it.
// Only a terminal gets the values of records.
func (p *Program) complain(complaints io.Writer, err error) {
	if onTerminal(complaints) {
		err = failure.Reveal(err)
	}
	text := strings.TrimRight(failure.Text(err), "\n")
	remedy := failure.RemedyOf(err)
	whole := p.prefixed(text, remedy)
	if len(whole) > tailBytes || strings.Count(whole, "\n") > tailLines {
		cause, frame := summarize(text)
		whole = p.prefixed(text, cause, frame, shortenMiddle(remedy, summaryRemedy))
	}
	fmt.Fprint(complaints, whole)
}

// summarize returns the first line of an error, and for a panic the line that names the user's frame.
func summarize(text string) (cause, frame string) {
	cause, rest, _ := strings.Cut(text, "\n")
	for line := range strings.Lines(rest) {
		if frame == "" && strings.HasPrefix(line, stack.UserPrefix) {
			frame = shortenMiddle(strings.TrimSpace(line), summaryFrame)
		}
	}
	return "in short: " + shortenMiddle(cause, summaryCause), frame
}

// shortenMiddle keeps both ends of a long text: an error names its place first, and its reason last.
func shortenMiddle(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return status.Shorten(text, most/2) + " " + strings.ToValidUTF8(text[len(text)-most/2:], "")
}

// prefixed returns the lines of some texts, each after the program's name.
func (p *Program) prefixed(texts ...string) string {
	var all strings.Builder
	for _, text := range texts {
		for line := range strings.Lines(text) {
			words := strings.TrimLeft(line, "\t")
			indent := line[:len(line)-len(words)] // as in a stack
			fmt.Fprintf(&all, "%s: %s%s\n", p.Name, indent, printable(strings.TrimRight(words, "\n")))
		}
	}
	return all.String()
}

// onTerminal reports whether output goes to a person, rather than to a log.
func onTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// printable returns a text that may quote the input or a library as one line, without control codes and passwords.
func printable(text string) string { return terminal.Line(withhold.Passwords(text)) }
