package sim

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A timeline is the event time of one task, as the oracle follows it. The history holds when the operator heard of it, and the
// channels hold the watermarks that it must follow from. Those of dead letters are not known.
type timeline struct {
	now     int64
	ports   []portTime
	unknown bool // that of some port
	idle    bool // sources may be idle, and event time go on without them
}

// A portTime is the watermarks of an input.
type portTime struct {
	at      []watermark
	sure    int      // of at: those before a tuple that was consumed
	tuple   []uint64 // numbers of the tuples that are still to be consumed
	untimed bool     // it has no event time, and another input has
}

type watermark struct {
	seq  uint64
	time int64
}

// none is the event time of an input without a watermark; an end mark says that it has come to its end. A task whose timed inputs
// have ended before the others says over.
const (
	none  = math.MinInt64
	over  = ended - 1
	ended = math.MaxInt64
)

func newTimeline(t *topology.Task, items [][][]byte, past history, idle bool, untimed func(*topology.Channel) bool) *timeline {
	l := &timeline{now: none, ports: make([]portTime, len(t.In)), idle: idle}
	for _, ch := range t.In {
		if ch.Edge.Stream.Name == topology.DeadStream {
			l.unknown = true
			continue
		}
		l.ports[ch.In].untimed = untimed(ch)
		for i, item := range items[ch.Number] {
			if at, ok := markIn(item); ok {
				l.ports[ch.In].at = append(l.ports[ch.In].at, watermark{uint64(i + 1), at})
			}
		}
	}
	for _, m := range past {
		if m.kind == tupleMoment {
			l.ports[m.port].tuple = append(l.ports[m.port].tuple, m.seq)
		}
	}
	return l
}

// untimed reports whether each stream that a channel carries is untimed.
func (w *World) untimed(ch *topology.Channel) bool {
	return !slices.ContainsFunc(ch.Target.In, func(in *topology.Channel) bool {
		return (in == ch || firstBetween(in) == ch) && !w.streamUntimed(in)
	})
}

// streamUntimed reports whether a channel's stream has no event time, and another input of its target has. Where the
// target assigns event time, all count.
func (w *World) streamUntimed(ch *topology.Channel) bool {
	if !w.typed() {
		return false
	}
	if w.pointwise(ch.Target) {
		return ch.Edge.Routing() == meaning.Forward && forwardTarget(ch) != ch.ID.Target.Index
	}
	steps := w.kit.grouped.steps
	if slices.ContainsFunc(steps[ch.Target.Operator.Name], func(st *step) bool { return st.assigns }) {
		return false
	}
	var timed func(st *step) bool
	timed = func(st *step) bool {
		return st.assigns || !st.arrives && slices.ContainsFunc(st.inputs, func(r reading) bool { return timed(r.from.step) })
	}
	has := func(ch *topology.Channel) bool {
		c, ok := w.kit.grouped.streams[ch.Edge.Stream]
		return ok && timed(c.from.step)
	}
	return !has(ch) && slices.ContainsFunc(ch.Target.In, has)
}

// pointwise reports whether a task goes only by the tasks that send values to it.
func (w *World) pointwise(t *topology.Task) bool {
	r, ok := w.slots[t.Number].current.core.Operator().(recording)
	return ok && slices.ContainsFunc(t.In, func(ch *topology.Channel) bool { return r.recorded().Unused(ch.ID) })
}

// mixed reports whether an operator, or one before it, has inputs with event time and without.
func (w *World) mixed(o *topology.Operator) bool {
	return !w.pointwise(o.Tasks[0]) && slices.ContainsFunc(o.Tasks[0].In, w.untimed) ||
		slices.ContainsFunc(o.Inputs, func(e *topology.Edge) bool { return !e.From.System && w.mixed(e.From) })
}

// markIn returns the time that a watermark or an end mark tells.
func markIn(item []byte) (at int64, ok bool) {
	if isEnd(item) {
		return ended, true
	}
	var c tuple.Cursor
	c.Reset(item, tuple.Origin{First: 1})
	if kind, err := c.Next(); err != nil || kind != tuple.Watermark {
		return 0, false
	}
	return c.Watermark(), true
}

// consume takes note of a tuple that was consumed: the watermarks before it have come.
func (l *timeline) consume(port int, seq uint64) error {
	p := &l.ports[port]
	p.tuple = p.tuple[1:]
	for p.sure < len(p.at) && p.at[p.sure].seq < seq {
		p.sure++
	}
	return l.late()
}

// finish is called at the end of the history.
func (l *timeline) finish() error {
	for i := range l.ports {
		l.ports[i].sure = len(l.ports[i].at)
	}
	return l.late()
}

// late reports an operator that has not heard of event time that all its inputs have told.
func (l *timeline) late() error {
	least := int64(ended)
	for i := range l.ports {
		p := &l.ports[i]
		switch {
		case p.untimed:
			if p.sure == 0 || p.at[p.sure-1].time != ended {
				least = min(least, over)
			}
		case p.sure == 0:
			return nil
		default:
			least = min(least, p.at[p.sure-1].time)
		}
	}
	if !l.unknown && least > l.now {
		return fmt.Errorf("it has not heard that event time is %d, but only %d", least, l.now)
	}
	return nil
}

// allIdle checks the event time of a task whose inputs are all idle: it has come to the newest of their watermarks.
func (l *timeline) allIdle() error {
	for i := range l.ports {
		p := &l.ports[i]
		for _, w := range p.at[:p.sure] {
			if !p.untimed && w.time < over && w.time > l.now {
				return fmt.Errorf("all inputs are idle at event time %d, and input %d has told %d", l.now, i, w.time)
			}
		}
	}
	return nil
}

// advance checks that event time could have come to at.
func (l *timeline) advance(at int64) error {
	if at <= l.now {
		return fmt.Errorf("event time went from %d to %d", l.now, at)
	}
	l.now = at
	told := l.unknown
	for i := range l.ports {
		p := &l.ports[i]
		can := slices.DeleteFunc(slices.Clone(p.at), func(w watermark) bool { return len(p.tuple) > 0 && w.seq > p.tuple[0] })
		if p.untimed && at != ended {
			told = told || at == over
			continue
		}
		told = told || slices.ContainsFunc(can, func(w watermark) bool { return w.time == at })
		if !l.unknown && (!l.idle || at >= over) && (len(can) == 0 || can[len(can)-1].time < at) {
			return fmt.Errorf("event time came to %d, and input %d has not told so", at, i)
		}
	}
	if !told {
		return fmt.Errorf("event time came to %d, which no input has told", at)
	}
	return nil
}

// EmitWatermark implements tuple.WatermarkEmitter.
func (t *twin) EmitWatermark(at time.Time) error {
	if at.UnixNano() == ended {
		return nil
	}
	for _, ch := range t.task.Out {
		if t.items[ch.Number] != nil {
			t.items[ch.Number] = append(t.items[ch.Number], tuple.AppendWatermark(nil, at.UnixNano()))
		}
	}
	return nil
}
