package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/eventtime"
)

// printable makes a line of text fit for a terminal: text from others must neither move the cursor nor add lines.
func printable(text string) string { return terminal.Line(text) }

// writeTable prints rows below a head, in columns.
func writeTable(w io.Writer, head []string, rows [][]string) error {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i, row := range append([][]string{head}, rows...) {
		for j := range row {
			if row[j] = printable(row[j]); row[j] == "" && i > 0 && j < len(row)-1 {
				row[j] = "–"
			}
		}
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for line := range strings.Lines(b.String()) {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// number writes a number that is 0 if it is not known.
func number(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// ago returns how long something is past, in words.
func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return span(time.Since(t)) + " ago"
}

// span writes a duration as people would.
func span(d time.Duration) string { return eventtime.Span(d) }

// size writes a number of bytes, and nothing for none.
func size(n int64) string {
	if n <= 0 {
		return ""
	}
	return numeral.Bytes(n)
}
