package csv

import (
	"bytes"
	"regexp"
	"slices"
	"unicode"
	"unicode/utf8"
)

const (
	maxRecord  = 512 << 10 // bytes, without the line end; of a header, and where no sizes.Limit holds
	maxColumns = 1 << 14   // as in Excel
)

// A cell is a part of a row. Its text lacks the quotes and the spaces around it.
type cell struct {
	text    []byte
	at      int // of a quoted cell, where its first quote is in the row
	quoted  bool
	doubled bool // it has doubled quotes
	breaks  bool // it has line breaks
	escaped bool // it has backslash escapes
	unknown bool // value has met an escape that there is not
	null    bool // it is the word for NULL, or missing
}

// A row is the cells of a record. It refers to the text that was scanned.
type row struct {
	cells []cell
	end   int  // where its line end begins
	size  int  // with the line end
	long  bool // maxRecord does not hold: the caller bounds the text
}

// An outcome is what scan has found.
type outcome byte

const (
	complete   outcome = iota
	incomplete         // more text is needed
	unclosed           // a quote is not closed within the limits
	overrun            // text follows a closing quote
	tooLong            // the first line is longer than maxRecord
)

// scan reads the first row of text. Only the first width cells may have line breaks. A quote
// within a cell that does not begin with one is text, as in 5" disk.
//
// A row with a bad quote ends with its first line, so that a stray quote costs one row, and not
// the rest of the file. Its cells are then those before the quote.
//
// Invariant: no outcome but incomplete changes when text grows.
func (r *row) scan(text []byte, s *dialect, width int, atEnd bool) outcome {
	const window = maxRecord + len("\r\n")
	cut := !r.long && len(text) >= window
	if cut {
		text, atEnd = text[:window], false
	}
	found := r.scanCells(text, s, width, atEnd)
	if found == incomplete && !cut {
		return incomplete
	}
	if found == incomplete || found == complete && !r.long && r.end > maxRecord {
		found = unclosed
	}
	if found != complete {
		if r.end = bytes.IndexAny(text, "\r\n"); r.end < 0 {
			r.end = len(text)
		}
		if !r.long && r.end > maxRecord {
			return tooLong
		}
	}
	switch rest := text[r.end:]; {
	case !atEnd && (len(rest) == 0 || string(rest) == "\r"):
		return incomplete
	case bytes.HasPrefix(rest, []byte("\r\n")):
		r.size = r.end + 2
	default:
		r.size = r.end + min(len(rest), 1)
	}
	return found
}

func (r *row) scanCells(text []byte, s *dialect, width int, atEnd bool) outcome {
	r.cells = r.cells[:0]
	for i, sep := 0, 0; ; i += sep {
		if s.sep == ' ' {
			i = len(text) - len(bytes.TrimLeft(text[i:], " \t"))
		} else if s.pads() {
			i = skipSpace(text, i, s.sep)
		}
		var c cell
		if i < len(text) && text[i] == '"' && !s.bare {
			var found outcome
			if i, found = c.scanQuoted(text, i, s.escapes, len(r.cells) < width, atEnd); found != complete {
				return found
			}
			if s.pads() {
				i = skipSpace(text, i, s.sep)
			}
			if i < len(text) && s.sepSize(text[i:]) == 0 && !isBreak(text[i]) {
				if !atEnd && !utf8.FullRune(text[i:]) { // it may yet be a space
					return incomplete
				}
				return overrun
			}
		} else {
			i = s.scanPlain(&c, text, i)
		}
		// One cell too many shows that there are too many; a row of separators takes no more
		// memory.
		if len(r.cells) <= maxColumns {
			r.cells = append(r.cells, c)
		} else if len(c.text) > 0 {
			r.cells[maxColumns] = c
		}
		if i == len(text) && !atEnd {
			return incomplete
		}
		if sep = s.sepSize(text[i:]); sep == 0 {
			r.end = i
			return complete
		}
	}
}

