package plaintext

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// A wide reads UTF-16 or UTF-32 as UTF-8. The decoders of golang.org/x/text put U+FFFD for what is no character, without a
// word; this one stops there.
type wide struct {
	src   *bufio.Reader
	order binary.ByteOrder
	width int    // of a code unit, in bytes
	buf   []byte // the text of the last turn
	rest  []byte // what of it is not read
}

func newWide(src *bufio.Reader, kind string) *wide {
	w := &wide{src: src, order: binary.LittleEndian, width: 2}
	if kind == utf16BE || kind == utf32BE {
		w.order = binary.BigEndian
	}
	if kind == utf32LE || kind == utf32BE {
		w.width = 4
	}
	return w
}

func (w *wide) Read(p []byte) (int, error) {
	if len(w.rest) == 0 {
		if err := w.recode(); err != nil {
			return 0, err
		}
	}
	n := copy(p, w.rest)
	w.rest = w.rest[n:]
	return n, nil
}

// recode recodes at least one character, or returns why there is none.
func (w *wide) recode() error {
	in, err := w.src.Peek(w.src.Size())
	out, i := w.buf[:0], 0
	for {
		r, size := w.first(in[i:])
		if size == 0 {
			break
		}
		if !utf8.ValidRune(r) {
			err = fmt.Errorf("%#x is no character", uint32(r))
			break
		}
		out, i = utf8.AppendRune(out, r), i+size
	}
	if i > 0 {
		w.buf, w.rest = out, out
		_, err = w.src.Discard(i)
	} else if err == io.EOF && len(in) > 0 {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// first returns the first code point and its size; 0 if it is not all there.
func (w *wide) first(b []byte) (r rune, size int) {
	switch {
	case len(b) < w.width:
		return 0, 0
	case w.width == 4:
		return rune(w.order.Uint32(b)), 4
	}
	r = rune(w.order.Uint16(b))
	switch {
	case !utf16.IsSurrogate(r):
		return r, 2
	case len(b) < 4:
		return 0, 0
	}
	if pair := utf16.DecodeRune(r, rune(w.order.Uint16(b[2:]))); pair != utf8.RuneError {
		return pair, 4
	}
	return r, 2
}
