package csv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
)

// The header is one of the first maxAbove rows that are not empty, and begins within maxRecord
// bytes.
const maxAbove = 50

// A table is what a header says.
type table struct {
	*dialect
	names   []string // without the empty ones at the end
	columns []*field // of each name; nil: it is ignored
	cells   int      // of the header, with the empty ones
	line    []byte   // the header as it stands in the file
	quoted  bool     // all its names have quotes
	above   [][]byte // the rows above it
	probe   string   // the key of a column that each header has
	typed   bool     // a column refuses words
	full    bool     // a column refuses empty cells
}

func (o *Options) newTable(sep rune, names []string, columns []*field) *table {
	t := &table{dialect: o.dialectOf(sep), names: names, columns: columns, cells: len(names)}
	if t.line = t.appendNames(false); o.HeaderPrefix == "" && o.marked(t.line) {
		t.line = t.appendNames(true)
	}
	var probe *field
	for _, f := range columns {
		if f == nil {
			continue
		}
		if probe == nil || probe.optional && !f.optional {
			probe = f
		}
		t.typed, t.full = t.typed || f.kind.typed(), t.full || !f.mayBeEmpty()
	}
	t.probe = probe.key
	return t
}

// layout returns the fields of the struct at an address, and the table that format.Columns makes of
// them; nil without that option. For needed, see fieldsOf.
func (o *Options) layout(value any, needed reflect.Type) ([]*field, *table, error) {
	fields, err := fieldsOf(reflect.ValueOf(value).Elem(), needed)
	if err = cmp.Or(o.check(), err); err != nil || o.Columns == nil {
		return fields, nil, err
	}
	columns, err := given(fields, o.Columns)
	if err != nil {
		return nil, nil, err
	}
	return fields, o.newTable(o.separator(), o.Columns, columns), nil
}

// A candidate is a row that may be the header, as one separator divides it.
type candidate struct {
	sep     rune
	size    int
	line    []byte
	quoted  bool
	blank   bool
	names   []string
	columns []*field
	found   int
	missing []string
}

func (c *candidate) beats(other *candidate) bool {
	return other == nil || c.found > other.found || c.found == other.found && len(c.names) > len(other.names)
}

// Header implements format.FileDecoder. The header is the first row that names all required
// columns.
func (d *Decoder) Header(text []byte, atEnd bool) (int, error) {
	if d.Columns != nil {
		return 0, nil
	}
	d.row.long = false
	seps := separators[:4]
	if d.Separator != 0 {
		seps = string(d.Separator)
	}
	var above [][]byte
	var nearest *candidate
	at := 0
	for len(above) < maxAbove && at <= maxRecord && (at < len(text) || !atEnd) {
		// Empty lines are many and cheap.
		if at+1 < len(text) && isBreak(text[at]) {
			at++
			continue
		}
		prefixed := begins(text[at:], d.HeaderPrefix)
		c, err := d.candidate(text[at:], seps, atEnd)
		if c == nil {
			return -1, err
		}
		at += c.size
		if prefixed && (c.found == 0 || len(c.missing) > 0) {
			return 0, d.noHeader(c)
		}
		if c.found > 0 && len(c.missing) == 0 && (prefixed || d.HeaderPrefix == "") {
			return at, d.adopt(c, above)
		}
		if c.blank {
			continue
		}
		above = append(above, bytes.Clone(c.line))
		if sep, ok := sepLine(c.line); ok && d.Separator == 0 {
			seps = string(sep)
		} else if !ok && c.beats(nearest) {
			nearest = c
		}
	}
	if nearest != nil && d.HeaderPrefix != "" {
		return 0, fmt.Errorf("none of the first %d rows begins with %q: correct format.HeaderPrefix, or leave it out", maxAbove, d.HeaderPrefix)
	}
	if nearest != nil {
		return 0, d.noHeader(nearest)
	}
	if at > maxRecord || len(above) == maxAbove {
		return 0, errors.New("no header within the first 50 rows and 512 KiB: remove what stands above it")
	}
	return at, nil // an empty file has no records
}

// sepLine reads the line by which a file tells Excel its separator.
func sepLine(line []byte) (rune, bool) {
	line = bytes.Trim(line, "\" \uFEFF")
	if len(line) < 5 || !bytes.EqualFold(line[:4], []byte("sep=")) || len(bytes.Trim(line[5:], ",;")) > 0 {
		return 0, false
	}
	return rune(line[4]), strings.IndexByte(separators, line[4]) >= 0
}

