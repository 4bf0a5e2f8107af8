package parquet

import (
	"encoding/binary"
	"fmt"

	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/stored"
)

// Values are decoded one at a time, so only the count of a dictionary decides how much is allocated.

const plainDictionary meta.Encoding = 2 // RLEDictionary, as older writers call it

func (c *column) setDictionary(page []byte, count int) (err error) {
	count = max(count, 0)
	if count/8 > len(page) {
		return errPage
	}
	// The row form of a value has at most two bytes more than the plain one.
	if c.words, err = reserve(c.of, c.words, len(page)+2*count, 1); err != nil {
		return err
	}
	if c.offsets, err = reserve(c.of, c.offsets, count+1, 4); err != nil {
		return err
	}
	c.data, c.offsets = stored.Reader{B: page}, append(c.offsets, 0)
	for next := c.plainValues(); count > 0 && !c.data.Bad; count-- {
		c.words = next(c.words)
		c.offsets = append(c.offsets, uint32(len(c.words)))
	}
	if c.data.Bad {
		return errPage
	}
	return nil
}

// setValues begins the values of a page. Damage shows only when one is read: a page of NULLs may have no bytes at all.
func (c *column) setValues(page []byte, encoding meta.Encoding) (err error) {
	if encoding == meta.ByteStreamSplit || encoding == meta.DeltaByteArray {
		if c.spare, err = reserve(c.of, c.spare, len(page), 1); err != nil {
			return err
		}
	}
	c.data = stored.Reader{B: page}
	r, width := &c.data, c.width()
	switch {
	case encoding == meta.Plain:
		c.value = c.plainValues()
	case encoding == plainDictionary || encoding == meta.RLEDictionary:
		bits := int(r.Byte())
		indexes := newRuns(r.B, bits)
		c.value = func(dst []byte) []byte {
			if i := indexes.next(); !indexes.Bad && i+1 < uint64(len(c.offsets)) {
				return append(dst, c.words[c.offsets[i]:c.offsets[i+1]]...)
			}
			r.Fail()
			return dst
		}
	case encoding == meta.RLE && c.physical == physBool:
		values := newRuns(r.Bytes(r.LittleEndian(4)), 1)
		c.value = func(dst []byte) []byte {
			dst = appendBool(dst, values.next() != 0)
			r.Bad = values.Bad
			return dst
		}
	case encoding == meta.ByteStreamSplit && width > 0 && c.physical != physBool && len(page)%width == 0:
		r.B = c.spare[:len(page)]
		for i, count := 0, len(page)/width; i < len(page); i++ {
			r.B[i] = page[i%width*count+i/width]
		}
		c.value = c.plainValues()
	case encoding == meta.DeltaBinaryPacked && (c.physical == physInt32 || c.physical == physInt64):
		values := c.newDeltas()
		c.value = func(dst []byte) []byte {
			v := values.next()
			if r.Bad = values.Bad; c.physical == physInt32 {
				v = int64(int32(v))
			}
			return binary.AppendVarint(dst, v)
		}
	case (encoding == meta.DeltaLengthByteArray || encoding == meta.DeltaByteArray) && (c.physical == physBytes || c.physical == physFixed):
		c.value = c.deltaTexts(encoding == meta.DeltaByteArray)
	default:
		return fmt.Errorf("a page has the encoding %v, which is not supported for its type", encoding)
	}
	return nil
}

func (c *column) plainValues() func(dst []byte) []byte {
	r, width := &c.data, uint64(c.width())
	switch c.physical {
	case physBool:
		values := bitReader{b: r.B}
		return func(dst []byte) []byte { return append(dst, byte(values.next(1, r))) }
	case physInt32:
		return func(dst []byte) []byte { return binary.AppendVarint(dst, int64(int32(r.LittleEndian(4)))) }
	case physInt64:
		return func(dst []byte) []byte { return binary.AppendVarint(dst, int64(r.LittleEndian(8))) }
	case physBytes:
		return func(dst []byte) []byte { return stored.AppendText(dst, c.valueBytes(r.LittleEndian(4))) }
	}
	return func(dst []byte) []byte { return append(dst, c.valueBytes(width)...) }
}

// valueBytes returns the next bytes of the data. It refuses a value that no row can hold, before that is copied.
func (c *column) valueBytes(n uint64) []byte {
	b := c.data.Bytes(n)
	if len(b) > sizes.MaxRecord {
		c.fail(errLongRow)
		c.data.Fail()
		return nil
	}
	return b
}