// scanQuoted reads the cell whose first quote is text[at], and returns where its last one ends.
func (c *cell) scanQuoted(text []byte, at int, escapes, mayBreak, atEnd bool) (int, outcome) {
	c.at, c.quoted = at, true
	for i := at + 1; i < len(text); i++ {
		switch {
		case isBreak(text[i]) && !mayBreak:
			return 0, unclosed
		case isBreak(text[i]):
			c.breaks = true
		case text[i] == '\\' && escapes:
			c.escaped = true
			i++
		case text[i] != '"':
		case i+1 < len(text) && text[i+1] == '"':
			c.doubled = true
			i++
		default:
			c.text = text[at+1 : i]
			return i + 1, complete
		}
	}
	if atEnd {
		return 0, unclosed
	}
	return 0, incomplete
}

// blank reports whether no cell has text, and whether one has quotes.
func (r *row) blank() (blank, quotes bool) {
	for i := range r.cells {
		if len(r.cells[i].text) > 0 {
			return false, false
		}
		quotes = quotes || r.cells[i].quoted
	}
	return true, quotes
}

// allQuoted reports whether each cell with text has quotes.
func (r *row) allQuoted() bool {
	return !slices.ContainsFunc(r.cells, func(c cell) bool { return !c.quoted && !c.null && len(c.text) > 0 })
}

// value returns the cell's text with single quotes and without escapes, in *buf if it has to change.
func (c *cell) value(buf *[]byte) []byte {
	if !c.doubled && !c.escaped {
		return c.text
	}
	b := (*buf)[:0]
	for i := 0; i < len(c.text); i++ {
		next, known := c.text[i], true
		if next == '"' && c.quoted {
			i++
		} else if next == '\\' && c.escaped {
			if i++; i < len(c.text) {
				next, known = unescape(c.text[i])
			}
			c.unknown = c.unknown || !known || i == len(c.text)
		}
		b = append(b, next)
	}
	*buf = b
	return b
}

func isBreak(c byte) bool { return c == '\n' || c == '\r' }

func endsLine(c rune) bool { return c == '\n' || c == '\r' }

// isSpace includes the byte order mark, which concatenated files have in their middle.
func isSpace(c rune) bool { return unicode.IsSpace(c) || c == '\uFEFF' || c == '\u200B' }

// visible reports whether a byte is ASCII, and neither a space nor a control character.
func visible(c byte) bool { return c > ' ' && c < utf8.RuneSelf }

func skipSpace(text []byte, i int, sep rune) int {
	for i < len(text) && !visible(text[i]) && rune(text[i]) != sep && !isBreak(text[i]) {
		c, n := utf8.DecodeRune(text[i:])
		if !isSpace(c) {
			break
		}
		i += n
	}
	return i
}

func trim(text []byte) []byte {
	if len(text) == 0 || visible(text[0]) && visible(text[len(text)-1]) {
		return text
	}
	return bytes.TrimFunc(text, isSpace)
}

// isFormula reports whether a spreadsheet would compute text. Apostrophes before it do not count:
// such text gets one more too, so that reading can always take one away.
func isFormula(text []byte) bool {
	for i, c := range text {
		if c >= utf8.RuneSelf { // in East Asia the full-width signs count too
			wide, _ := utf8.DecodeRune(text[i:])
			return wide == '＝' || wide == '＋' || wide == '－' || wide == '＠'
		}
		if c != '\'' {
			return c == '=' || c == '+' || c == '-' || c == '@' || c == '\t' || isBreak(c)
		}
	}
	return false
}

// isTextFormula reports whether a cell has the form ="000417", by which exports keep a spreadsheet from dropping zeros.
func isTextFormula(text []byte) bool {
	return len(text) > 2 && text[0] == '=' && text[1] == '"' && bytes.IndexByte(text[2:], '"') == len(text)-3
}

// signedNumber matches the numbers that begin like a formula.
var signedNumber = regexp.MustCompile(`^[+-][0-9]*[.,]?[0-9]+([eE][+-]?[0-9]+)?$`)

// unguard takes away the apostrophe that keeps text from being a formula.
func unguard(text []byte) []byte {
	if len(text) > 1 && text[0] == '\'' && isFormula(text) {
		return text[1:]
	}
	return text
}
