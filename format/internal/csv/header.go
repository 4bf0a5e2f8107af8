package csv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unicode/utf8"
)

// The header is one of the first maxAbove rows that are not empty, and begins within maxRecord
// bytes.
const maxAbove = 50

// A table is what a header says.
type table struct {
	sep     byte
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

func newTable(sep byte, names []string, columns []*field) *table {
	t := &table{sep: sep, names: names, columns: columns, cells: len(names), line: appendNames(nil, names, sep)}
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
	return fields, newTable(o.separator(), o.Columns, columns), nil
}

// A candidate is a row that may be the header, as one separator divides it.
type candidate struct {
	sep     byte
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
		c, err := d.candidate(text[at:], seps, atEnd)
		if c == nil {
			return -1, err
		}
		at += c.size
		if c.found > 0 && len(c.missing) == 0 {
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
	return rune(line[4]), canSeparate(rune(line[4]))
}

// candidate returns the first row of text by the separator that finds most columns; nil asks for
// more.
func (d *Decoder) candidate(text []byte, seps string, atEnd bool) (best *candidate, err error) {
	r := &d.row
	for _, sep := range []byte(seps) {
		found := r.scan(text, sep, maxColumns, atEnd)
		switch found {
		case incomplete:
			return nil, nil
		case tooLong:
			return nil, errTooLong
		}
		c := &candidate{sep: sep, size: r.size, line: text[:r.end], quoted: r.allQuoted()}
		if found == complete {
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
	d.table = newTable(c.sep, c.names[:n], c.columns[:n])
	d.cells, d.line, d.quoted, d.above = len(c.names), bytes.Clone(trim(c.line)), c.quoted, above
	for i, line := range bytes.FieldsFunc(c.line, endsLine) {
		if i > 0 && d.isData(line) && (d.typed || n > 1 && !c.quoted) {
			return fmt.Errorf("a quote in the header encloses the row %s: remove the stray quote", show(line))
		}
	}
	for _, line := range above {
		if _, ok := sepLine(line); !ok && d.isData(line) && (d.typed || !slices.Contains(d.names(&d.row)[:n], "")) {
			return fmt.Errorf("the row %s stands above the header, and reads as a record: "+
				"move it below the header, or remove it", show(line))
		}
	}
	return nil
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
	case c.names == nil:
		return fmt.Errorf("the header %s has a stray quote: remove it", show(c.line))
	case c.found == 0:
		return fmt.Errorf("no header with the columns %s in the first %d rows, which have %s: name the columns in tags, "+
			"such as `csv:\"Order no.\"`; give format.Columns if the file has no header, or format.Separator",
			list(missing), maxAbove, list(c.names))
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
	found := r.scan(text, d.sep, len(d.columns), atEnd)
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
		if blank, quotes := r.blank(); blank && (!quotes || d.full) {
			return size, nil, nil
		}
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
	if slices.EqualFunc(names, d.table.names[:named(d.table.names)], func(a, b string) bool { return keyOf([]byte(a)) == keyOf([]byte(b)) }) {
		return true, nil
	}
	if _, found, missing := match(d.fields, names); len(missing) == 0 && (found > 1 || d.typed) || found > 1 && d.typed {
		return false, fmt.Errorf("a second header has the columns %s, and the rows before it have %s: put each table into a file of its own",
			list(names), list(d.table.names))
	}
	return false, nil
}
