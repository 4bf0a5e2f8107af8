package avro

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/avro/ocf"

	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/internal/connector/plaintext"
)

// An object container file is unpacked like a compression, into a file of length-prefixed records:
//
//	unpackedMark, the length of the schema, the schema; for each record its length and its bytes
//
// Positions of sources count in that, so it must stay as it is. No other file begins with the mark, which is no length.
const unpackedMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffavro"

const (
	maxBlock = 128 << 20 // before and after decompression
	syncSize = 16
	portion  = 1 << 20 // about the most bytes in unpacker.out
)

var errCount = errors.New("a block of the Avro container does not hold the records that it counts")

// Unpack implements plaintext.Unpacker.
func (*decoder) Unpack(content io.Reader) io.Reader {
	src := bufio.NewReader(content)
	if head, _ := src.Peek(len(plaintext.AvroContainer)); !plaintext.Packed(head) { // an error comes again
		return src
	}
	return &unpacker{src: src}
}

// An unpacker reads nothing more once it has an error.
type unpacker struct {
	src         *bufio.Reader
	out, packed bytes.Buffer
	err         error
	codec       string
	sync        string
	typ         *node // nil before the header

	// What follows out. A block is checked as a whole, and passed on in portions.
	large []byte // a record that was not worth copying
	rest  input  // the other records of the block
	left  int64  // their number
}

func (u *unpacker) Read(p []byte) (int, error) {
	for u.out.Len() == 0 && len(u.large) == 0 && u.err == nil {
		u.fill()
	}
	switch {
	case u.err != nil: // no record of a damaged block counts
		return 0, u.err
	case u.out.Len() > 0:
		return u.out.Read(p)
	}
	n := copy(p, u.large)
	u.large = u.large[n:]
	return n, nil
}

func (u *unpacker) fill() {
	if u.left > 0 {
		u.err = u.nextPortion()
		return
	}
	u.rest, u.large = input{}, nil // so that two blocks are not in memory at once
	if _, u.err = u.src.Peek(1); u.err != nil {
		return
	}
	if u.typ == nil {
		u.err = u.header()
	} else {
		u.err = u.block()
	}
	if errors.Is(u.err, io.EOF) || errors.Is(u.err, io.ErrUnexpectedEOF) {
		u.err = errors.New("the Avro container is cut short")
	}
}

func (u *unpacker) long() (n int64) {
	if u.err == nil {
		n, u.err = binary.ReadVarint(u.src)
	}
	return n
}

// take returns bytes that are valid until the next call.
func (u *unpacker) take(n int64) []byte {
	if u.packed.Reset(); u.err == nil && (n < 0 || n > maxBlock) {
		u.err = fmt.Errorf("the Avro container has a block of %d bytes, and the limit is %d", n, maxBlock)
	} else if u.err == nil {
		_, u.err = io.CopyN(&u.packed, u.src, n)
	}
	return u.packed.Bytes()
}

func (u *unpacker) header() (err error) {
	u.take(int64(len(plaintext.AvroContainer)))
	var schema string
	for count := u.long(); count != 0 && u.err == nil; count = u.long() {
		if count < 0 { // the size of the block follows
			count, _ = -count, u.long()
		}
		for ; count > 0 && u.err == nil; count-- {
			key := string(u.take(u.long()))
			if value := u.take(u.long()); key == "avro.schema" {
				schema = string(value[:min(len(value), maxSchema+1)]) // enough to be refused
			} else if key == "avro.codec" {
				u.codec = string(value[:min(len(value), 100)])
			}
		}
	}
	u.sync = string(u.take(syncSize))
	u.out.WriteString(unpackedMark)
	u.out.Write(binary.AppendUvarint(nil, uint64(len(schema))))
	u.large = []byte(schema)
	if u.typ, err = parseOfFile(schema); u.err == nil && err != nil {
		return errors.New(err.Error()) // it may wrap io.EOF
	}
	return u.err
}

// nextPortion passes on some records of the block.
func (u *unpacker) nextPortion() (err error) {
	for ; u.left > 0 && u.out.Len() < portion && len(u.large) == 0 && err == nil; u.left-- {
		record := u.rest.b
		err = u.rest.skip(u.typ, 0)
		record = record[:len(record)-len(u.rest.b)]
		u.out.Write(binary.AppendUvarint(u.out.AvailableBuffer(), uint64(len(record))))
		if len(record) > portion {
			u.large = record
		} else {
			u.out.Write(record)
		}
	}
	return err
}

