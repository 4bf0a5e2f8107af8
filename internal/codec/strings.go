package codec

import (
	"unsafe"

	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
)

// Strings makes the strings of one goroutine's decoder. Most short ones, such as a country or a tag,
// have come before and need no memory. The zero value is ready, and nil remembers nothing.
type Strings struct {
	// Blocks has small strings, and short lists of them, cut out of blocks of blockSize. One that is
	// kept keeps all of its block, so this is not for values that may go to state.
	Blocks bool

	recent *[1 << stringBits]shortString // by hash; nil while few were made, since a source may have 10,000 decoders
	made   int

	block        *[blockSize]byte
	lists        *[blockSize / 16]string
	used, listed int // of these
}

// A shortString has the bytes of its string once more, since that is seldom in the processor's cache.
type shortString struct {
	lo, hi uint64
	text   string
}

const (
	stringBits = 9
	blockSize  = 256
	admitted   = 17 // one in so many new strings is remembered, so that rare ones seldom push a common one out
)

// Of returns a string with the bytes of b.
func (c *Strings) Of(b []byte) string {
	if c == nil || len(b) < 2 {
		return string(b)
	} else if len(b) > short.Max {
		return c.cut(b)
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
		if c.made++; s.text != "" && c.made%admitted != 0 {
			return c.cut(b)
		}
		*s = shortString{lo, hi, string(b)}
	}
	return s.text
}

// cut returns a new string of one byte or more.
func (c *Strings) cut(b []byte) string {
	if !c.Blocks || len(b) > blockSize/4 {
		return string(b)
	}
	if c.block == nil || len(b) > blockSize-c.used {
		c.block, c.used = new([blockSize]byte), 0
	}
	to := c.block[c.used:]
	c.used += copy(to, b)
	return unsafe.String(&to[0], len(b))
}

// List returns n empty strings, without room for more.
func (c *Strings) List(n int) []string {
	if c == nil || !c.Blocks || n == 0 || n > len(c.lists)/4 {
		return make([]string, n)
	}
	if c.lists == nil || n > len(c.lists)-c.listed {
		c.lists, c.listed = new([len(c.lists)]string), 0
	}
	c.listed += n
	return c.lists[c.listed-n : c.listed : c.listed]
}

// read reads a string of up to 255 bytes to p, and returns its size in src, which need not have been
// checked; 0 for any other value.
func (c *Strings) read(src []byte, p unsafe.Pointer) int {
	if len(src) < 2 {
		return 0
	}
	from, size := 1, int(src[0]-wire.FixStr)
	if src[0] == wire.Str8 {
		from, size = 2, int(src[1])
	} else if size >= 32 {
		return 0
	}
	if from+size > len(src) {
		return 0
	}
	*(*string)(p) = c.Of(src[from : from+size])
	return from + size
}

// readList reads up to 15 strings of up to 31 bytes into the slice at p. It returns what follows them
// in src, which need not have been checked. It reports false for any other value.
func (c *Strings) readList(src []byte, p unsafe.Pointer) (rest []byte, ok bool) {
	if src[0]&0xf0 != wire.FixArray {
		return nil, false
	}
	list := c.List(int(src[0] & 0x0f))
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