// candidate returns the first row of text by the separator that finds most columns; nil asks for
// more. A comment is blank.
func (d *Decoder) candidate(text []byte, seps string, atEnd bool) (best *candidate, err error) {
	r, from := &d.row, 0
	if begins(text, d.HeaderPrefix) { // CloudFront has spaces between its names, and tabs between its cells
		_, rest, _ := bytes.Cut(text, []byte(d.HeaderPrefix))
		from, seps = skipSpace(text, len(text)-len(rest), 0), seps+" "
	}
	for _, sep := range seps {
		s, comment := d.dialectOf(sep), from == 0 && d.marked(text)
		if comment {
			s = wholeLines
		}
		found := r.scan(text[from:], s, maxColumns, atEnd)
		switch found {
		case incomplete:
			return nil, nil
		case tooLong:
			return nil, errTooLong
		}
		c := &candidate{sep: sep, size: from + r.size, line: text[:from+r.end], quoted: r.allQuoted(), blank: comment}
		if found == complete && !comment {
			c.names = d.names(r)
			c.blank, _ = r.blank()
		}
		if c.columns, c.found, c.missing = match(d.fields, c.names); c.beats(best) {
			best = c
		}
	}
	return best, nil
}

// names returns the cells of a row as names of columns.
func (d *Decoder) names(r *row) []string {
	names := make([]string, len(r.cells))
	for i := range r.cells {
		name := r.cells[i].value(&d.buf)
		if d.Windows1252 && !utf8.Valid(name) {
			name = fromWindows1252(nil, name)
		}
		names[i] = string(trim(name))
	}
	return names
}

// named returns how many names are left without the empty ones at the end.
func named(names []string) int {
	n := len(names)
	for n > 0 && names[n-1] == "" {
		n--
	}
	return n
}

// adopt makes a row the header.
func (d *Decoder) adopt(c *candidate, above [][]byte) error {
	if !d.Windows1252 && !utf8.Valid(c.line) {
		return fmt.Errorf("the header %s %w", show(c.line), errNotUTF8)
	}
	if len(c.names) > maxColumns {
		return fmt.Errorf("the header has more than %d columns", maxColumns)
	}
	if err := checkDistinct(c.columns, c.names); err != nil {
		return err
	}
	n := named(c.names)
	d.table = d.newTable(cmp.Or(d.Separator, c.sep), c.names[:n], c.columns[:n])
	d.cells, d.line, d.quoted, d.above = len(c.names), bytes.Clone(trim(c.line)), c.quoted, above
	for i, line := range bytes.FieldsFunc(c.line, endsLine) {
		if i > 0 && d.isData(line) && !d.short && (d.typed || n > 1 && !c.quoted) {
			return fmt.Errorf("a quote in the header encloses the row %s: remove the stray quote", show(line))
		}
	}
	for _, line := range above {
		if _, ok := sepLine(line); !ok && d.isData(line) && !d.isTitle() {
			return fmt.Errorf("the row %s stands above the header, and reads as a record: "+
				"move it below the header, or remove it", show(line))
		}
	}
	return nil
}

// isTitle reports whether the row that was just read may be a title that a spreadsheet has padded:
// it has empty cells, and only text in the others.
func (d *Decoder) isTitle() (padded bool) {
	for i, f := range d.columns {
		empty := len(trim(d.row.cells[i].text)) == 0
		if !empty && f != nil && f.kind.typed() {
			return false
		}
		padded = padded || empty
	}
	return padded
}