// deltaTexts reads byte arrays behind their lengths. With prefixes, each begins with some bytes of the one before.
func (c *column) deltaTexts(withPrefixes bool) func(dst []byte) []byte {
	var prefixes deltas
	if withPrefixes {
		prefixes = c.passDeltas()
	}
	lengths, r, text := c.passDeltas(), &c.data, c.spare[:0]
	return func(dst []byte) []byte {
		var common uint32
		if withPrefixes {
			common = uint32(prefixes.next())
		}
		suffix := c.valueBytes(uint64(uint32(lengths.next())))
		switch {
		case prefixes.Bad || lengths.Bad || uint64(common) > uint64(len(text)):
			r.Fail()
			return dst
		case withPrefixes:
			text = append(text[:common], suffix...)
		default:
			text = suffix
		}
		if c.physical == physBytes {
			return stored.AppendText(dst, text)
		}
		if len(text) != c.size {
			r.Fail()
		}
		return append(dst, text...)
	}
}

// A bitReader reads numbers that are packed from the lowest bit on.
type bitReader struct {
	b  []byte
	at uint64
}

// next fails another reader at the end of the bytes.
func (b *bitReader) next(width uint64, of *stored.Reader) (v uint64) {
	if b.at+width > 8*uint64(len(b.b)) {
		of.Fail()
		return 0
	}
	for got := uint64(0); got < width; {
		n := min(8-b.at%8, width-got)
		v |= uint64(b.b[b.at/8]>>(b.at%8)) << got
		got, b.at = got+n, b.at+n
	}
	return v & (1<<width - 1)
}

// runs reads Parquet's hybrid of run lengths and packed bits.
type runs struct {
	stored.Reader
	width, left, value uint64
	packed             bool
	bits               bitReader
}

func newRuns(b []byte, width int) runs {
	return runs{Reader: stored.Reader{B: b, Bad: width > 32}, width: uint64(min(width, 32))}
}

func (r *runs) next() uint64 {
	for r.left == 0 && !r.Bad {
		head := r.Uvarint()
		if r.left, r.packed = head>>1, head&1 == 1; r.packed { // some writers cut the last run short
			r.bits, r.left = bitReader{b: r.Bytes(min(r.left*r.width, uint64(len(r.B))))}, 8*r.left
		} else {
			r.value = r.LittleEndian((r.width + 7) / 8)
		}
	}
	if r.left--; r.packed {
		return r.bits.next(r.width, &r.Reader)
	}
	return r.value
}

// deltas reads the encoding DELTA_BINARY_PACKED.
type deltas struct {
	stored.Reader
	minis, perMini      uint64 // of each block
	left, inMini, width uint64
	begun               bool
	last, least         int64
	widths              []byte
	bits                bitReader
}

// newDeltas begins at the data of the column.
func (c *column) newDeltas() deltas {
	d := deltas{Reader: c.data}
	block := d.Uvarint()
	d.minis, d.left, d.last = d.Uvarint(), d.Uvarint(), d.Varint()
	if d.perMini = block / max(d.minis, 1); d.minis == 0 || d.perMini == 0 || d.perMini%8 != 0 || block > 1<<31 || d.left > uint64(c.inPage) {
		d.Fail()
	}
	return d
}

// passDeltas also moves the data behind these numbers.
func (c *column) passDeltas() deltas {
	d := c.newDeltas()
	end := d
	for end.left > 0 && !end.Bad {
		end.next()
		rest := min(end.inMini, end.left) // a miniblock of width 0 has any number of them in no byte
		end.inMini -= rest
		end.left -= rest
	}
	c.data = end.Reader
	return d
}

func (d *deltas) next() int64 {
	if d.left == 0 || d.Bad {
		d.Fail()
		return 0
	}
	if d.left--; !d.begun {
		d.begun = true
		return d.last
	}
	if d.inMini == 0 {
		if len(d.widths) == 0 {
			d.least, d.widths = d.Varint(), d.Bytes(d.minis)
		}
		if d.Bad || d.widths[0] > 64 {
			d.Fail()
			return 0
		}
		d.width, d.widths, d.inMini = uint64(d.widths[0]), d.widths[1:], d.perMini
		d.bits = bitReader{b: d.Bytes(min(d.perMini*d.width/8, uint64(len(d.B))))}
	}
	d.inMini--
	d.last += d.least + int64(d.bits.next(d.width, &d.Reader))
	return d.last
}
