package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The twin of a task keeps all tuples for one target in one list, whatever their streams. The target's history must
// follow that list, so the oracle sees any tuple that overtakes one of another stream (I20).

// StreamsApart is the bug that each stream between two tasks travels on a channel of its own.
const StreamsApart Bug = "streams_apart"

// streamShapes have several streams between two tasks.
var streamShapes = []Shape{
	{Name: "three_streams", About: "three streams between two tasks, each with its own grouping", build: func(k *kit) {
		k.spout("a").Parallel(2)
		k.bolt("b", braided).Parallel(2).Shuffle("a").Fields(fields...).Stream("side", fields...).Stream("odd", fields...)
		k.bolt("c", orderedKeyed).Parallel(3).Global("b:odd").GroupBy("b", "root").All("b:side").Fields(fields...)
		k.bolt("z", transactional).Global("c").Global("b:side").Global("b")
	}, typed: func(k *typed) {
		b := k.process("b", braided, k.from("a", 2))
		c := k.process("c", ordered, b.side("odd").global(), b.by(byRoot), b.side("side").all()).tasks(3)
		k.to("z", transactional, c.global())
	}},
	{Name: "failing_streams", About: "two streams between tasks whose calls fail", build: func(k *kit) {
		k.spout("a")
		k.bolt("b", restless).Shuffle("a").Tick(3*time.Millisecond).Retry(2, time.Millisecond).Drop().
			Fields(fields...).Stream("side", fields...)
		k.bolt("c", stamping).Parallel(2).Shuffle("b").Multicast("b:side", "by_length", byLength).
			Retry(1, time.Millisecond).DeadLetter().Fields(fields...)
		k.bolt("y", morgue).Global("c:dead")
		k.bolt("z", sink).Global("c")
	}, typed: func(k *typed) {
		b := k.process("b", timed(restless, 3*time.Millisecond), k.from("a", 1)).retry(2, time.Millisecond).drop()
		c := k.process("c", stamping, b.by(byRoot), b.side("side").all()).tasks(2).retry(1, time.Millisecond)
		k.morgue("y", c.dead())
		k.to("z", sink, c.global())
	}},
}

// braided emits on three streams, in runs of varying length.
var braided = &logic{tuple: func(f *fold, in input, out output) {
	v := f.mix(in.root, in.value)
	for i := range 1 + v%5 {
		to := out
		if stream := (v >> (3 + 2*i)) % 4; stream < 2 {
			to = out.on([]string{"side", "odd"}[stream])
		}
		to.emit(in.root, v+i)
	}
}}

// byLength picks none, some or all of the targets.
func byLength(dst []int, r *tuple.Row, targets int) []int {
	for task := range targets {
		if len(r.Encoded())>>task&1 != 0 {
			dst = append(dst, task)
		}
	}
	return dst
}

// firstBetween returns the first channel between the two tasks of a channel.
func firstBetween(ch *topology.Channel) *topology.Channel {
	inputs := ch.Target.In
	return inputs[slices.IndexFunc(inputs, func(in *topology.Channel) bool { return in.Source == ch.Source })]
}

// send adds a tuple to the items for the target of a channel.
func (t *twin) send(ch *topology.Channel, encoded []byte) {
	var item []byte
	first := firstBetween(ch)
	if first != ch {
		item = lane.AppendTag(nil, slices.Index(ch.Edge.From.Streams, ch.Edge.Stream))
	}
	t.items[first.Number] = append(t.items[first.Number], append(item, encoded...))
}

// untag returns the channel of the stream that an item was sent on, and the item without its tag.
func untag(first *topology.Channel, item []byte) (*topology.Channel, []byte) {
	stream, size := lane.ReadTag(item)
	if size == 0 {
		return first, item
	}
	for _, ch := range first.Target.In {
		if ch.Source == first.Source && ch.Edge.Stream == first.Edge.From.Streams[stream] {
			return ch, item[size:]
		}
	}
	panic(fmt.Sprintf("sim: %v carries a stream that its target does not read", first.ID))
}

// streamMark returns the value of a tuple's moment, which tells on which stream the operator has seen it.
func streamMark(ofChannel, ofTuple string) uint64 {
	if ofTuple == ofChannel {
		return 0
	}
	return 1 + hashOf(ofTuple)
}

// keepApart plants StreamsApart.
func keepApart(plan *topology.Plan) {
	for _, ch := range plan.Channels {
		ch.Carrier = ch
	}
}
