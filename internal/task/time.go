package task

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// A clock drives event time in a bolt's task: it takes watermarks, decides which inputs are idle
// (idle.go), and holds back those that are ahead (align.go).
type clock struct {
	*loop
	eventTime eventTime

	hinted []hint             // by input
	wakes  [][]recovery.Input // by input, once it is asked for; see wake
	due    bool               // some input may be idle, and a run that decides it is due

	watch heldWatch

	holdUntil recovery.Tick // inputs that are ahead wait until then
	origins   []int         // by input, once it is asked for
}

// eventTime is how far event time has come in a task: to the least watermark of its inputs, without those that are idle or have no
// event time. Watermarks are items of the channels, numbered as tuples are, so a restored task meets each at the same place again.
type eventTime struct {
	known  bool
	now    int64       // Unix ns; it never goes back
	first  int64       // the first watermark that this incarnation has met, until event time is known
	inputs []inputTime // nil until the first watermark, or the first idle input, unless one is untimed
	idles  int
	waited bool // it may be behind the least watermark of the others: all were idle or had ended, or the task was restored

	// These are in no snapshot; see planTime.
	rules   rules.Rules
	retimed bool // see eventtime.Inputs
	overdue bool // the used inputs have ended under earlier rules, so no item will come that ends event time
}

type inputTime struct {
	at      int64 // the watermark
	last    int64 // the last one before overTime
	idle    bool
	untimed bool // see eventtime.Inputs; it is in no snapshot
	unused  bool // the same; such an input is untimed, too
}

const (
	noTime   = int64(eventtime.None) // the input has had no watermark
	overTime = int64(eventtime.Over) // only values without event time follow
	allTime  = int64(eventtime.End)  // it has ended
)

// planTime asks the operator which inputs have event time. It is called when the task is restored.
func (c *clock) planTime() {
	t := &c.eventTime
	t.rules = c.cfg.Rules
	op := c.op.inputs
	if op == nil || t.rules.WaitsForUntimedInputs() {
		return
	}
	t.retimed = op.Retimed()
	for i, ch := range c.cfg.Task.In {
		if unused := op.Unused(ch.ID); unused || op.Untimed(ch.ID.Source.Operator, ch.ID.Stream) {
			in := t.of(len(c.cfg.Task.In), recovery.Input(i))
			in.untimed, in.unused = true, unused
		}
	}
	t.timeCarriers(c.cfg.Task.In)
	open := func(in inputTime) bool { return !in.unused && in.at < overTime }
	t.overdue = len(t.inputs) > 0 && t.now < overTime && !slices.ContainsFunc(t.inputs, open)
}

// of returns the account of an input.
func (t *eventTime) of(inputs int, in recovery.Input) *inputTime {
	if t.inputs == nil {
		t.inputs = slices.Repeat([]inputTime{{at: noTime, last: noTime}}, inputs)
	}
	return &t.inputs[in]
}

// raise takes note of an input's watermark, and reports whether event time has come further.
func (t *eventTime) raise(inputs int, in recovery.Input, at int64) bool {
	of := t.of(inputs, in)
	if of.untimed { // its watermarks are those of another step that is fused with its source
		if at == allTime {
			of.at = at
		}
		return t.rise()
	}
	was := of.at
	if of.at = max(was, at); of.at < overTime {
		of.last = of.at
	}
	if !t.known && (t.first == 0 || at < t.first) {
		t.first = at
	}
	if at <= was || t.known && was > t.now && !t.waited { // another input holds time back
		return false
	}
	return t.rise()
}

// rise sets event time to the least watermark, and reports whether it has come further. When all inputs are idle, or have ended, it goes to
// the newest of their watermarks. It would have come there if that input had been the last to go idle.
func (t *eventTime) rise() bool {
	least, idle, end := allTime, allTime, allTime
	for i := range t.inputs {
		switch in := &t.inputs[i]; {
		case in.untimed && in.at != allTime:
			end = overTime
		case in.idle && in.at != overTime:
			idle = min(idle, in.at)
		default:
			least = min(least, in.at)
		}
	}
	switch t.waited = idle != allTime && least >= overTime; {
	case !t.waited:
		least = min(least, end)
	case t.rules.IdlesAtLeastWatermark():
		least = idle
	default:
		least = int64(t.watermarks().Newest)
	}
	if len(t.inputs) == 0 || least == noTime || t.known && least <= t.now {
		return false
	}
	t.known, t.now = true, least
	return true
}

func (t *eventTime) idle(in int) bool { return t.inputs != nil && t.inputs[in].idle }

// watermarks returns the least and the newest watermark of the timed inputs.
func (t *eventTime) watermarks() eventtime.Watermarks {
	least, newest := allTime, noTime
	if t.known && t.now < overTime { // a seed has no inputs
		newest = t.now
	}
	for i := range t.inputs {
		if in := &t.inputs[i]; !in.untimed {
			least, newest = min(least, in.last), max(newest, in.last)
		}
	}
	return eventtime.Watermarks{Least: eventtime.Moment(least), Newest: eventtime.Moment(newest)}
}

// allIdle reports whether a timed input is idle, and each other one is idle too or has ended.
func (t *eventTime) allIdle() (some bool) {
	if t.idles == 0 || t.rules.IdlesAtLeastWatermark() {
		return t.idles > 0 && t.idles == len(t.inputs)
	}
	for i := range t.inputs {
		if in := &t.inputs[i]; !in.untimed && in.at < overTime {
			if !in.idle {
				return false
			}
			some = true
		}
	}
	return some
}

// quiet reports whether the task may tell its targets that it is idle.
func (t *eventTime) quiet() bool {
	if !t.retimed {
		return t.allIdle()
	}
	return t.idles > 0 && !slices.ContainsFunc(t.inputs, func(in inputTime) bool { return !in.idle && !in.unused && in.at != allTime })
}

