package csv

import (
	"bytes"
	"context"
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/sizes"
	rows "github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// An Encoder encodes rows, on one goroutine. A Decoder with the same options reads them as the
// same values; what it would not is an error here.
type Encoder struct {
	Options
	*table
	text   []byte // of a cell
	number number
	lost   error // why the type is refused
	began  bool  // exact is set
	exact  bool  // see rules.Rules.CSVKeepsValues
}

// NewEncoder returns an encoder of the struct at an address, or why its type or the options cannot work.
func NewEncoder(o Options, value any) (*Encoder, error) {
	fields, t, err := o.layout(value, marshaler)
	if err == nil && t == nil {
		t = o.newTable(o.separator(), namesOf(fields), fields)
		if t.line == nil || o.HeaderPrefix == "" && o.marked(t.line) {
			err = fmt.Errorf("format.CSV: the header %s needs quotes: rename the columns, or leave out format.Quotes(false)", list(t.names))
		}
	}
	return &Encoder{Options: o, table: t, lost: lossOf(value, "written as CSV", marshaler)}, err
}

// AppendHeader implements format.FileEncoder.
func (e *Encoder) AppendHeader(dst []byte) []byte {
	if e.Columns != nil {
		return dst
	}
	if e.HeaderPrefix != "" {
		dst = append(append(dst, e.HeaderPrefix...), ' ')
	}
	return e.AppendRecord(dst, e.line)
}

// AppendRecord implements format.FileEncoder.
func (e *Encoder) AppendRecord(dst, record []byte) []byte {
	return append(append(dst, record...), '\n')
}

// appendNames returns the header, or nil if the dialect cannot spell it.
func (t *table) appendNames(quote bool) (line []byte) {
	for i, name := range t.names {
		if i > 0 {
			line = utf8.AppendRune(line, t.sep)
		}
		var ok bool
		if line, ok = t.appendCell(line, t.guard([]byte(name)), quote); !ok {
			return nil
		}
	}
	return line
}

// AppendRow appends the value. A row that a decoder would doubt has all its cells in quotes: one
// that looks like a header, like several rows, or like an empty one.
func (e *Encoder) AppendRow(ctx context.Context, dst []byte) ([]byte, error) {
	if !e.began {
		if err := rows.Refuse(ctx, e.lost); err != nil {
			return dst, bolt.Permanent(err)
		}
		e.began, e.exact = true, rules.FromContext(ctx).CSVKeepsValues()
	}
	row, doubtful, err := e.appendCells(dst, false)
	if err == nil && (doubtful || e.isEmpty(row[len(dst):]) || e.looksMarked(row[len(dst):])) {
		row, _, err = e.appendCells(row[:len(dst)], true)
	}
	if err == nil && e.escapes && e.looksMarked(row[len(dst):]) && !isAlnum(row[len(dst)]) {
		row = slices.Insert(row, len(dst), '\\')
	}
	switch record := row[len(dst):]; {
	case err != nil:
		return dst, err
	case e.looksMarked(record):
		return dst, fmt.Errorf("the row %s begins like a comment%s", show(record), needsQuotes)
	case len(record) > maxRecord && sizes.LimitOf(ctx) == 0:
		return dst, errTooLong
	case len(record) > maxRecord:
		if err := sizes.LimitOf(ctx).Check(len(record)); err != nil {
			return dst, err
		}
	case e.isEmpty(record):
		return dst, errors.New("all fields are nil, and an empty row is no record: leave such values out, or add a field that is no pointer")
	case e.HeaderPrefix != "" || e.verbatim && e.Columns != nil: // no reader looks for a header here
	case bytes.Equal(record, e.line), doubtful && e.bare && !e.typed && e.mayBeHeader(record):
		return dst, fmt.Errorf("the row %s equals the header, and would be skipped with it: rename a column", show(record))
	}
	return row, nil
}

// looksMarked reports whether a reader would skip or refuse a row for its beginning.
func (e *Encoder) looksMarked(row []byte) bool {
	return e.marked(row) || e.exact && e.hashIsComment() && begins(row, "#")
}

const needsQuotes = ", and would not be read back: change the value, give format.BackslashEscapes(true), or leave out format.Quotes(false)"

// mayBeHeader reports whether a row without quotes names several columns.
func (e *Encoder) mayBeHeader(row []byte) bool {
	_, found, _ := match(e.columns, strings.Split(string(row), string(e.sep)))
	return found > 1
}

// isEmpty reports whether a reader would skip a row for having only separators.
func (e *Encoder) isEmpty(row []byte) bool {
	return !e.verbatim && len(row) <= (len(e.columns)-1)*utf8.RuneLen(e.sep)
}

func (e *Encoder) appendCells(dst []byte, quoteAll bool) (_ []byte, doubtful bool, err error) {
	for i, f := range e.columns {
		if i > 0 {
			dst = utf8.AppendRune(dst, e.sep)
		}
		var v reflect.Value
		present := f != nil
		if present && f.pointer {
			v, present = rows.Held(f.place)
		} else if present {
			v = f.place
		}
		if !present {
			if e.null == "" && e.sep == ' ' {
				return dst, false, fmt.Errorf("column %q has no value, and would vanish between spaces: give format.Null a word for that", e.names[i])
			}
			if dst = append(dst, e.null...); f != nil && e.null == "" && quoteAll && !f.quotesCount() && !e.bare {
				dst = append(dst, `""`...)
			}
			continue
		}
		if e.text, err = e.appendValue(e.text[:0], f, v); err != nil {
			return dst, false, fmt.Errorf("field %s: %w", f.path, err)
		}
		if !f.kind.typed() {
			if !utf8.Valid(e.text) {
				return dst, false, fmt.Errorf("field %s: %s is not UTF-8: convert it, as with strings.ToValidUTF8", f.path, show(e.text))
			}
			doubtful = doubtful || bytes.IndexByte(e.text, '\n') >= 0 || bytes.IndexByte(e.text, '\r') >= 0 || hasKey(e.text, e.probe)
		}
		ok, likeNil := true, len(e.text) == 0 && f.quotesCount() && e.null == ""
		unclear := e.exact && !f.kind.typed() && (e.mayBeNull(f, e.text) || e.maybeSingleQuoted(e.text))
		dst, ok = e.appendCell(dst, e.text, quoteAll || likeNil || unclear || isTotal(e.text))
		if !ok || unclear && e.bare {
			return dst, false, fmt.Errorf("field %s: %s is empty, is the word for NULL, or has a separator or a line break%s", f.path, show(e.text), needsQuotes)
		} else if likeNil && e.bare {
			return dst, false, fmt.Errorf("field %s is empty, and would be read as nil: give format.Null a word for that", f.path)
		}
	}
	return dst, doubtful, nil
}

// appendValue appends the text of a cell to dst, which is empty.
func (e *Encoder) appendValue(dst []byte, f *field, v reflect.Value) ([]byte, error) {
	switch f.kind {
	case kindString:
		return e.guardText(append(dst, v.String()...)), nil
	case kindBytes:
		return e.guardText(append(dst, v.Bytes()...)), nil
	case kindInt:
		return strconv.AppendInt(dst, v.Int(), 10), nil
	case kindUint:
		return strconv.AppendUint(dst, v.Uint(), 10), nil
	case kindFloat:
		return e.appendFloat(dst, v.Float(), v.Type().Bits())
	case kindBool:
		return strconv.AppendBool(dst, v.Bool()), nil
	case kindDuration:
		return e.guard(append(dst, time.Duration(v.Int()).String()...)), nil
	case kindTime:
		return e.appendTime(dst, *rows.TimeAt(v))
	case kindUUID:
		return rows.AppendUUID(dst, v.Bytes()), nil
	case kindDecimal:
		return e.appendDecimal(dst, v)
	}
	text, err := v.Addr().Interface().(encoding.TextMarshaler).MarshalText()
	switch dst = append(dst, text...); {
	case err != nil:
		return dst, err
	case len(text) == 0 && f.pointer:
		return dst, errors.New("its text is empty, and would be read as nil: make it nil")
	case len(text) > 1 && text[0] == '-' && isDigit(text[len(text)-1]) && e.number.parse(text, '.') == nil:
		return dst, nil // a negative number, as of a big.Int
	}
	return e.guardText(dst), nil
}

// appendFloat appends the shortest form that reads back as x.
func (e *Encoder) appendFloat(dst []byte, x float64, bits int) ([]byte, error) {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return dst, fmt.Errorf("%v is no number that CSV has: make the field a pointer, and nil", x)
	}
	form := byte('f')
	if abs := math.Abs(x); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		form = 'e'
	}
	dst = strconv.AppendFloat(dst, x, form, -1, bits)
	switch point := bytes.IndexByte(dst, '.'); {
	case point < 0:
	case e.Decimal == ',':
		dst[point] = ','
	case e.Decimal == 0 && len(dst)-point == 4 && math.Abs(x) >= 1 && math.Abs(x) < 1000:
		dst = append(dst, '0') // 1.234 has two readings, and 1.2340 has one
	}
	return dst, nil
}

