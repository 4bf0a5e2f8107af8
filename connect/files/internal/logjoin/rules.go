package logjoin

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"github.com/askback/askback/internal/base/sizes"
)

const defaultMaxEntry = 4 << 20

// Rules say which lines are joined.
type Rules struct {
	continues []func(entry, line []byte) bool // each line of entry has its line feed
	MaxEntry  int
	err       error
}

// DefaultRules join only the parts of a line.
func DefaultRules() Rules { return Rules{MaxEntry: defaultMaxEntry} }

// AddPattern joins the lines that match a regular expression, or those that do not. An error names the option.
func (r *Rules) AddPattern(option, pattern string, matches bool) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		r.err = fmt.Errorf("%s(%q): %w", option, pattern, err)
	}
	r.continues = append(r.continues, func(_, line []byte) bool { return re.Match(line) == matches })
}

// SetMaxEntry sets the longest entry in bytes.
func (r *Rules) SetMaxEntry(n int) {
	r.MaxEntry = n
	if n < 1 || n > sizes.DefaultRecord/2 {
		r.err = fmt.Errorf("MaxEntry(%d): give 1 to %d bytes", n, sizes.DefaultRecord/2)
	}
}

// joins reports whether a line continues an entry, which ends with a line feed.
func (r *Rules) joins(entry, line []byte) bool {
	return slices.ContainsFunc(r.continues, func(f func(_, _ []byte) bool) bool { return f(entry, line) })
}

// What a trace of Python and one of Go contain.
const (
	pythonMark = "Traceback (most"
	goMark     = "goroutine "
)

// AddTraces joins the lines of stack traces.
func (r *Rules) AddTraces() {
	always := regexp.MustCompile(`^(?:\s|$|Caused by: |(?:[\w$]+\.)+[\w$]*(?:Exception|Error|Throwable)[\w$]*(?::|$)|` +
		`Traceback \(most recent call last\):|During handling of the above|The above exception was|goroutine \d+ .*\[.*\]:$|\[signal )`)
	python := regexp.MustCompile(`^[\w.<>]+(?:: |$)`)
	golang := regexp.MustCompile(`^(?:\S+\(.*\)$|created by |\.\.\.|exit status \d+$)`)
	continues := func(entry, line []byte) bool {
		last := entry[bytes.LastIndexByte(entry[:len(entry)-1], '\n')+1:]
		return always.Match(line) ||
			last[0] == ' ' && !bytes.HasSuffix(last, []byte("--------\n")) && // which ends an ExceptionGroup
				bytes.Contains(entry, []byte(pythonMark)) && python.Match(line) ||
			(last[0] == '\t' || bytes.HasSuffix(last, []byte("]:\n")) || bytes.HasPrefix(last, []byte("..."))) &&
				golang.Match(line) && bytes.Contains(entry, []byte(goMark))
	}
	r.continues = append(r.continues, continues)
}
