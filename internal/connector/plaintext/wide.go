package plaintext

import (
	"encoding/binary"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// newWide reads UTF-16 or UTF-32 as UTF-8. The byte order mark stays in the text, since positions count it.
func newWide(src io.Reader, kind string) io.Reader {
	return transform.NewReader(src, map[string]strict{
		utf16LE: {unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder(), binary.LittleEndian, 2},
		utf16BE: {unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder(), binary.BigEndian, 2},
		utf32LE: {utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM).NewDecoder(), binary.LittleEndian, 4},
		utf32BE: {utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM).NewDecoder(), binary.BigEndian, 4},
	}[kind])
}

// strict fails where its decoder would silently put U+FFFD: at a character that is invalid, or cut short.
type strict struct {
	transform.Transformer
	order binary.ByteOrder
	width int // of a code unit, in bytes
}

func (s strict) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = s.Transformer.Transform(dst, src, false)
	at := 0
	for i, r := range string(dst[:nDst]) {
		if r == utf8.RuneError && s.unit(src[at:]) != utf8.RuneError {
			if i > 0 { // deliver the valid text first
				return i, at, transform.ErrShortDst
			}
			return 0, 0, fmt.Errorf("%#x is no character", s.unit(src))
		}
		at += max(s.width, 2*utf16.RuneLen(r))
	}
	if atEOF && err == transform.ErrShortSrc {
		err = io.ErrUnexpectedEOF
	}
	return nDst, nSrc, err
}

func (s strict) unit(src []byte) uint32 {
	if s.width == 2 {
		return uint32(s.order.Uint16(src))
	}
	return s.order.Uint32(src)
}
