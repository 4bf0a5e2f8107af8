package tuple

import (
	"bytes"
	"errors"
	"slices"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/msgid"
)

// A Batch is one or more tuples of one stream that follow each other in a frame, without a mark between them:
//
//	for b.Next() {
//		words = append(words, b.Tuple().Bytes(0))
//	}
//
// The bytes that are read from its tuples stay valid as long as the payload, which for a bolt means: until ExecuteFrame returns.
// A Batch belongs to the goroutine of its cursor.
type Batch struct {
	c     *Cursor
	first msgid.Seq
	begun bool

	// The tuples of the last Take:
	took           bool // there was one
	tuples, fields int
	from           msgid.Seq
	at             []uint32 // for each, where it begins and where each of its fields does
	back           []uint32 // the same of the tuple that visit returns to
}

// Reset begins a batch at the current item of a cursor, which is a tuple. Next moves that cursor.
func (b *Batch) Reset(c *Cursor) { *b = Batch{c: c, first: c.seq, at: b.at, back: b.back} }

// Next goes to the next tuple, and reports whether there is one. A tuple with a field that could not be read is the last one.
func (b *Batch) Next() bool {
	c := b.c
	if !b.begun {
		b.begun = true
		return true
	}
	if c.err != nil || c.end >= len(c.b) {
		return false
	}
	if c.tag == nil && c.b[c.end] == controlByte || c.tag != nil && !bytes.HasPrefix(c.b[c.end:], c.tag) {
		return false
	}
	item, _ := c.Next() // the cursor returns its error again at the next call
	return item == Data
}

// Tuple returns the tuple that Next or Take has gone to last; before either, the first one. It is a view, which moves with them.
func (b *Batch) Tuple() Tuple { return b.c.Lend() }

// Taken returns how many tuples Next and Take have gone to.
func (b *Batch) Taken() int {
	if !b.begun {
		return 0
	}
	return int(b.c.seq-b.first) + 1
}

// Take goes over the next tuples, at most so many, and returns how many they are. AppendBytes and AppendInts then read a field of all of them:
//
//	b.Take(256)
//	words = b.AppendBytes(words[:0], 0)
//
// That costs a fifth of a call of Next and of a reader for each tuple. Take returns 0 where Next would report false, and if most is below 1.
func (b *Batch) Take(most int) int {
	c := b.c
	if b.took, b.tuples = true, 0; most < 1 || !b.Next() {
		return 0
	}
	most = min(most, len(c.b)-c.start) // a tuple has a byte or more
	b.fields, b.from = c.n, c.seq
	if need := most * (c.n + 1); len(b.at) < need {
		b.at = make([]uint32, need)
	}
	b.at[0] = uint32(c.start)
	copy(b.at[1:], c.at[:c.n])
	n := 1
	for n < most && c.err == nil {
		if n += b.scan(n, most); n == most || c.origin.Fields == nil || !b.Next() {
			break
		}
		at := b.at[n*(c.n+1):] // a tuple with a long or a nested value
		at[0] = uint32(c.start)
		copy(at[1:], c.at[:c.n])
		n++
	}
	b.tuples = n
	return n
}

// scan goes over the tuples after the n-th one as long as each of their values has its width in its first byte. It returns how many they are.
func (b *Batch) scan(n, most int) int {
	c, each := b.c, b.fields+1
	if b.fields > 15 || c.tag != nil {
		return 0
	}
	at := b.at[n*each : most*each]
	found, end := scanShort(c.b, c.end, b.fields, at)
	if found > 0 {
		c.moveTo(at[(found-1)*each:found*each], end, c.seq+msgid.Seq(found))
	}
	return found
}

// scanShort is the loop of scan, from payload[p] on. It returns how many tuples it has entered in at, and where the last one ends.
func scanShort(payload []byte, p, fields int, at []uint32) (found, end int) {
	head := wire.FixArray | byte(fields)
	for k := 0; k < len(at) && uint(p) < uint(len(payload)) && payload[p] == head; found++ {
		at[k] = uint32(p)
		q := p + 1
		k++
		for last := k + fields; k < last; k++ {
			if uint(q) >= uint(len(payload)) {
				return found, p
			}
			width := int(wire.Width[payload[q]])
			if width == 0 {
				return found, p
			}
			at[k] = uint32(q)
			q += width
		}
		if q > len(payload) {
			break
		}
		p = q
	}
	return found, p
}

// AppendBytes appends Bytes of a field of each tuple of the last Take to dst. An empty string is nil, and empty binary is not.
//
// A value that cannot be read is the zero value, as with the readers of a Tuple, and the other tuples are read all the same. Tuple is then the first one with
// such a value, and its Err has the reason: check it before anything that cannot be taken back. Err also reports a call without a Take before it.
func (b *Batch) AppendBytes(dst [][]byte, field int) [][]byte {
	dst, column := extend(dst, b.columnLen())
	payload, at, each := b.c.b, b.at, b.fields+1
	known := uint(field) < uint(b.fields)
	for i := range column {
		if known {
			p := int(at[i*each+1+field])
			if n := int(payload[p] - wire.FixStr); uint(n-1) < 31 {
				column[i] = payload[p+1 : p+1+n : p+1+n]
				continue
			}
		}
		b.visit(i, func(t Tuple) {
			if column[i] = t.Bytes(field); column[i] != nil && t.From(field)[0] == wire.FixStr {
				column[i] = nil
			}
		})
	}
	return dst
}

// AppendInts appends Int of a field of each tuple of the last Take to dst. Its errors are those of AppendBytes.
func (b *Batch) AppendInts(dst []int64, field int) []int64 {
	dst, column := extend(dst, b.columnLen())
	payload, at, each := b.c.b, b.at, b.fields+1
	known := uint(field) < uint(b.fields)
	for i := range column {
		if known {
			if p := int(at[i*each+1+field]); p+8 <= len(payload) {
				if n, ok := wire.GetUint32((*[8]byte)(payload[p : p+8])); ok {
					column[i] = int64(n)
					continue
				}
			}
		}
		b.visit(i, func(t Tuple) { column[i] = t.Int(field) })
	}
	return dst
}

var errNoTake = errors.New("tuple: a field of a batch is read before Take has gone over any tuple")

// columnLen returns how many tuples the last Take has gone over.
func (b *Batch) columnLen() int {
	if !b.took {
		b.c.note(errNoTake)
	}
	return b.tuples
}

// extend returns a slice with n more elements, and these.
func extend[T any](s []T, n int) (all, more []T) {
	all = slices.Grow(s, n)[:len(s)+n]
	return all, all[len(s):]
}

// visit calls read with the i-th tuple of the last Take. The cursor stays at the first tuple that a reader fails at, so that the error names it.
func (b *Batch) visit(i int, read func(Tuple)) {
	c, each := b.c, b.fields+1
	err, end, seq := c.err, c.end, c.seq
	b.back = append(append(b.back[:0], uint32(c.start)), c.at[:c.n]...)
	at := b.at[i*each : (i+1)*each]
	size, _, _ := Skip(c.b[at[0]:]) // Take has checked it
	c.moveTo(at, int(at[0])+size, b.from+msgid.Seq(i))
	c.err = nil
	if read(Tuple{c: c}); c.err == nil || err != nil && seq <= c.seq {
		c.moveTo(b.back, end, seq)
		c.err = err
	}
}
