package task

import (
	"slices"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/topology"
)

// All streams from one task to another travel on one channel, topology.Channel.Carrier, so the protocol keeps their
// order as it keeps that of one stream. A tuple of another stream than the carrier's own has a tag that names it:
//
//	emitted     data:a  data:b  flush:c  data:d
//	carrier     #1 a    #2 b    #3 [flush] c    #4 d    #5 end
//	flush's own                                         #1 end
//
// Watermarks go to every channel. The event time of a task is the least of all, so the carrier holds it back.

// ride has a route put its tuples on the carriers of its channels.
func (o *outputs) ride(rt *route, e *topology.Edge) {
	for k, ch := range rt.router.Outs() {
		if ch.Carrier != ch {
			rt.outs[k].carrier = &o.channels[ch.Carrier.Out]
			rt.tag = lane.AppendTag(nil, slices.Index(e.From.Streams, e.Stream))
		}
	}
}

// putTuple appends a tuple of a route for one of its targets.
func (o *outputs) putTuple(rt *route, target int, item []byte) {
	switch ch := rt.outs[target]; {
	case rt.tag != nil && ch.carrier != nil:
		o.tagged = append(append(o.tagged[:0], rt.tag...), item...)
		o.put(ch.carrier, o.tagged)
	case o.sheaf == nil || !o.sheaf.AppendShort(int(rt.numbers[target]), item):
		o.put(ch, item)
	}
}

// timeCarriers has each carrier count for event time if one of its streams does. The watermarks on the other channels
// may be ahead of their tuples.
func (t *eventTime) timeCarriers(inputs []*topology.Channel) {
	if t.inputs == nil || !t.rules.StreamsShareAChannel() {
		return
	}
	for i, ch := range inputs {
		own, carrier := &t.inputs[i], &t.inputs[ch.Carrier.In]
		carrier.untimed = carrier.untimed && own.untimed
		carrier.unused = carrier.unused && own.unused
	}
}
