package parquet

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"
)

// Queries skip rows by the bounds in a file, so wrong ones lose rows. We find those of floats and bytes ourselves, and give
// these columns no index of pages. The library
//
//   - passes over NaN, which most engines sort last
//   - compares values of 16 bytes in a wrong order on AVX-512
//   - makes a wrong index of bytes after a page of NULLs, and for a long value that begins with 0xff
//   - keeps the bounds of all pages in memory, and puts values of any length into the footer

// maxBound is the length of the longest value that a footer gets as a bound.
const maxBound = 4 << 10

func (n *node) isFloat() bool { return n.physical == physFloat || n.physical == physDouble }

func (n *node) hasOwnBounds() bool {
	return n.isFloat() || n.physical == physBytes || n.physical == physFixed && n.logical != asDecimal
}

// bounds are those of one column in one row group.
type bounds struct {
	seen, tooLong bool
	low, high     float64
	least, most   []byte
}

func (b *bounds) add(n *node, values []parquet.Value) {
	if !n.hasOwnBounds() || b.tooLong {
		return
	}
	least, most := b.least, b.most
	for i := range values {
		switch v := &values[i]; {
		case v.IsNull():
		case n.isFloat():
			x := v.Double()
			if n.physical == physFloat {
				x = float64(v.Float())
			}
			if !b.seen {
				b.low, b.high, b.seen = x, x, true
			}
			b.low, b.high = min(b.low, x), max(b.high, x) // a NaN stays
		case !b.seen:
			least, most, b.seen = v.ByteArray(), v.ByteArray(), true
		case bytes.Compare(v.ByteArray(), most) > 0:
			most = v.ByteArray()
		case bytes.Compare(v.ByteArray(), least) < 0:
			least = v.ByteArray()
		}
	}
	if b.tooLong = max(len(least), len(most)) > maxBound; !b.tooLong {
		b.least, b.most = append(b.least[:0], least...), append(b.most[:0], most...)
	}
}

func (b *bounds) set(n *node, s *meta.Statistics) {
	if !b.seen || b.tooLong || math.IsNaN(b.low) {
		return
	}
	low, high := b.low, b.high
	if low == 0 { // as the specification asks
		low = math.Copysign(0, -1)
	}
	if high == 0 {
		high = 0 // and not -0
	}
	switch n.physical {
	case physFloat:
		s.MinValue, s.MaxValue = parquet.FloatValue(float32(low)).Bytes(), parquet.FloatValue(float32(high)).Bytes()
	case physDouble:
		s.MinValue, s.MaxValue = parquet.DoubleValue(low).Bytes(), parquet.DoubleValue(high).Bytes()
	default:
		s.MinValue, s.MaxValue = append([]byte{}, b.least...), append([]byte{}, b.most...) // nil would be none
	}
}

// endGroup ends a row group, which may be empty only if it is the last.
func (p *packer) endGroup() error {
	p.ended, p.bounds = append(p.ended, p.bounds), make([]bounds, len(p.leaves))
	return p.out.Flush()
}

// close ends the file with our footer in place of the library's.
func (p *packer) close(file io.Writer) error {
	if err := p.endGroup(); err != nil {
		return err
	}
	var tail bytes.Buffer
	p.to.Writer = &tail
	if err := p.out.Close(); err != nil {
		return err
	}
	m := p.out.File().Metadata()
	for g, group := range m.RowGroups {
		for i, leaf := range p.leaves {
			if c := &group.Columns[i]; leaf.hasOwnBounds() {
				c.ColumnIndexOffset, c.ColumnIndexLength = 0, 0
				p.ended[g][i].set(leaf, &c.MetaData.Statistics)
			}
		}
	}
	ours, err := thrift.Marshal(new(thrift.CompactProtocol), m)
	if err != nil {
		return err
	}
	end := tail.Len() - 8
	tail.Truncate(end - int(binary.LittleEndian.Uint32(tail.Bytes()[end:])))
	_, err = file.Write(append(binary.LittleEndian.AppendUint32(append(tail.Bytes(), ours...), uint32(len(ours))), "PAR1"...))
	return err
}
