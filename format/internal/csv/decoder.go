package csv

import (
	"bytes"
	"context"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format/internal/folders"
	"github.com/askback/askback/internal/base/sizes"
	rows "github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

var (
	errTooLong = errors.New("a row has more than 512 KiB, which is the limit")
	errNotUTF8 = errors.New("is not UTF-8: save the file as UTF-8, or give format.Windows1252() if that is its encoding")
	errEscape  = errors.New("has a backslash that begins no known escape: double it, or leave out format.BackslashEscapes")
)

// A Decoder decodes the rows of one file or partition into one struct, on one goroutine.
type Decoder struct {
	Options
	*table // nil until there is a header
	fields []*field
	row    row
	buf    []byte // the text of a cell
	utf8   []byte // a record that was Windows-1252
	number number
	clock  clock
	found  outcome // in the row
	short  bool    // the row lacks cells
	lost   error   // why the type is refused

	value         reflect.Value     // the struct
	folders       []*folders.Column // see folder.go
	foldersChosen bool

	splitsLong bool
	decodes    bool // the following are set
	limit      sizes.Limit
	earlier    bool // see rules.Rules.CSVHasOneDialect
	exact      bool // see rules.Rules.CSVKeepsValues
}

// NewDecoder returns a decoder into the struct at an address, or why its type or the options cannot work.
func NewDecoder(o Options, value any) (*Decoder, error) {
	fields, t, err := o.layout(value, unmarshaler)
	lost := lossOf(value, "read from CSV", unmarshaler)
	d := &Decoder{Options: o, table: t, fields: fields, clock: newClock(&o), lost: lost}
	d.value = reflect.ValueOf(value).Elem()
	return d, err
}

// Read is decode, with the checks of the whole record.
func (d *Decoder) Read(ctx context.Context, record []byte) error {
	if d.table == nil {
		return bolt.Permanent(errors.New("format.CSV: a record that is not in a file has no header: name its columns with format.Columns"))
	}
	if !d.decodes {
		if err := rows.Refuse(ctx, d.lost); err != nil {
			return bolt.Permanent(err)
		}
		d.exact = rules.FromContext(ctx).CSVKeepsValues()
		d.decodes, d.limit = true, sizes.LimitOf(ctx)
		d.earlier = rules.FromContext(ctx).CSVHasOneDialect()
		d.clock.refuses = d.clock.gap && !d.earlier
	}
	if err := d.limit.Check(len(record)); err != nil {
		return err
	}
	d.row.long = d.limit != 0
	if d.marked(record) {
		return fmt.Errorf("%s is a comment, which only a file can have: do not send it", show(record))
	}
	if d.oneText() && d.Columns == nil && bytes.Equal(trim(record), d.line) {
		return fmt.Errorf("%s is a value of the only column, or its header again: remove the row, or give it other quotes than the header", show(record))
	}
	if err := d.decode(record, d.exact); err != nil && d.earlier {
		return err
	} else if err != nil {
		return d.hint(ctx, record, err)
	}
	if d.exact {
		if err := d.checkDialect(record); err != nil {
			return err
		}
	}
	if err := d.fillFromFolders(ctx); err != nil {
		return err
	}
	return d.checkTotals()
}

// decode sets the fields to the cells of a record. Exact is false where the rules of the task are not known.
func (d *Decoder) decode(record []byte, exact bool) error {
	valid := utf8.Valid(record)
	if !valid && d.Windows1252 {
		d.utf8 = fromWindows1252(d.utf8[:0], record)
		record, valid = d.utf8, true
	}
	r := &d.row
	found := r.scan(record, d.dialect, len(d.columns), true)
	switch d.found, d.short = found, len(r.cells) < len(d.columns); {
	case found == tooLong || !r.long && len(record) > maxRecord+len("\r\n"):
		return errTooLong
	case found == unclosed && r.long:
		return fmt.Errorf("%s begins with a quote that is not closed, or not properly: put the cell in quotes, and double each quote in it", d.column(len(r.cells)))
	case found == unclosed:
		return fmt.Errorf("%s begins with a quote that is not closed, or not properly, or not within 512 KiB: "+
			"put the cell in quotes, and double each quote in it", d.column(len(r.cells)))
	case found == overrun:
		return fmt.Errorf("%s goes on behind its closing quote: put the cell in quotes, and double each quote in it", d.column(len(r.cells)))
	case len(trim(record[r.size:])) > 0:
		return errors.New("the record has several rows: send one at a time, and put a cell with line breaks in quotes")
	}
	present := len(r.cells)
	for d.ShortRows && len(r.cells) < len(d.columns) {
		r.cells = append(r.cells, cell{null: true})
	}
	if len(r.cells) != len(d.columns) {
		if err := d.checkWidth(); err != nil {
			return err
		}
	}
	if exact && len(r.cells) > d.cells && !d.LongRows {
		if err := d.checkShift(); err != nil {
			return err
		}
	}
	var first error // of the values that only need an option
	for i, f := range d.columns {
		if f == nil || f.optional && i >= present {
			continue
		}
		c := &r.cells[i]
		text, literal := c.value(&d.buf), c.quoted || d.null != ""
		if exact && d.guards && isTextFormula(text) {
			text, literal = text[2:len(text)-1], true
		}
		err := errNotUTF8
		switch {
		case c.null:
			text, err = c.text, d.set(f, nil, false)
		case c.unknown:
			text, err = c.text, errEscape
		case valid || utf8.Valid(text):
			err = d.set(f, text, literal)
		}
		if err == nil {
			continue
		}
		_, needsOption := err.(unclear)
		if err = fmt.Errorf("%s: %s %w%s", d.column(i), show(text), err, d.rowHint()); !needsOption {
			return err
		}
		if first == nil {
			first = unclear{err}
		}
	}
	return first
}

// isData reports whether a row is a record, or would be with an option. It sets the fields.
func (d *Decoder) isData(line []byte) bool {
	d.clear() // UnmarshalText may write to what the last value refers to
	err := d.decode(line, false)
	_, needsOption := err.(unclear)
	return err == nil || needsOption
}

func (d *Decoder) clear() {
	for _, f := range d.fields {
		f.place.SetZero()
	}
}

// column names a column for a message.
func (d *Decoder) column(i int) string {
	if i < len(d.table.names) && d.table.names[i] != "" {
		return "column " + show([]byte(d.table.names[i]))
	}
	return fmt.Sprintf("column %d", i+1)
}

// rowHint explains the error of a row that a spreadsheet has above or below its data.
func (d *Decoder) rowHint() string {
	cells := d.row.cells
	first := slices.IndexFunc(cells, func(c cell) bool { return len(c.text) > 0 })
	switch {
	case first < 0 || len(cells) < 2:
	case isTotal(cells[first].text) || isWord(cells[first].text, "sum"):
		return " (if this is a row of totals, remove it)"
	case !slices.ContainsFunc(cells, func(c cell) bool { return slices.ContainsFunc(c.text, isDigit) }):
		return " (if this is a row of units or notes, remove it)"
	}
	return ""
}

// isTotal reports whether text is how a spreadsheet labels a row of totals.
func isTotal(text []byte) bool {
	return isWord(bytes.TrimSuffix(text, []byte(":")), "total", "totals", "grand total", "subtotal", "summe", "gesamt", "gesamtergebnis")
}

// checkTotals refuses a row of a file that has only numbers behind such a label. Quotes that the
// header lacks make it a record: an Encoder writes those.
func (d *Decoder) checkTotals() error {
	cells := d.row.cells
	first := slices.IndexFunc(cells, func(c cell) bool { return len(c.text) > 0 })
	if first < 0 || !isTotal(cells[first].text) || d.KeepTotals || d.Columns != nil || cells[first].quoted && !d.quoted {
		return nil
	}
	sums := false
	for i := first + 1; i < len(d.columns); i++ {
		switch f, text := d.columns[i], cells[i].text; {
		case len(text) == 0:
		case f != nil && kindInt <= f.kind && f.kind <= kindFloat:
			sums = true
		case d.number.parse(text, '.') != nil && d.number.parse(text, ',') != nil:
			return nil
		}
	}
	if !sums {
		return nil
	}
	return fmt.Errorf("%s: %s has only numbers behind it, as a row of totals: remove the row, or give format.KeepTotals() if it is a record",
		d.column(first), show(cells[first].text))
}

// checkWidth refuses a row with more or fewer cells than there are columns, but for empty ones at
// its end.
func (d *Decoder) checkWidth() error {
	cells, width := d.row.cells, len(d.columns)
	counts := func() string {
		counts := fmt.Sprintf("the row has %d cells", len(cells))
		if len(cells) == 1 {
			counts = fmt.Sprintf("the row has only the cell %s", show(cells[0].text))
		}
		if d.Columns != nil {
			return fmt.Sprintf("%s, and format.Columns names %d, separated by %q (see format.Separator)", counts, width, d.sep)
		}
		return fmt.Sprintf("%s, and the header has %d, separated by %q", counts, width, d.sep)
	}
	if len(cells) < width {
		return fmt.Errorf("%s: complete the row, or remove it", counts())
	}
	if d.LongRows {
		return nil
	}
	if slices.ContainsFunc(cells[width:], func(c cell) bool { return len(c.text) > 0 }) {
		if d.bare {
			return fmt.Errorf("%s: give each column a name, and let no value have a %q", counts(), d.sep)
		}
		return fmt.Errorf("%s: put a value that has a %q in quotes, and give each column a name", counts(), d.sep)
	}
	// An empty cell too many may also be the last column's, pushed aside by a comma in a number.
	if last := d.columns[width-1]; len(cells) <= d.cells || d.sep != ',' || last != nil && !last.mayBeEmpty() {
		return nil
	}
	for i, f := range d.columns[:width-1] {
		a, b := cells[i], cells[i+1]
		if f == nil || f.kind < kindInt || f.kind > kindFloat || a.quoted || b.quoted || len(b.text) == 0 {
			continue
		}
		joined := slices.Concat(a.text, []byte(","), b.text)
		mayHaveComma := f.kind >= kindDecimal && d.Decimal != '.'
		if d.number.parse(joined, '.') == nil || mayHaveComma && d.number.parse(joined, ',') == nil {
			return fmt.Errorf("%s, so %s may be one number or two cells: put the number in quotes, or end the header with a comma too",
				counts(), show(joined))
		}
	}
	return nil
}

// CheckBreaks refuses a cell whose lines are rows of the table: two stray quotes in one column are
// well formed, and would swallow the rows between them. A program that quotes every cell leaves
// none. It follows Read, and overwrites the struct.
func (d *Decoder) CheckBreaks(record []byte) error {
	i := slices.IndexFunc(d.row.cells, func(c cell) bool { return c.breaks })
	if i < 0 || d.row.allQuoted() {
		return nil
	}
	if d.Windows1252 && !utf8.Valid(record) {
		record = d.utf8
	}
	c := d.row.cells[i]
	without := slices.Concat(record[:c.at], c.text, record[c.at+len(c.text)+2:])
	records := 0
	for line := range bytes.FieldsFuncSeq(without, endsLine) {
		if len(bytes.Trim(line, string(d.sep)+" ")) == 0 {
			continue
		}
		// A bad row between the first and the last does not make them text.
		if d.isData(line) && !d.short {
			records++
		} else if records == 0 {
			return nil
		}
	}
	if records < 2 || records < 3 && !d.typed {
		return nil
	}
	return fmt.Errorf("%s: the quotes around %s enclose %d lines that read as rows: remove the stray quotes, or, if it is one value, "+
		"put every cell of the row in quotes", d.column(i), show(c.text), records)
}

// set sets a field. Its error goes on a sentence that begins with the cell's text. Literal
// reports that empty text is the empty string, and not NULL.
func (d *Decoder) set(f *field, text []byte, literal bool) error {
	if f.kind.typed() {
		text = trim(text)
	} else if d.guards {
		text = unguard(text)
	}
	v := f.place
	if f.omits && !f.pointer && (len(text) == 0 || f.kind.typed() && isNull(text)) {
		return nil
	}
	if f.pointer {
		if len(text) == 0 && !(literal && f.quotesCount()) || f.kind.typed() && isNull(text) {
			return nil
		}
		v = rows.Fill(v)
	} else if f.kind.typed() && (len(text) == 0 || isNull(text)) {
		return fmt.Errorf("is no value: fill the cell, or make the field %s a *%v, which is then nil", f.path, v.Type())
	}
	switch f.kind {
	case kindString:
		v.SetString(string(text))
	case kindBytes:
		if len(text) > 0 {
			v.SetBytes(bytes.Clone(text))
		}
	case kindText:
		err := v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText(text)
		if err != nil && f.isTime && len(trim(text)) > 0 {
			*rows.TimeAt(v), err = d.clock.parse(trim(text))
			return err
		}
		if err != nil {
			return fmt.Errorf("is no %v: %w", v.Type(), err)
		}
	case kindUUID:
		id, ok := rows.ParseUUID(text)
		if !ok {
			return errors.New("is no UUID: want 32 hexadecimal digits, with hyphens after the 8th, 12th, 16th and 20th")
		}
		copy(v.Bytes(), id[:])
	case kindDecimal:
		return d.number.parseDecimal(rows.DecimalAt(v), text, d.Decimal)
	case kindBool:
		yes := isWord(text, "true", "1", "yes", "y", "t", "on", "wahr", "ja", "vrai", "oui")
		if !yes && !isWord(text, "false", "0", "no", "n", "f", "off", "falsch", "nein", "faux", "non") {
			return errors.New("is no boolean: want true or false, yes or no, 1 or 0")
		}
		v.SetBool(yes)
	case kindTime:
		t, err := d.clock.parse(text)
		*rows.TimeAt(v) = t
		return err
	case kindDuration:
		span, err := time.ParseDuration(string(unguard(text)))
		if err != nil {
			return errors.New("is no duration: want a number and a unit, such as 90s or 1h30m")
		}
		v.SetInt(int64(span))
	default:
		if err := d.number.parse(text, d.Decimal); err != nil {
			return err
		}
		return d.number.store(v, f.kind)
	}
	return nil
}

// isNull reports whether text is how databases and R write a missing value.
func isNull(text []byte) bool {
	return len(text) > 1 && !isDigit(text[0]) && isWord(text, "null", "na", "n/a", `\n`)
}

// isWord reports whether text is one of some words, in any case.
func isWord(text []byte, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return len(word) == len(text) && strings.EqualFold(word, string(text)) })
}

func fromWindows1252(dst, text []byte) []byte {
	for _, c := range text {
		dst = utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(c))
	}
	return dst
}
