package sim

import (
	"bytes"
	"fmt"

	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// workers is in how many places tasks run.
const workers = 3

// move places a new incarnation somewhere, and sets which tasks are in the same place, for a number of tuples that varies.
func (w *World) move(in *instance, cfg *task.Config) {
	here := w.bundling.assign(in, w.places.IntN(workers))
	w.place[in.task.Number] = here
	cfg.Local = func(a msgid.Alias) bool { return w.place[w.plan.Task(a).Number] == here }
	cfg.LocalFor = 1 + uint64(w.places.IntN([]int{1, 4, 40}[w.places.IntN(3)]))
}

// LocalUnrecorded (D1): which targets are local is not recorded.
const LocalUnrecorded Bug = "local_unrecorded"

// follow returns the target of a tuple that was dealt out by place. The oracle does not know where tasks were at that time,
// but each tuple must be the next one in exactly one target's history.
func (t *twin) follow(outs []*topology.Channel, item []byte) (int, error) {
	for k, ch := range outs {
		got := t.got[ch.Number]
		if n := len(t.items[firstBetween(ch).Number]); n < len(got) && bytes.Equal(got[n], item) {
			return k, nil
		}
	}
	return 0, fmt.Errorf("it emits %x to %s, of which no task has got that next", item, outs[0].Target.Operator.Name)
}

// gotBy returns the tuples of a channel's stream that its target has consumed, by their number less one.
func (w *World) gotBy(ch *topology.Channel) (got [][]byte) {
	first := firstBetween(ch)
	for _, m := range historyOf(w.slots[ch.Target.Number].current) {
		if m.kind == tupleMoment && m.port == first.In && m.value == streamMark(first.ID.Stream, ch.ID.Stream) {
			got = append(got, make([][]byte, int(m.seq)-len(got))...) // between tuples are watermarks
			got[m.seq-1] = m.data
		}
	}
	return got
}
