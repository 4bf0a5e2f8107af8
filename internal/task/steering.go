package task

import (
	"context"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/tuple"
)

// Steer implements lane.Steerer.
func (x taskContext) Steer(stream, to string, by *lane.Steering) {
	if x.c.outputs == nil { // the operator is only asked for its state
		return
	}
	s := x.c.outputs.on(stream)
	for i := range s.routes {
		if rt := &s.routes[i]; rt.router.Outs()[0].ID.Target.Operator == to {
			rt.steering = by
		}
	}
	if by.Marks || by.Before != nil {
		s.only = nil
	}
}

// pick returns the target of a row, or topology.AllTargets.
func (rt *route) pick(r *tuple.Row) (int, error) {
	if by := rt.steering; by != nil && by.Key != 0 {
		return by.Key.Target(len(rt.outs)), nil
	}
	return rt.router.Pick(r)
}

// steer prepares a steered route for a tuple, and returns the item in which that travels.
func (o *outputs) steer(rt *route, encoded []byte) []byte {
	by := rt.steering
	if by.Before != nil {
		by.Before(encoded)
	}
	if by.Sample != 0 && by.Key != 0 {
		if k, _ := rt.router.Pick(nil); k != by.Key.Target(len(rt.outs)) { // a shuffle does not look at the row
			o.steered = lane.AppendSample(o.steered[:0], by.Sample)
			o.put(rt.outs[k], o.steered)
			rt.outs[k].marks++
		}
	}
	if by.Carried == 0 {
		return encoded
	}
	o.steered = append(lane.AppendKey(o.steered[:0], by.Carried), encoded...)
	return o.steered
}

type sampler interface {
	HandleSample(ctx context.Context, at int64, out tuple.Emitter) error
}

// takeSample gives the operator the sample that the cursor is at.
func (c *Core) takeSample() {
	if op, ok := c.bolt.(sampler); ok {
		at := lane.SampleIn(c.work.Frame.Payload()[c.skipped+c.cursor.Start():])
		c.handled("watermark", op.HandleSample(c.ctx, at, c.outputs.main))
	}
}