// noHeader returns the error of a file in which c comes nearest to a header.
func (d *Decoder) noHeader(c *candidate) error {
	missing := c.missing
	if len(missing) == 0 { // all are optional
		missing = namesOf(d.fields)
	}
	switch {
	case bytes.IndexByte(c.line, 0) >= 0:
		return errors.New("the file has zero bytes, so it is no text, or UTF-16 without a byte order mark: save it as CSV in UTF-8")
	case !d.Windows1252 && !utf8.Valid(c.line):
		return fmt.Errorf("the header %s %w", show(c.line), errNotUTF8)
	case d.HeaderPrefix == "" && c.found < 2 && begins(c.line, "#"):
		return fmt.Errorf(`no header with the columns %s, but the line %s: if it is a comment, give format.Comment("#"), `+
			`and if the names follow a mark such as #Fields:, also format.HeaderPrefix("#Fields:")`, list(missing), show(c.line))
	case c.names == nil:
		return fmt.Errorf("the header %s has a stray quote: remove it", show(c.line))
	case c.found == 0:
		const text = "no header with the columns %s in the first %d rows, which have %s: name the columns in tags, " +
			"such as `csv:\"Order no.\"`; give format.Columns if the file has no header, or format.Separator"
		whole := fmt.Errorf(text, list(missing), maxAbove, list(c.names)) // the row may be a record
		return failure.Redacted(whole, fmt.Sprintf(text, list(missing), maxAbove, "other cells "+withhold.NoValues+")"))
	}
	return fmt.Errorf("no column %s: the header has %s: name the column in the field's tag, such as `csv:\"Order no.\"`, "+
		"or let it be missing with `csv:\",optional\"`", list(missing), list(c.names[:named(c.names)]))
}

// Split implements format.FileDecoder.
func (d *Decoder) Split(text []byte, atEnd bool) (size int, record []byte, err error) {
	if len(text) == 0 {
		return 0, nil, nil
	}
	if d.table == nil { // Header has found the file empty
		return 0, nil, errors.New("the file has no header")
	}
	r := &d.row
	r.long = d.splitsLong
	if d.marked(text) {
		return d.splitMarked(text, atEnd)
	}
	found := r.scan(text, d.dialect, len(d.columns), atEnd)
	switch found {
	case incomplete:
		return 0, nil, nil
	case tooLong:
		return 0, nil, errTooLong
	}
	size, record = r.size, text[:r.end]
	for _, line := range d.above { // of the next one of concatenated files
		if bytes.Equal(trim(record), trim(line)) {
			return size, nil, nil
		}
	}
	if found == complete {
		if blank, quotes := r.blank(); blank && (d.full || !quotes && (!d.verbatim || len(r.cells) != len(d.columns))) {
			return size, nil, nil
		}
	}
	if d.HeaderPrefix != "" || d.verbatim && d.Columns != nil && !d.typed { // a row with the names of the columns is a record too
		return size, record, nil
	}
	for i := range r.cells {
		if c := &r.cells[i]; hasKey(c.value(&d.buf), d.probe) {
			if again, err := d.isHeader(record); again || err != nil {
				return size, nil, err
			}
			break
		}
	}
	if !d.oneText() && bytes.Equal(trim(record), d.line) { // its names need not be UTF-8
		return size, nil, nil
	}
	return size, record, nil
}

// splitMarked passes over a comment, or the header again.
func (d *Decoder) splitMarked(text []byte, atEnd bool) (int, []byte, error) {
	c, err := d.candidate(text, string(d.sep), atEnd)
	switch {
	case c == nil:
		return 0, nil, err
	case !c.blank && !d.hasNames(c.names) && !bytes.Equal(trim(c.line), d.line):
		return 0, nil, d.secondHeader(c.names)
	}
	return c.size, nil, nil
}

// oneText reports whether the table is one column of text, whose name may as well be one of its
// values.
func (t *table) oneText() bool { return len(t.columns) == 1 && !t.typed }

// isHeader reports whether the row that was just scanned is the header again. Another header is an
// error of the file, and not of the row: were it dropped, the rows below would go into the wrong
// fields.
func (d *Decoder) isHeader(record []byte) (bool, error) {
	if d.oneText() {
		return false, nil
	}
	names, quoted := d.names(&d.row), d.row.allQuoted()
	names = names[:named(names)]
	if (d.typed || quoted && !d.quoted) && d.isData(record) {
		return false, nil
	}
	if d.hasNames(names) {
		return true, nil
	}
	if _, found, missing := match(d.fields, names); len(missing) == 0 && (found > 1 || d.typed) || found > 1 && d.typed {
		return false, d.secondHeader(names)
	}
	return false, nil
}

func (t *table) hasNames(names []string) bool {
	return slices.EqualFunc(names[:named(names)], t.names[:named(t.names)], func(a, b string) bool { return keyOf([]byte(a)) == keyOf([]byte(b)) })
}

func (t *table) secondHeader(names []string) error {
	return fmt.Errorf("a second header has the columns %s, and the rows before it have %s: put each table into a file of its own",
		list(names), list(t.names))
}
