package task

import (
	"cmp"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// pick returns the target of a row, or topology.AllTargets.
func (o *outputs) pick(rt *route, r *tuple.Row) (int, error) {
	if by := rt.steering; by != nil && by.Key != 0 {
		return by.Key.Target(len(rt.outs)), nil
	}
	if rt.keys != nil {
		if err := rt.checkKey(r); err != nil {
			return 0, err
		}
		if len(rt.decimals) > 0 {
			rt.decimals = o.checkScales(rt.decimals, rt.decimals[0].edge, r.From)
		}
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
			o.putSample(rt.outs[k], by.Sample)
		}
	}
	if by.Carried == 0 {
		return encoded
	}
	o.steered = append(lane.AppendKey(o.steered[:0], by.Carried), encoded...)
	return o.steered
}

func (o *outputs) putSample(ch *outputChannel, at int64) {
	ch = cmp.Or(ch.carrier, ch) // it must not overtake the tuples before it
	o.steered = lane.AppendSample(o.steered[:0], at)
	o.put(ch, o.steered)
	ch.marks++
}

// SendSample implements contract.Task.
func (x *taskContext) SendSample(to string, at int64) {
	for i, ch := range x.cfg.Task.Out {
		if ch.ID.Target.Operator == to {
			x.outputs.putSample(&x.outputs.channels[i], at)
		}
	}
}

// Route implements lane.Router.
func (s *stream) Route() *lane.Route {
	rt, o := s.only, s.to
	if rt == nil || o.undo || rt.grouping != topology.Keyed && rt.grouping != topology.Shuffle && rt.grouping != topology.Global {
		return nil
	}
	var r *lane.Route
	closed := new(lane.Lane) // stands for each channel whose items go to the sheaf
	r = &lane.Route{
		Next: func() int {
			target, _ := o.pick(rt, nil) // these groupings do not look at the row
			return target
		},
		Put: func(target int, item []byte) error {
			if len(item) > o.most {
				return o.refuse(s.tooLarge(len(item)))
			}
			if o.sheaf != nil && o.sheaf.AppendShort(int(rt.numbers[target]), item) {
				return nil
			}
			ch := rt.outs[target]
			o.put(ch, item)
			if o.sheaf != nil && !ch.busy {
				r.Lanes[target] = closed
			} else {
				ch.builder.Open(o.most)
				r.Lanes[target] = &ch.builder.Lane
			}
			return o.stopped
		},
	}
	for _, ch := range rt.outs {
		r.Lanes = append(r.Lanes, &ch.builder.Lane)
	}
	return r
}
