package tuple

import "github.com/askback/askback/msgid"

// A Batch is one or more tuples that follow each other in a frame, without a mark between them:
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
}

// Reset begins a batch at the current item of a cursor, which is a tuple. Next moves that cursor.
func (b *Batch) Reset(c *Cursor) { *b = Batch{c: c, first: c.seq} }

// Next goes to the next tuple, and reports whether there is one. A tuple with a field that could not be read is the last one.
func (b *Batch) Next() bool {
	c := b.c
	if !b.begun {
		b.begun = true
		return true
	}
	if c.err != nil || c.end >= len(c.b) || c.b[c.end] == controlByte {
		return false
	}
	item, _ := c.Next() // the cursor returns its error again at the next call
	return item == Data
}

// Tuple returns the tuple that Next has gone to last. It is a view, which moves with Next.
func (b *Batch) Tuple() Tuple { return Tuple{b.c} }

// Taken returns how many tuples Next has gone to.
func (b *Batch) Taken() int {
	if !b.begun {
		return 0
	}
	return int(b.c.seq-b.first) + 1
}
