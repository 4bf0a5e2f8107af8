package codec

import (
	"unsafe"

	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
)

// Strings makes the strings of one goroutine's decoder. Most short ones, such as a country or a tag,
// have come before and need no memory. We do not cut strings out of a larger block: one that is kept
// in state would keep all of it. The zero value is ready, and nil remembers nothing.
type Strings struct {
	recent *[1 << stringBits]shortString // by hash; nil while few were made, since a source may have 10,000 decoders
	made   int
}

// A shortString has the bytes of its string once more, since that is seldom in the processor's cache.
type shortString struct {
	lo, hi uint64
	text   string
}

const stringBits = 9

// Of returns a string with the bytes of b.
func (c *Strings) Of(b []byte) string {
	if c == nil || len(b) < 2 || len(b) > short.Max {
		return string(b)
	}
	if c.recent == nil {
		if c.made++; c.made < 8<<stringBits {
			return string(b)
		}
		c.recent = new([1 << stringBits]shortString)
	}
	lo, hi := short.Halves(b)
	s := &c.recent[short.Hash(lo, hi, len(b))>>(64-stringBits)]
	if s.lo != lo || s.hi != hi || len(s.text) != len(b) {
		*s = shortString{lo, hi, string(b)}
	}
	return s.text
}

// readList reads up to 15 strings of up to 31 bytes into the slice at p. It returns what follows them
// in src, which need not have been checked. It reports false for any other value.
func (c *Strings) readList(src []byte, p unsafe.Pointer) (rest []byte, ok bool) {
	if src[0]&0xf0 != wire.FixArray {
		return nil, false
	}
	list := make([]string, src[0]&0x0f)
	src = src[1:]
	for i := range list {
		if len(src) == 0 || src[0]-wire.FixStr >= 32 || int(src[0]-wire.FixStr) >= len(src) {
			return nil, false
		}
		end := 1 + int(src[0]-wire.FixStr)
		list[i], src = c.Of(src[1:end]), src[end:]
	}
	*(*[]string)(p) = list
	return src, true
}