// firstIdle returns the first of the idle inputs that make the task quiet.
func (t *eventTime) firstIdle() int {
	return slices.IndexFunc(t.inputs, func(in inputTime) bool { return in.idle && (t.retimed || !in.untimed && in.at < overTime) })
}

func (t *eventTime) setIdle(inputs, in int) {
	if of := t.of(inputs, recovery.Input(in)); !of.idle {
		of.idle = true
		t.idles++
	}
}

// active is called when the input has its turn.
func (t *eventTime) active(in recovery.Input) {
	if t.idles > 0 && t.inputs[in].idle {
		t.inputs[in].idle = false
		t.idles--
	}
}

// progress is Core.EventTime.
func (c *clock) progress() (p eventtime.Progress) {
	p.Now, p.Newest = eventtime.None, eventtime.None
	if a := c.op.assigner; a != nil {
		if p.Assigned = a.Assigned(); p.Assigned != nil {
			p.Now = p.Assigned.Now
			return p
		}
	}
	t := &c.eventTime
	if t.known {
		p.Now = eventtime.Moment(t.now)
	}
	if p.Now == eventtime.Over {
		p.Now = eventtime.End
	}
	mixed := false
	for _, in := range t.inputs {
		if in.at < overTime && !in.untimed {
			p.Newest = max(p.Newest, eventtime.Moment(in.at))
		}
		mixed = mixed || in.untimed && !in.unused
	}
	if t.inputs == nil || !t.known && p.Newest == eventtime.None && !mixed {
		return p
	}
	held := &c.cfg.Task.In[t.least()].ID
	p.Source, p.Stream = held.Source, held.Stream
	return p
}

func (t *eventTime) append(b []byte) []byte {
	if !t.known && t.inputs == nil {
		return append(b, 0)
	}
	b = append(b, 1)
	if t.known {
		b[len(b)-1] = 2
	}
	b = binary.BigEndian.AppendUint64(b, uint64(t.now))
	b = binary.AppendUvarint(b, uint64(len(t.inputs)))
	for _, in := range t.inputs {
		at, flags := in.at, byte(0)
		if in.idle {
			flags = inputIdle
		}
		switch {
		case t.rules.IdlesAtLeastWatermark():
		case at == allTime:
			at, flags = in.last, flags|inputEnded
		case at == overTime:
			at, flags = in.last, flags|inputOver
		}
		b = append(binary.BigEndian.AppendUint64(b, uint64(at)), flags)
	}
	return b
}

// The flags behind the last watermark of an input in a snapshot. Formats 1 and 2 have only the first, and allTime for an input that has ended.
const (
	inputIdle = 1 << iota
	inputEnded
	inputOver
)

var errTime = fmt.Errorf("%w: it has no event time", ErrSnapshot)

func (t *eventTime) decode(b []byte) (rest []byte, err error) {
	*t = eventTime{waited: true}
	switch {
	case len(b) == 0:
		return nil, errTime
	case b[0] == 0:
		return b[1:], nil
	case len(b) < 9:
		return nil, errTime
	}
	t.known, t.now = b[0] == 2, int64(binary.BigEndian.Uint64(b[1:]))
	n, width := binary.Uvarint(b[9:])
	if b = b[9+max(0, width):]; width <= 0 || n > uint64(len(b)/9) {
		return nil, errTime
	}
	for range n {
		at := int64(binary.BigEndian.Uint64(b))
		in := inputTime{at: at, last: at, idle: b[8]&inputIdle != 0}
		switch {
		case at == allTime:
			in.last = noTime
		case b[8]&inputEnded != 0:
			in.at = allTime
		case b[8]&inputOver != 0:
			in.at = overTime
		}
		if t.inputs = append(t.inputs, in); in.idle {
			t.idles++
		}
		b = b[9:]
	}
	return b, nil
}

// watermark takes a watermark of the input that is being consumed; allTime is its end. When event time has come further, the
// operator processes that, and passes it on. For one that does not know event time the task does.
func (c *clock) watermark(at int64) {
	t := &c.eventTime
	if x := c.op.typed; x != nil && x.TakesMarks() && !c.handled("watermark", x.HandleMark(c.ctx, c.cfg.Task.In[c.work.Input].ID, at, c.outputs.main)) {
		return
	}
	last := at >= overTime && c.callsIdle() && !t.allIdle()
	if t.raise(len(c.cfg.Task.In), c.work.Input, at) {
		c.advance()
	}
	if last && t.allIdle() { // the last active input has ended: CloseIdle comes when the others say once more that they are idle
		for in := range t.inputs {
			t.active(recovery.Input(in))
		}
	}
}

// advance has the operator process that event time has come further.
func (c *clock) advance() {
	now := time.Unix(0, c.eventTime.now)
	var err error
	c.outputs.firm = c.outputs.call
	if h := c.op.watermarks; h != nil {
		err = h.HandleWatermark(c.ctx, now, c.outputs.main)
	} else {
		err = c.outputs.main.EmitWatermark(now)
	}
	c.handled("watermark", err)
}

var errFollowed = bolt.Permanent(errors.New("a watermark was emitted, and the strategy emits tuples again that were not processed, " +
	"which would come after it: take another strategy"))

// EmitWatermark implements tuple.WatermarkEmitter. An end mark says what a watermark of all time would.
func (s *stream) EmitWatermark(at time.Time) error {
	if at.UnixNano() == allTime {
		return nil
	}
	if s.to.tracker != nil {
		return s.to.refuse(errFollowed)
	}
	s.to.putWatermark(tuple.AppendWatermark(nil, at.UnixNano()), at.UnixNano())
	return nil
}
