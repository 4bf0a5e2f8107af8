package sim

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Bugs of event time.
const (
	TimeForgotten    Bug = "time_forgotten"    // a restored task begins without event time
	IdleStays        Bug = "idle_stays"        // a restored task has an input that is idle still, though it was active again
	IdleUnrecorded   Bug = "idle_unrecorded"   // D1: that an input is idle is not recorded
	ClockForgotten   Bug = "clock_forgotten"   // a restored source assigns event time anew
	WatermarkByLuck  Bug = "watermark_by_luck" // a watermark is placed by chance, not by the data
	WatermarkEarly   Bug = "watermark_early"   // a restored task receives a watermark one item early
	WatermarkLate    Bug = "watermark_late"    // a restored operator processes a watermark one item late
	ClosedForgotten  Bug = "closed_forgotten"  // restored windows do not know which of them are closed
	SessionForgotten Bug = "session_forgotten" // a session is restored without one key
	PartnerForgotten Bug = "partner_forgotten" // the values of a restored join have had no partner
	RevisionLost     Bug = "revision_lost"     // restored windows do not know which of their results have changed
	NoFinalTime      Bug = "no_final_time"     // the end of a restored operator's inputs is no watermark
	WallClock        Bug = "wall_clock"        // the ticks that a restored task repeats have the present time, so that other keys expire
)

// TimeBugs lists them.
var TimeBugs = []Bug{
	TimeForgotten, IdleStays, IdleUnrecorded, ClockForgotten, WatermarkByLuck, WatermarkEarly, WatermarkLate, ClosedForgotten, SessionForgotten,
	PartnerForgotten, RevisionLost, NoFinalTime, WallClock, DriftDeadlock,
}

// changeTime plants a bug of event time in what a task is restored from.
func (w *World) changeTime(t *topology.Task, h *checkpoint.History) {
	switch bug := w.scenario.Bug; {
	case bug == TimeForgotten:
		changeEventTime(h, func([]byte) []byte { return []byte{0} })
	case bug == IdleStays:
		changeEventTime(h, holderIdle)
	case slices.Contains(stateBugs, bug) && w.typed() && len(h.Chain) > 0:
		changeState(h, func(s *state.Store) {
			for _, st := range w.kit.grouped.steps[t.Operator.Name] {
				if st.fold != nil { // else it is a source
					changeStep(bug, st, st.fold(t.Alias), s)
				}
			}
		})
	}
}

// stateBugs are planted in the keyed state of steps.
var stateBugs = append([]Bug{ClosedForgotten, SessionForgotten, PartnerForgotten, RevisionLost}, TimerBugs...)

// changeStep plants one of them, if the step is of the kind that it concerns.
func changeStep(bug Bug, st *step, fold stepFold, s *state.Store) {
	switch {
	case bug == ClosedForgotten && st.main.kind == windowValue:
		opened[string, int64](s, st, "clock").Delete("now")
	case bug == SessionForgotten && is[*sessionFold](fold):
		deleteFirst(opened[string, savedSession](s, st, "sessions"))
	case bug == RevisionLost && is[*revisedFold](fold):
		notes := opened[uint64, savedNotes](s, st, "revisions")
		for number := range notes.All() {
			notes.Entry(number).Changed = false
		}
	case bug == PartnerForgotten && st.main.kind == pairValue:
		for _, side := range []string{"left", "right"} {
			values := opened[uint64, savedValue](s, st, side)
			for id, v := range values.All() {
				values.Put(id, savedValue{Value: v.Value})
			}
		}
	case slices.Contains(TimerBugs, bug) && is[*alarmFold](fold):
		changeTimers(bug, st, s)
	}
}

func is[T any](v any) bool {
	_, ok := v.(T)
	return ok
}

func deleteFirst[V any](m *state.Map[string, V]) {
	for key := range m.All() {
		m.Delete(key)
		return
	}
}

// savedSession, savedNotes and savedValue are what package stream keeps of a session, of a result with revisions, and of a value that is joined.
type (
	savedSession struct {
		Start, Last int64
		Value       running
	}
	savedNotes struct{ Changed, Shown bool }
	savedValue struct {
		_     codec.Sent
		Value string
		Met   bool
	}
)

func opened[K state.Key, V any](s *state.Store, st *step, name string) *state.Map[K, V] {
	return must(state.Open[K, V](s.Within(st.name), name))
}

// must returns the result of what can fail only if the formats of snapshots have changed, and the bug with them.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// cut returns a part that has its length in front, and what follows it.
func cut(b []byte) (part, rest []byte) {
	n, k := binary.Uvarint(b)
	return b[k : k+int(n)], b[k+int(n):]
}

func appendPart(b, part []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(part))), part...)
}

// smallState is below which size of its state a task's snapshots are full: any, for bugs that change the state, as no increment follows that.
func (w *World) smallState() int {
	if slices.Contains(stateBugs, w.scenario.Bug) {
		return 1 << 30
	}
	return w.scenario.Settings.SmallState
}

