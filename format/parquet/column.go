package parquet

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	meta "github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"

	"github.com/askback/askback/internal/stored"
)

// This file and encodings.go read pages. The library's reader cannot be bounded: it decodes a whole page at once, and
// no header states the size of the result. It also makes up values for dictionary indexes that a damaged page lacks.

const (
	maxPageHeader = 16 << 20 // also the largest page that we believe without the footer's word
	readAhead     = 1 << 20  // for each column, and 64 times that for all
)

var errPage = errors.New("a page is damaged")

// A column reads the entries of one leaf in one row group. An entry is two levels, and a value unless it is NULL.
type column struct {
	*node
	of      *unpacker
	chunk   *chunk
	at, end int64  // in the file: behind buf, and where the next chunk or the footer begins
	buf     []byte // read, and not taken
	space   []byte // behind buf
	plain   []byte // of the page at hand
	spare   []byte // for encodings that need a copy

	left, inPage     int64 // entries
	reps, defs       runs
	peeked           bool
	nextRep, nextDef int

	data    stored.Reader           // Bad once a value was damaged
	value   func(dst []byte) []byte // appends the next one in the row form
	words   []byte                  // the dictionary in the row form
	offsets []uint32
}

// begin does not end a chunk by its stated size, which some writers make too short. It must end all the same: no checksum
// covers the header of a page, and after a damaged one the pages of the next column would pass for its own.
func (c *column) begin(u *unpacker, leaf *node, m *chunk, path string) {
	c.node, c.of, c.chunk, c.at, c.left = leaf, u, m, m.start(), m.Entries
	i, _ := slices.BinarySearch(u.starts, c.at)
	if i+1 < len(u.starts) {
		c.end = u.starts[i+1]
	}
	if path != "" {
		c.fail(errors.New("it lies in another file, which is not supported"))
	} else if c.at < 0 || c.at >= c.end || physical(m.Type) != c.physical {
		c.fail(errors.New("its entry in the footer is damaged"))
	}
}

func (c *column) fail(err error) {
	if c.of.err == nil {
		c.of.err = fmt.Errorf("column %s: %w", c.path, err)
	}
}

// peek returns the definition level of the next entry; -1 if there is none.
func (c *column) peek() int {
	if c.peeked {
		return c.nextDef
	}
	for c.inPage == 0 {
		if c.left <= 0 || c.of.err != nil {
			return -1
		} else if err := c.nextPage(); err != nil {
			c.fail(err)
			return -1
		}
	}
	if c.inPage--; c.def > 0 {
		if c.nextDef = int(c.defs.next()); c.rep > 0 {
			c.nextRep = int(c.reps.next())
		}
		if c.defs.Bad || c.reps.Bad {
			c.fail(errPage)
		}
	}
	c.peeked = true
	return c.nextDef
}

// take passes the levels of the next entry, and reports whether they are as expected.
func (c *column) take(rep, def int) bool {
	if c.peek() != def || c.nextRep != rep {
		c.fail(errors.New("it has too few values, or they do not fit the other columns"))
	}
	c.peeked = false
	return c.of.err == nil
}

// need reads until the buffer has n bytes, or all of the chunk.
func (c *column) need(n int) error {
	if len(c.buf) >= n {
		return nil
	}
	ahead := min(c.chunk.Size, readAhead, int64(64*readAhead/len(c.of.columns)))
	more, have := int(min(max(int64(n-len(c.buf)), ahead), c.end-c.at)), len(c.buf)
	space, err := reserve(c.of, c.space, have+more, 1)
	if err != nil {
		return err
	}
	c.space = append(space, c.buf...)
	c.buf, c.at = c.space[:have+more], c.at+int64(more)
	if more == 0 {
		return nil
	}
	return readAt(c.of.file, c.buf[have:], c.at-int64(more))
}

// readPage returns the next page as it is stored.
func (c *column) readPage() (h meta.PageHeader, page []byte, err error) {
	for window := 256; ; window *= 16 {
		if err := c.need(window); err != nil {
			return h, nil, err
		}
		h = meta.PageHeader{}
		if n, err := decodeThrift(c.buf, &h, len(c.buf)); err == nil {
			c.buf = c.buf[n:]
			break
		} else if len(c.buf) < window || window >= maxPageHeader {
			return h, nil, errPage
		}
	}
	size, plain := int(h.CompressedPageSize), int(h.UncompressedPageSize)
	if size < 0 || plain < 0 || int64(size) > max(maxPageHeader, c.chunk.Size) || int64(plain) > max(maxPageHeader, c.chunk.PlainSize) ||
		c.chunk.Codec == meta.Uncompressed && h.Type != meta.DataPageV2 && size != plain {
		return h, nil, errPage
	}
	if err := c.need(size); err != nil {
		return h, nil, err
	} else if len(c.buf) < size {
		return h, nil, errPage
	}
	if page, c.buf = c.buf[:size], c.buf[size:]; h.CRC != 0 && uint32(h.CRC) != crc32.ChecksumIEEE(page) {
		return h, nil, errors.New("a page does not have its checksum")
	}
	return h, page, nil
}

