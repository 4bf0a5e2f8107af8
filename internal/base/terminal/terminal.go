// Package terminal makes text fit for a terminal or a journal. Text from the input or from another
// process must neither move the cursor, nor add lines, nor change the direction of writing.
package terminal

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Line returns a text as one line without control codes.
func Line(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' {
			return ' '
		}
		return Rune(r)
	}, text)
}

// Rune replaces a control code, unless it is a line break or a tab.
func Rune(r rune) rune {
	if controls(r) {
		return unicode.ReplacementChar
	}
	return r
}

func controls(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Cf, r))
}

// JSON returns a writer for an encoder of JSON, which escapes only the control codes below 0x20.
// It escapes the others too, so the values stay the same. No write may end within a character.
func JSON(to io.Writer) io.Writer { return jsonWriter{to} }

type jsonWriter struct{ to io.Writer }

func (w jsonWriter) Write(text []byte) (int, error) {
	if !bytes.ContainsFunc(text, controls) {
		return w.to.Write(text)
	}
	var escaped []byte
	for _, r := range string(text) {
		if !controls(r) {
			escaped = append(escaped, string(r)...)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
	}
	_, err := w.to.Write(escaped)
	if err != nil {
		return 0, err
	}
	return len(text), nil
}