// appendDecimal appends an exact number so that it reads back with its scale.
func (e *Encoder) appendDecimal(dst []byte, v reflect.Value) ([]byte, error) {
	dst, err := rows.DecimalAt(v).AppendText(dst)
	switch point := bytes.IndexByte(dst, '.'); {
	case point < 0:
	case e.Decimal == ',':
		dst[point] = ','
	case e.Decimal == 0 && len(dst)-point == 4:
		whole := bytes.TrimPrefix(dst[:point], []byte("-"))
		if len(whole) <= 3 && whole[0] != '0' {
			dst = append(dst, "e0"...) // 1.234 has two readings, and 1.2340 has another scale
		}
	}
	return dst, err
}

func (e *Encoder) appendTime(dst []byte, t time.Time) ([]byte, error) {
	if e.Zone != nil {
		t = t.In(e.Zone)
	}
	if _, offset := t.Zone(); offset%60 != 0 || t.IsZero() { // RFC 3339 has no seconds in an offset
		t = t.UTC()
	}
	return t.AppendText(dst)
}

// guard puts an apostrophe before text that a spreadsheet would compute.
func (s *dialect) guard(text []byte) []byte {
	if s.guards && isFormula(text) {
		return slices.Insert(text, 0, '\'')
	}
	return text
}

