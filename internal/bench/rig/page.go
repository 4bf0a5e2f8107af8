package rig

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// A Page collects lines and tables, as text for a terminal or as Markdown.
type Page struct {
	bytes.Buffer
	Markdown bool
}

// Line adds a line, which in Markdown is a paragraph.
func (p *Page) Line(format string, args ...any) {
	if fmt.Fprintf(p, format+"\n", args...); p.Markdown {
		p.WriteByte('\n')
	}
}

// Table adds a table, whose first row is its head. A head without rows is left out.
func (p *Page) Table(rows [][]string) {
	if len(rows) < 2 {
		return
	}
	t := tabwriter.NewWriter(p, 0, 0, 2, ' ', 0)
	for i, row := range rows {
		line, _, _ := strings.Cut(strings.Join(row, "\t"), "\n") // the last cell may be a long error
		if p.Markdown {
			line = "| " + strings.NewReplacer("|", `\|`, "\t", " | ").Replace(line) + " |"
		}
		if fmt.Fprintln(t, line); p.Markdown && i == 0 {
			fmt.Fprintln(t, strings.Repeat("|---", len(row))+"|")
		}
	}
	_ = t.Flush() // a buffer takes everything
	p.WriteByte('\n')
}

// Encode writes a value as indented JSON.
func Encode(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", " ")
	return e.Encode(v)
}
