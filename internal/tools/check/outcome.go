package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
)

// An outcome is what one "go test -json" has reported of one package.
type outcome struct {
	passed, failed []string          // top-level tests
	skipped        map[string]string // the reason of each
	late           []string          // top-level tests in which suite.OutOfTime ended something, and nothing failed
	whyLate        string            // the output of the late ones
	text           string            // the output of the failed and unfinished ones, and of the package
	slow           []string          // slow tests, each with its time
	running        time.Duration     // of the test program, without compiling and linking
	cpu            time.Duration     // of go test and all that it has started
}

// An event is a line of "go test -json".
type event struct {
	Action, Test, Output, Key string
	Time                      time.Time
	Elapsed                   float64
}

// readOutcome reads the events of "go test -json". Other lines count as output of the package.
func readOutcome(events []byte) outcome {
	o := outcome{skipped: map[string]string{}}
	var order []string
	output, ended := map[string]*strings.Builder{}, map[string]string{}
	late, watch := map[string]bool{}, newStopwatch()
	for line := range bytes.Lines(events) {
		var e event
		if json.Unmarshal(line, &e) != nil {
			e.Output = string(line)
		}
		if output[e.Test] == nil {
			order, output[e.Test] = append(order, e.Test), new(strings.Builder)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			output[e.Test].WriteString(e.Output)
		}
		if e.Test != "" {
			watch.record(e)
		} else if e.Elapsed > 0 {
			o.running = time.Duration(e.Elapsed * float64(time.Second))
		}
		switch {
		case e.Action == "attr" && e.Key == suite.OutOfTimeKey:
			late[e.Test], late[topLevel(e.Test)] = true, true
		case e.Action == "pass" || e.Action == "fail" || e.Action == "skip":
			ended[e.Test] = e.Action
		}
	}
	o.slow = watch.slow()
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
			o.skipped[test] = strings.TrimSpace(reason)
		case top:
			o.passed = append(o.passed, test)
		}
	}
	if slices.Contains(order, "") {
		o.text += output[""].String()
	}
	return o
}

// then returns the outcome after a second run, which has repeated the late tests.
func (o outcome) then(second outcome) outcome {
	o.passed = append(o.passed, second.passed...)
	o.failed, o.late, o.text = second.failed, second.late, second.text
	maps.Copy(o.skipped, second.skipped)
	o.running += second.running
	o.cpu += second.cpu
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