func (c *column) nextPage() error {
	h, page, err := c.readPage()
	if err != nil {
		return err
	}
	size, r := int(h.UncompressedPageSize), stored.Reader{B: page}
	var reps, defs []byte
	var count int32
	var encoding meta.Encoding
	switch v1, v2 := h.DataPageHeader.V, h.DataPageHeaderV2.V; h.Type {
	case meta.DictionaryPage:
		if page, err = c.decompress(page, size); err != nil {
			return err
		}
		return c.setDictionary(page, int(h.DictionaryPageHeader.V.NumValues))
	case meta.DataPage:
		if !h.DataPageHeader.Valid {
			return errPage
		} else if c.rep > 0 && v1.RepetitionLevelEncoding != meta.RLE || c.def > 0 && v1.DefinitionLevelEncoding != meta.RLE {
			return errors.New("its levels are not in the encoding RLE, and no other is supported")
		}
		if r.B, err = c.decompress(page, size); c.rep > 0 {
			reps = r.Bytes(r.LittleEndian(4))
		}
		if c.def > 0 {
			defs = r.Bytes(r.LittleEndian(4))
		}
		count, encoding = v1.NumValues, v1.Encoding
	case meta.DataPageV2:
		reps, defs = r.Bytes(uint64(v2.RepetitionLevelsByteLength)), r.Bytes(uint64(v2.DefinitionLevelsByteLength))
		if v2.IsCompressed.V || !v2.IsCompressed.Valid {
			r.B, err = c.decompress(r.B, size-len(reps)-len(defs))
		}
		count, encoding = v2.NumValues, v2.Encoding
	default:
		return errPage
	}
	if err != nil {
		return err
	} else if r.Bad || count < 0 || int64(count) > c.left {
		return errPage
	}
	c.left, c.inPage = c.left-int64(count), int64(count)
	c.reps, c.defs = newRuns(reps, bits.Len(uint(c.rep))), newRuns(defs, bits.Len(uint(c.def)))
	return c.setValues(r.B, encoding)
}

// zstandard is for all tasks. It starts no goroutine.
var zstandard = sync.OnceValue(func() *zstd.Decoder {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true)) // the options are valid
	return d
})

// decompress returns size bytes, which are valid until the next page.
func (c *column) decompress(page []byte, size int) (out []byte, err error) {
	switch {
	case c.chunk.Codec == meta.Uncompressed:
		return page, nil
	case size == 0: // writers differ in how they compress nothing
		return nil, nil
	case size < 0:
		return nil, errPage
	}
	if c.plain, err = reserve(c.of, c.plain, size, 1); err != nil {
		return nil, err
	}
	if err := c.of.countPage(len(page), size); err != nil {
		return nil, err
	}
	out, n := c.plain[:size:size], 0
	switch c.chunk.Codec {
	case meta.Snappy:
		if n, err = snappy.DecodedLen(page); err == nil && n == size {
			out, err = snappy.Decode(out, page)
		}
	case meta.Zstd:
		out, err = zstandard().DecodeAll(page, out[:0])
		n = len(out)
	case meta.Gzip:
		var r io.Reader
		if r, err = gzip.NewReader(bytes.NewReader(page)); err == nil {
			n, err = readWhole(r, out)
		}
	case meta.Brotli:
		n, err = readWhole(brotli.NewReader(bytes.NewReader(page)), out)
	case meta.Lz4, meta.Lz4Raw:
		if n = size; c.chunk.Codec == meta.Lz4Raw || !fromHadoopLZ4(out, page) {
			n, err = lz4.UncompressBlock(page, out)
		}
	default:
		return nil, fmt.Errorf("its codec %v is not supported", c.chunk.Codec)
	}
	if err != nil || n != size {
		return nil, errPage
	}
	return out, nil
}

// readWhole fills out, and reads on to the end of r, where a checksum is compared.
func readWhole(r io.Reader, out []byte) (int, error) {
	n, err := io.ReadFull(r, out)
	if _, end := io.ReadFull(r, make([]byte, 1)); err == nil && end != io.EOF {
		err = errPage
	}
	return n, err
}

// fromHadoopLZ4 fills out from frames. Each is its plain size, and then blocks behind their sizes until that is reached.
// Other writers have used that codec for one bare block.
func fromHadoopLZ4(out, page []byte) bool {
	r := stored.Reader{B: page}
	for len(r.B) > 0 {
		for left := r.BigEndian(4); left > 0; {
			n, err := lz4.UncompressBlock(r.Bytes(r.BigEndian(4)), out)
			if err != nil || n == 0 || uint64(n) > left {
				return false
			}
			out, left = out[n:], left-uint64(n)
		}
	}
	return r.Done() && len(out) == 0
}
