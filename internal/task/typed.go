package task

import (
	"cmp"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Typed steps read their input in batches and write their output in place (ADR 0073). They do only
// where no tuple is followed, tried again or given up by itself.

type batcher interface{ Batch() *operator.Batch }

// batcher returns the bolt if it takes the values of the delivered frame in batches, else nil.
func (c *Core) batcher() batcher {
	if c.oneByOne() || c.background != nil {
		return nil
	}
	b, _ := c.bolt.(batcher)
	return b
}

// pushBatches runs the steps over the tuples behind the cursor, as far as b can read them. It leaves
// the cursor at the last one that they were given, also in a panic.
func (c *Core) pushBatches(b *operator.Batch) error {
	payload, from, seq := c.work.Frame.Payload(), c.skipped+c.cursor.Offset(), c.cursor.Seq()+1
	if b == nil || !b.Read(payload[from:]) {
		return nil
	}
	defer func() { c.seek(from+b.Start(b.Current), seq+msgid.Seq(b.Current)) }()
	for c.pushBatch(b) {
		c.determinants.done()
		n := b.Len
		last, next := from+b.Start(n-1), from+b.Start(n)
		if !b.Read(payload[next:]) {
			from, seq = last, seq+msgid.Seq(n-1)
			break
		}
		from, seq = next, seq+msgid.Seq(n)
	}
	return cmp.Or(*b.Err, c.outputs.err)
}

// pushBatch reports whether all values of a batch were taken, and more may follow.
func (c *Core) pushBatch(b *operator.Batch) bool {
	if b.To.Each != nil {
		b.To.Each(b)
		b.Current = b.Len - 1
		return c.between(b)
	}
	push, o := b.To.At, c.outputs
	for i := range b.Len {
		push(b.Enter(i))
		if (*b.Err != nil || c.err != nil || len(o.sealed) > 0 || c.hailed.Load()) && !c.between(b) {
			return false
		}
	}
	return true
}

// between does what is due between two values, and reports whether the next may follow.
func (c *Core) between(b *operator.Batch) bool {
	if *b.Err != nil || c.outputs.err != nil {
		return false
	}
	c.called()
	c.look()
	return c.err == nil && !c.stopping.Load()
}

// seek puts the cursor at the tuple that begins at an offset of the delivered payload.
func (c *Core) seek(offset int, seq msgid.Seq) {
	c.cursorBefore(offset, seq)
	_, _ = c.cursor.Next() // the batch has checked it
}

// Route implements lane.Router.
func (s *stream) Route() *lane.Route {
	rt, o := s.only, s.to
	if rt == nil || o.undo || rt.grouping != topology.Keyed && rt.grouping != topology.Shuffle && rt.grouping != topology.Global {
		return nil
	}
	r := &lane.Route{
		Next: func() int {
			target, _ := rt.pick(nil) // these groupings do not look at the row
			return target
		},
		Put: func(target int, item []byte) error {
			if len(item) > o.most {
				return o.refuse(s.tooLarge(len(item)))
			}
			o.put(rt.outs[target], item)
			rt.outs[target].builder.Open(o.most)
			return nil
		},
	}
	for _, ch := range rt.outs {
		r.Lanes = append(r.Lanes, &ch.builder.Lane)
	}
	return r
}
