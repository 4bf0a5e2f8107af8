package csv

import (
	"unicode/utf8"

	"github.com/askback/askback/internal/base/sizes"
)

// SplitLong implements sizes.Passer.
func (d *Decoder) SplitLong(endless bool) { d.splitsLong, d.endless = true, endless }

// Pass implements sizes.Passer.
func (d *Decoder) Pass([]byte) sizes.Pass {
	return (&passage{sep: d.sep, width: len(d.columns), endless: d.endless}).pass
}

// A passage finds the end of a row as row.scan does, and keeps nothing of it.
type passage struct {
	sep          byte
	width, cells int
	place        int
	endless      bool  // no end of the file may come to show that a quote is a stray one
	passed       int64 // bytes of earlier parts
	firstLine    int64 // its length; 0 until it has ended
}

// The places of a passage.
const (
	beforeCell = iota
	inPlain
	inQuotes
	atQuote // which closes the cell, unless another follows
	behindQuotes
	inBadLine
)

func (p *passage) pass(part []byte, atEnd bool) (n int, ended bool, err error) {
	for size := 0; n < len(part) && (atEnd || utf8.FullRune(part[n:])); n += size {
		var r rune
		r, size = utf8.DecodeRune(part[n:])
		lineEnd := n + 1
		if r == '\r' && lineEnd == len(part) && !atEnd {
			break
		} else if r == '\r' && lineEnd < len(part) && part[lineEnd] == '\n' {
			lineEnd++
		}
		switch c := part[n]; {
		case p.place == inQuotes && c == '"':
			p.place = atQuote
		case p.place == inQuotes && isBreak(c) && p.cells >= p.width:
			return lineEnd, true, p.stray()
		case p.place == inQuotes && p.endless && p.firstLine > 0 && p.passed+int64(n) >= sizes.MaxMessage:
			// No limit admits such a row. The bytes alone decide, so a replay decides alike.
			return n, true, p.stray()
		case p.place == inQuotes:
			if isBreak(c) && p.firstLine == 0 {
				p.firstLine = p.passed + int64(lineEnd)
			}
		case isBreak(c):
			return lineEnd, true, nil
		case p.place == inBadLine:
		case c == p.sep:
			p.place, p.cells = beforeCell, p.cells+1
		case p.place == inPlain:
		case c == '"' && p.place != behindQuotes:
			p.place = inQuotes
		case p.place == beforeCell:
			if !isSpace(r) {
				p.place = inPlain
			}
		case isSpace(r):
			p.place = behindQuotes
		case p.firstLine > 0:
			return n, true, p.stray()
		default:
			p.place = inBadLine
		}
	}
	if p.passed += int64(n); atEnd && p.place == inQuotes {
		err = p.stray()
	}
	return n, atEnd, err
}

// stray ends a row that has a bad quote with its first line.
func (p *passage) stray() error {
	if p.firstLine == 0 {
		return nil
	}
	return &sizes.OverrunError{Length: p.firstLine, Reason: "a cell begins with a quote that is not closed, or not properly: " +
		"put the cell in quotes, and double each quote in it"}
}