// guardText is guard for a value. A number such as +4930123 runs nothing in a spreadsheet, so it stays as it is.
func (e *Encoder) guardText(text []byte) []byte {
	if e.exact && isFormula(text) && signedNumber.Match(text) {
		return text
	}
	return e.guard(text)
}

// appendCell appends text, in quotes if it needs them. It does with any of the usual separators,
// since a spreadsheet divides rows by that of its country. It reports whether the cell reads back.
func (s *dialect) appendCell(dst, text []byte, quote bool) (_ []byte, ok bool) {
	if s.bare {
		return s.appendBare(dst, text)
	}
	quote = quote || s.null != "" && string(text) == s.null || len(text) == 0 && s.sep == ' ' ||
		s.escapes && string(text) == "NULL" // MySQL reads that word as NULL too
	for i := 0; i < len(text) && !quote; i++ {
		c := text[i]
		quote = s.stops[c] || c == '"' || c == ';' || c == '\t' || c == '|' || isBreak(c) ||
			c == ',' && (i+1 == len(text) || !isDigit(text[i+1])) // not a decimal comma
	}
	if !quote && len(trim(text)) == len(text) {
		return append(dst, text...), true
	}
	dst = append(dst, '"')
	for _, c := range text {
		if s.escapes && (c == '"' || c == '\\') {
			dst = append(dst, '\\')
		} else if c == '"' {
			dst = append(dst, c)
		}
		dst = append(dst, c)
	}
	return append(dst, '"'), true
}
