package csv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored/rules"
)

// A Doubt is a set of questions about the dialect of a file. An option settles each. Until then a row is refused if
// it is far more likely to be of another dialect than to mean what it spells.
type Doubt byte

// The doubts.
const (
	AboutNull Doubt = 1 << iota
	AboutQuotes
	AboutComments
)

// checkDialect refuses the row that was just read if it shows another dialect.
func (d *Decoder) checkDialect(record []byte) error {
	if begins(record, "#") && (d.hashIsComment() || d.Settled&AboutComments == 0 && d.short && begins(record, "# ")) {
		return errors.New(`the row begins like a comment: give format.Comment("#"), ` +
			`or format.Comment("") if it is a record`)
	}
	for i, f := range d.columns {
		switch c := &d.row.cells[i]; {
		case f == nil || f.kind.typed() || c.quoted || c.null || len(c.text) < 2:
		case d.mayBeNull(f, c.text):
			return fmt.Errorf(`%s: %s may mean NULL: give format.Null(%#[2]q), or format.Null("") if it is text`,
				d.column(i), c.text)
		case d.maybeSingleQuoted(c.text) && !slices.ContainsFunc(d.row.cells, d.isPlainText):
			return fmt.Errorf("%s stands in single quotes, which CSV does not have: save the file with double quotes, "+
				"or give format.Quotes(true) to keep the single ones as text", d.column(i))
		}
	}
	return nil
}

// hashIsComment reports whether the header's prefix shows that a line which begins with # is a directive.
func (o *Options) hashIsComment() bool {
	return o.Settled&AboutComments == 0 && strings.HasPrefix(o.HeaderPrefix, "#")
}

// mayBeNull reports whether a cell without quotes is how databases write NULL for a field of text. The word NULL
// counts only where the field can hold NULL.
func (o *Options) mayBeNull(f *field, text []byte) bool {
	return o.Settled&AboutNull == 0 && !o.Escapes && (string(text) == `\N` || f.pointer && string(text) == "NULL")
}

// maybeSingleQuoted reports whether a cell without double quotes may have single ones in their place.
func (o *Options) maybeSingleQuoted(text []byte) bool {
	return len(text) > 1 && text[0] == '\'' && text[len(text)-1] == '\'' && o.Settled&AboutQuotes == 0 && !o.Escapes
}

// isPlainText reports whether a cell has text that a writer of single quotes would have enclosed in them.
func (d *Decoder) isPlainText(c cell) bool {
	word := len(c.text) > 0 && !c.null && !isNull(c.text) && !isWord(c.text, "true", "false", "none")
	return c.quoted || word && !d.maybeSingleQuoted(c.text) && !slices.ContainsFunc(c.text, isDigit)
}

// checkShift refuses a row with empty cells too many, if it can also be read as one whose last cells were pushed
// aside by separators in a text. It overwrites the fields.
func (d *Decoder) checkShift() error {
	cells, last := d.row.cells, len(d.columns)-1
	if d.sep == ' ' && !cells[last+1].quoted { // the line ends with spaces
		return nil
	}
	defer d.clear()
	for shift := 1; shift <= min(len(cells)-d.cells, last); shift++ {
		for i := last; i > 0 && d.fits(d.columns[i], &cells[i+shift]); i-- {
			f := d.columns[i-1]
			if (f == nil || !f.kind.typed()) && !cells[i-1].quoted && !cells[i].quoted {
				return fmt.Errorf("the row has %d cells for %d columns, so a %q may have divided %s: "+
					"put such text in quotes, or give format.LongRows() if the rows just end with a separator",
					len(cells), last+1, d.sep, d.column(i-1))
			}
		}
	}
	return nil
}

// fits reports whether a cell could be the value of a field, which may be nil.
func (d *Decoder) fits(f *field, c *cell) bool {
	if f == nil || f.kind <= kindBytes {
		return true
	}
	text := c.value(&d.buf)
	if c.null {
		text = nil
	}
	err := d.set(f, text, c.quoted)
	_, needsOption := err.(unclear)
	return err == nil || needsOption
}

// mayEscape reports whether the first backslash of a cell is one that a database would write.
func (d *Decoder) mayEscape(text []byte) bool {
	_, rest, found := bytes.Cut(text, []byte{'\\'})
	return found && (len(rest) == 0 || strings.IndexByte(`\tnr`, rest[0]) >= 0)
}

// hint names the option that would explain the shape of a bad row.
func (d *Decoder) hint(ctx context.Context, record []byte, err error) error {
	var hint string
	switch {
	case d.Settled&AboutComments == 0 && begins(record, "#"):
		hint = `if this is a comment, give format.Comment("#")`
	case !d.escapes && (bytes.Contains(record, []byte(`\"`)) || len(d.row.cells) != len(d.columns) && d.mayEscape(record)):
		hint = "if the file has backslash escapes, give format.BackslashEscapes(true)"
	case d.found == unclosed || d.found == overrun:
		hint = "if the file has no quoting, give format.Quotes(false)"
	case d.short && !d.ShortRows:
		hint = "if rows may lack their last cells, give format.ShortRows()"
	case d.Columns != nil && !d.LongRows && len(d.row.cells) > d.cells && rules.FromContext(ctx).CSVHintsAtLongRows():
		hint = "if rows may have further cells at their end, give format.LongRows()"
	default:
		return err
	}
	return fmt.Errorf("%w (%s)", err, hint)
}