// changeState changes the keyed state in the last snapshot.
func changeState(h *checkpoint.History, change func(s *state.Store)) {
	s := state.NewStore()
	var front []byte
	for _, snapshot := range h.Chain {
		own, rest := cut(snapshot)
		machine, keyed := cut(rest)
		front = appendPart(appendPart(nil, own), machine)
		must(0, s.Apply(keyed))
	}
	change(s)
	s.Begin(true)
	for !must(s.Step(1 << 20)) {
	}
	h.Chain = slices.Clone(h.Chain)
	h.Chain[len(h.Chain)-1] = append(front, s.Take()...)
}

// changeCore changes the core's part of the snapshots: two counts of tuples given up, which stand
// behind the version, the counts of marks, the description, the byte of the rules and the plain fields,
// and what follows them.
func changeCore(h *checkpoint.History, change func(counts, more []byte) []byte) {
	h.Chain = slices.Clone(h.Chain)
	for i, snapshot := range h.Chain {
		own, rest := cut(snapshot)
		behind := func(at, numbers int) int {
			for range numbers {
				_, k := binary.Uvarint(own[at:])
				at += k
			}
			return at
		}
		_, after := cut(own[behind(1, 3):])
		_, after = cut(after[1:])
		counts := len(own) - len(after)
		at := behind(counts, 2)
		changed := slices.Concat(own[:counts], change(own[counts:at], own[at:]))
		h.Chain[i] = append(appendPart(nil, changed), rest...)
	}
}

// changeEventTime changes the event time in the snapshots. It stands behind the counts.
func changeEventTime(h *checkpoint.History, change func(old []byte) []byte) {
	changeCore(h, func(counts, more []byte) []byte {
		end := 1
		if more[0] != 0 {
			n, k := binary.Uvarint(more[9:])
			end = 9 + k + 9*int(n)
		}
		return slices.Concat(counts, change(more[:end]), more[end:])
	})
}

// holderIdle marks the input as idle that holds event time back: of each stand its watermark and a flag.
func holderIdle(old []byte) []byte {
	if old[0] == 0 {
		return old
	}
	b := slices.Clone(old)
	n, k := binary.Uvarint(b[9:])
	inputs := b[9+k:]
	least := -1
	for i := range int(n) {
		of := func(i int) int64 { return int64(binary.BigEndian.Uint64(inputs[9*i:])) }
		if inputs[9*i+8] == 0 && (least < 0 || of(i) < of(least)) {
			least = i
		}
	}
	if least >= 0 {
		inputs[9*least+8] = 1
	}
	return b
}

// hastened returns a frame with each watermark before the tuple that it follows.
func hastened(f channel.Frame) []byte {
	items := [][]byte{f.Raw[:channel.HeaderSize]}
	var c tuple.Cursor
	c.Reset(f.Payload(), tuple.Origin{First: 1})
	for {
		item, err := c.Next()
		last := len(items) - 1
		switch {
		case err != nil || item == tuple.None:
			return slices.Concat(items...)
		case item == tuple.Data:
			items = append(items, c.Tuple().Encoded())
		case item == tuple.End:
			items = append(items, tuple.AppendEnd(nil))
		case item == tuple.Watermark:
			items = append(items, tuple.AppendWatermark(nil, c.Watermark()))
			if last > 0 {
				items[last], items[last+1] = items[last+1], items[last]
			}
		default:
			return f.Raw
		}
	}
}

// A straying emitter loses some watermarks.
type straying struct {
	tuple.Emitter
	w *World
}

func (s straying) EmitWatermark(at time.Time) error {
	if s.w.luck.IntN(8) == 0 {
		return nil
	}
	return s.Emitter.(tuple.WatermarkEmitter).EmitWatermark(at)
}

// emitter returns the emitter of an operator's call.
func (k *typed) emitter(out tuple.Emitter) tuple.Emitter {
	if k.w.scenario.Bug == WatermarkByLuck {
		return straying{out, k.w}
	}
	return out
}

// hold reports whether a watermark is not to be processed, or not yet.
func (r *recorder) hold(at time.Time) bool {
	switch bug := r.k.w.scenario.Bug; {
	case r.k.w.slots[r.plan.Number].last == 1:
		return false
	case bug == NoFinalTime:
		return at.Equal(bolt.EndOfTime)
	case bug == WatermarkLate && !at.Equal(bolt.EndOfTime):
		r.held = append(r.held, at)
		return true
	}
	return false
}

// release processes the watermarks that were held.
func (r *recorder) release(ctx context.Context, out bolt.Emitter) error {
	for _, at := range r.held {
		if err := r.advance(ctx, at, out); err != nil {
			return err
		}
	}
	r.held = nil
	return nil
}

// Seek implements spout.Spout. Behind the source's own position is the state of the steps.
func (r *recordedSpout) Seek(position []byte) error {
	if r.k.w.scenario.Bug == ClockForgotten {
		own, _ := cut(position)
		_, fresh := cut(r.Position(nil))
		position = append(appendPart(nil, own), fresh...)
	}
	return r.Spout.Seek(position)
}
