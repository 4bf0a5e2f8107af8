package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
)

// An outcome is what one "go test -json" has reported of one package.
type outcome struct {
	passed, failed []string      // top-level tests
	skipped        []string      // each with its reason
	late           []string      // top-level tests in which suite.OutOfTime ended something, and nothing failed
	whyLate        string        // the output of the late ones
	text           string        // the output of the failed and unfinished ones, and of the package
	slow           []string      // top-level tests of slowTest or more, each with its time
	cpu            time.Duration // of go test and all that it has started
}

// slowTest is the number of seconds from which the check names a test.
const slowTest = 10

// readOutcome reads the events of "go test -json". Other lines count as output of the package.
func readOutcome(events []byte) (o outcome) {
	var order []string
	output, ended := map[string]*strings.Builder{}, map[string]string{}
	late := map[string]bool{}
	for line := range bytes.Lines(events) {
		var e struct {
			Action, Test, Output, Key string
			Elapsed                   float64
		}
		if json.Unmarshal(line, &e) != nil {
			e.Output = string(line)
		}
		if output[e.Test] == nil {
			order, output[e.Test] = append(order, e.Test), new(strings.Builder)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			output[e.Test].WriteString(e.Output)
		}
		switch {
		case e.Action == "attr" && e.Key == suite.OutOfTimeKey:
			late[e.Test], late[topLevel(e.Test)] = true, true
		case e.Action == "pass" || e.Action == "fail" || e.Action == "skip":
			ended[e.Test] = e.Action
			if e.Elapsed >= slowTest && e.Test != "" && e.Test == topLevel(e.Test) {
				o.slow = append(o.slow, fmt.Sprintf("%s %.0f s", e.Test, e.Elapsed))
			}
		}
	}
	for _, test := range order {
		text, top := output[test].String(), test != "" && test == topLevel(test)
		switch {
		case test == "":
		case ended[test] == "fail" || ended[test] == "":
			o.text += text
			if top {
				o.failed = append(o.failed, test)
			}
		case late[test]:
			o.whyLate += text
			if top {
				o.late = append(o.late, test)
			}
		case top && ended[test] == "skip":
			reason, _, _ := strings.Cut(text, "--- SKIP")
			o.skipped = append(o.skipped, fmt.Sprintf("%s: %s", test, strings.TrimSpace(reason)))
		case top:
			o.passed = append(o.passed, test)
		}
	}
	if slices.Contains(order, "") {
		o.text += output[""].String()
	}
	return o
}

// opening returns the first messages of a failure's output, each on a new line. The check ends with them, since a
// reader may get only the last lines of a long run.
func opening(output string) string {
	const mostLines, mostRunes = 4, 400
	var b strings.Builder
	lines := 0
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		if line == "" || line == "FAIL" || strings.HasPrefix(line, "--- ") {
			continue
		}
		fmt.Fprintf(&b, "\n    %.*s", mostRunes, line)
		lines++
		if lines == mostLines {
			break
		}
	}
	return b.String()
}

func topLevel(test string) string {
	top, _, _ := strings.Cut(test, "/")
	return top
}
