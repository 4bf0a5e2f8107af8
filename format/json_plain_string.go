package format

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// The characters that have an escape of their own, and the letters of these escapes.
const (
	plainEscaped = "\"\\\b\f\n\r\t/"
	plainEscapes = `"\bfnrt/`
)

// quoted returns the text of a string that has no escapes.
func (d *plainReader) quoted(i int) (text []byte, end int) {
	end, wide := plainRun(d.text, i+1)
	if text = d.text[i+1 : end]; end == len(d.text) || d.text[end] != '"' || wide && !utf8.Valid(text) {
		return nil, 0
	}
	return text, end + 1
}

// string repeats quoted: a call less where it counts.
func (d *plainReader) string(i int, to *string) int {
	text := d.text
	end, wide := plainRun(text, i+1)
	if end < len(text) && text[end] == '"' && (!wide || utf8.Valid(text[i+1:end])) {
		*to = d.strings.Of(text[i+1 : end])
		return end + 1
	}
	text, end = d.unquote(i)
	*to = d.strings.Of(text)
	return end
}

// unquote returns the text of a string, which is valid until the next call. A string that is not Unicode is not plain.
func (d *plainReader) unquote(i int) (text []byte, end int) {
	text = d.unescaped[:0]
	for from := i + 1; from > 0; {
		end, wide := plainRun(d.text, from)
		run := d.text[from:end]
		switch {
		case end == len(d.text) || wide && !utf8.Valid(run):
			return nil, 0
		case d.text[end] == '"' && from == i+1:
			return run, end + 1
		case d.text[end] == '"':
			d.unescaped = append(text, run...)
			return d.unescaped, end + 1
		}
		var r rune
		r, from = d.escape(end)
		text = utf8.AppendRune(append(text, run...), r)
	}
	return nil, 0
}

// escape returns the character of the escape at i, and where that ends; 0 if there is none.
func (d *plainReader) escape(i int) (r rune, end int) {
	if d.text[i] != '\\' || i+1 == len(d.text) {
		return 0, 0
	}
	if k := strings.IndexByte(plainEscapes, d.text[i+1]); k >= 0 {
		return rune(plainEscaped[k]), i + 2
	}
	r, end = d.codeUnit(i)
	if !utf16.IsSurrogate(r) {
		return r, end
	}
	low, end := d.codeUnit(end)
	if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
		return 0, 0
	}
	return r, end
}

// codeUnit reads an escape such as \u00e9.
func (d *plainReader) codeUnit(i int) (r rune, end int) {
	end = i + len(`\u00e9`)
	if end > len(d.text) || !d.has(i, `\u`) {
		return 0, 0
	}
	n, err := strconv.ParseUint(unsafe.String(&d.text[i+2], 4), 16, 16)
	if err != nil {
		return 0, 0
	}
	return rune(n), end
}

// plainQuote appends a string as encoding/json writes it without escapes for HTML; nil if it is not UTF-8, or has a
// separator of lines or paragraphs.
func plainQuote(dst []byte, text string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for {
		end, wide := plainRun(unsafe.Slice(unsafe.StringData(text), len(text)), 0)
		run := text[:end]
		if wide && (!utf8.ValidString(run) || strings.Contains(run, "\u2028") || strings.Contains(run, "\u2029")) {
			return nil
		}
		dst = append(dst, run...)
		if end == len(text) {
			return append(dst, '"')
		}
		c := text[end]
		if k := strings.IndexByte(plainEscaped, c); k >= 0 {
			dst = append(dst, '\\', plainEscapes[k])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		text = text[end+1:]
	}
}