func (u *unpacker) block() (err error) {
	count, in := u.long(), input{b: u.take(u.long())}
	sync, short := u.src.Peek(syncSize)
	if err := cmp.Or(u.err, short); err != nil {
		return err
	} else if string(sync) != u.sync {
		return errors.New("a block of the Avro container does not end in its sync marker")
	}
	_, _ = u.src.Discard(syncSize) // they were peeked
	if in.b, err = u.decompress(in.b); err != nil {
		return err
	}
	if count < 0 || count > maxBlock {
		return errCount
	}
	u.rest, u.left = in, count
	err = u.nextPortion()
	in = u.rest
	for left := u.left; left > 0 && err == nil && !u.typ.void; left-- {
		err = in.skip(u.typ, 0)
	}
	if err != nil || len(in.b) > 0 {
		return errCount
	}
	return nil
}

var codecs = sync.OnceValue(func() map[string]ocf.Codec {
	zstandard := ocf.MustZstdCodec(nil, []zstd.DOption{zstd.WithDecoderConcurrency(0)}) // for all tasks; it starts no goroutine
	return map[string]ocf.Codec{"snappy": ocf.SnappyCodec(), "deflate": ocf.DeflateCodec(1), "zstandard": zstandard}
})

func (u *unpacker) decompress(block []byte) (plain []byte, err error) {
	switch u.codec {
	case "", "null":
		return block, nil
	case "bzip2":
		plain, err = io.ReadAll(io.LimitReader(bzip2.NewReader(bytes.NewReader(block)), maxBlock+1))
	case "snappy", "deflate", "zstandard":
		plain, err = codecs()[u.codec].(ocf.BoundedDecompressor).DecompressBounded(block, maxBlock)
	default:
		return nil, &plaintext.ArchiveError{Kind: fmt.Sprintf("Avro with the codec %.20q", u.codec)}
	}
	if err != nil || len(plain) > maxBlock {
		return nil, fmt.Errorf("a %s block of the Avro container is damaged, or above %d bytes", u.codec, maxBlock)
	}
	return plain, nil
}

// A packer is the coder of container files. A sink may end a file behind any record, so each is a block of its own
// until Merge.
type packer struct {
	*coder
	sync [syncSize]byte
	data *[]byte // of the block that Merge is making
}

// Extension returns how the names of its files end.
func (packer) Extension() string { return ".avro" }

// NewEncoder takes the marker from the schema, and not by chance: a restored sink adds to the file that it has begun.
func (p packer) NewEncoder() (framing.Encoder, error) {
	_, err := p.coder.NewEncoder()
	sum := sha256.Sum256([]byte(p.text))
	return packer{p.coder, [syncSize]byte(sum[:]), new([]byte)}, err
}

func (p packer) AppendHeader(dst []byte) []byte {
	dst = binary.AppendVarint(append(dst, plaintext.AvroContainer...), 2)
	for _, s := range []string{"avro.schema", p.text, "avro.codec", "null"} {
		dst = appendString(dst, s)
	}
	return append(append(dst, 0), p.sync[:]...)
}

func (p packer) AppendRecord(dst, record []byte) []byte {
	return p.appendBlock(dst, 1, record)
}

func (p packer) appendBlock(dst []byte, count int64, data []byte) []byte {
	return append(appendString(binary.AppendVarint(dst, count), data), p.sync[:]...)
}

// Merge joins blocks, in place, until they have 64 KiB. It leaves alone those of another schema.
func (p packer) Merge(blocks []byte) []byte {
	rest := blocks
	if bytes.HasPrefix(blocks, []byte(plaintext.AvroContainer)) {
		_, rest, _ = bytes.Cut(blocks, p.sync[:])
	}
	for out := blocks[:len(blocks)-len(rest)]; ; {
		var count int64
		for *p.data = (*p.data)[:0]; len(rest) > 0 && len(*p.data) < 64<<10; {
			in := input{b: rest}
			n, data := in.long(), in.bytes()
			if in.err != nil || !bytes.HasPrefix(in.b, p.sync[:]) || count > 0 && len(data) > 64<<10 {
				break
			}
			count, *p.data, rest = count+n, append(*p.data, data...), in.b[syncSize:]
		}
		if count == 0 {
			return append(out, rest...)
		}
		out = p.appendBlock(out, count, *p.data)
	}
}
