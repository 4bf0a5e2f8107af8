package task

import (
	"sync/atomic"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// outputs are where a task's tuples become frames. They know neither the machine nor the core: the core takes the
// frames that they have sealed, and reports them.
//
// A frame that fills up within a call of the operator stays in sealed until the call has ended, unless that emits very much: see
// portions.go. Where the task goes on after a call that has failed, its outputs are taken back: the first output of a call on a channel
// marks the position in the open frame. Elsewhere they end with the incarnation, and all its calls count as one.
type outputs struct {
	operator string  // its name, for errors
	main     *stream // the default stream
	streams  []*stream
	channels []outputChannel  // by recovery.Output
	open     []*outputChannel // those with a frame that is not empty
	oldest   recovery.Tick    // none of them was opened before
	sealed   []sealedFrame    // and not taken by the core, in order
	resting  resting
	early    int // frames sealed before they were full, since the core has looked

	sealedMarks uint64 // of all channels

	fault  error // see checkScales
	lender loan.Lender
	guard  loan.Guard // of all streams

	sheaf    *transport.Sheaf     // nil unless there are many channels; see sheaf.go
	builders []*transport.Builder // of the channels, for the sheaf

	undo  bool   // the outputs of a call may have to be taken back
	call  uint64 // the number of the running call
	firm  uint64 // that of a call within a delivery which is never taken back
	most  int    // bytes of the largest tuple that fits into a message
	now   recovery.Tick
	birth int64 // of the root of the tuple that is being processed, Unix ns
	err   error // of the running call: the error of an Emit

	settle  func(*topology.Router) // gives a router that asks for it the targets that are local
	yield   *atomic.Bool           // asks a spout to return, when a shortened frame is full; may be nil
	filled  func()                 // may take the sealed frames, and seal the open ones; may be nil
	volume  volume
	stopped error // the task has ended within the running call, which is to return

	tracker *tracking.Tracker // nil unless the strategy follows tuples
	scratch []byte            // for roots
	steered []byte            // for the items of steer
	tagged  []byte            // for those of putTuple
}

// An outputChannel is the open frame of one output channel.
type outputChannel struct {
	appends  uint64 // the call in which items need only be appended: the frame is marked, in outputs.open and not empty; 0: none
	builder  transport.Builder
	number   recovery.Output
	openedAt recovery.Tick
	opened   bool   // it is in outputs.open
	busy     bool   // it fills its frames, so its items do not go through a sheaf
	call     uint64 // in which mark was set last
	mark     transport.Place
	carrier  *outputChannel // on which its tuples travel; nil: on this one
	rest

	marks, marksBefore, marksSealed uint64 // items that are no tuples: now, before the running call, in sealed frames

	// Tuple trees: the root of the open frame's last item, now and at the mark.
	followed bool
	root     uint64
	markRoot uint64
	salt     uint64 // of its edges
}

// A sealedFrame is a full frame, or one that was closed before.
type sealedFrame struct {
	output recovery.Output
	frame  channel.Frame
}

// newOutputs returns the outputs of a task, which continue from the positions at.
func newOutputs(cfg *Config, inc msgid.Incarnation, at []recovery.Position) *outputs {
	t := cfg.Task
	o := &outputs{
		operator: t.Operator.Name, call: 1, most: cfg.MaxPayload - channel.HeaderSize, channels: make([]outputChannel, len(t.Out)),
		undo: survivesErrors(t.Operator), resting: resting{demand: cfg.Demand, out: t.Out},
	}
	o.lender.Lenient, o.guard.Lender = !cfg.Rules.RefusesRisks(), &o.lender
	for i, ch := range t.Out {
		o.channels[i] = outputChannel{
			number:  recovery.Output(i),
			builder: *transport.NewBuilder(cfg.Plan.Version, ch.Number, inc, at[i].Seq+1, at[i].Sum, cfg.frameSize(ch)),
		}
	}
	if cfg.isWide(t) {
		o.useSheaf()
	}
	for _, s := range t.Operator.Streams {
		st := &stream{to: o, name: s.Name}
		st.row = tuple.NewRow(s.Fields, st)
		for _, edge := range s.Edges {
			r := topology.NewRouter(edge, t)
			rt := route{router: r, stateful: r.Stateful(), grouping: edge.Grouping, keys: keyFields(cfg, edge)}
			rt.decimals = decimalKeys(cfg, edge)
			for _, ch := range r.Outs() {
				rt.outs = append(rt.outs, &o.channels[ch.Out])
				rt.numbers = append(rt.numbers, int32(ch.Out))
			}
			if cfg.Rules.StreamsShareAChannel() {
				o.ride(&rt, edge)
			}
			st.routes = append(st.routes, rt)
		}
		if len(st.routes) == 1 && o.plain(s.Edges[0], &st.routes[0]) {
			st.only = &st.routes[0]
			st.row.HashAhead(st.only.router.Field())
		}
		o.streams = append(o.streams, st)
	}
	o.main = o.on("")
	return o
}

// plain reports whether a route picks one target without a mark or a determinant before, and needs no tag.
func (o *outputs) plain(e *topology.Edge, rt *route) bool {
	if e.Grouping == topology.All || e.Grouping == topology.Multicast || rt.tag != nil {
		return false
	}
	return !rt.stateful || !o.undo && e.Grouping != topology.LocalOrShuffle
}

// follow has the tracker follow a task's outputs, except those for the strategy itself.
func (o *outputs) follow(t *topology.Task, inc msgid.Incarnation, tracker *tracking.Tracker) {
	o.tracker, o.sheaf = tracker, nil
	o.most -= tuple.RootSize
	for i, ch := range t.Out {
		o.channels[i].followed = !ch.Source.Operator.System && !ch.Target.Operator.System
		o.channels[i].salt = tracking.EdgeSalt(ch.Number, inc)
	}
	for _, s := range o.streams {
		s.only = nil
		s.roots = t.Operator.Spout != nil && s.name != tracking.Stream
	}
}

// put appends an item to the open frame of a channel.
func (o *outputs) put(ch *outputChannel, item []byte) {
	if o.sheaf != nil && o.putInSheaf(ch, item) {
		return
	}
	if ch.call != o.call {
		ch.call = o.call
		ch.mark = ch.builder.Mark()
		ch.markRoot, ch.marksBefore = ch.root, ch.marks
	}
	if ch.builder.Empty() {
		ch.openedAt = o.now
		ch.builder.SetBirth(o.birth)
	}
	if ch.followed {
		o.anchor(ch, len(item))
	} else if !ch.builder.Fits(len(item)) {
		if o.sealChannel(ch); o.filled != nil { // no item is half written now
			o.filled()
			ch.openedAt, ch.busy = o.now, true
		}
	}
	ch.builder.Append(item)
	ch.appends = o.call
	if !ch.opened {
		o.list(ch)
	}
}

// list adds a channel to those with an open frame.
func (o *outputs) list(ch *outputChannel) {
	ch.opened = true
	if len(o.open) == 0 {
		o.oldest = ch.openedAt
	}
	o.open = append(o.open, ch)
}

// pending reports whether any frame is yet to be sealed.
func (o *outputs) pending() bool { return len(o.open)+len(o.resting.list) > 0 }

// anchor makes room for an item in the open frame of a channel, and writes its root, unless the items before it have the
// same.
func (o *outputs) anchor(ch *outputChannel, size int) {
	root := o.tracker.Root()
	if ch.root != root {
		size += tuple.RootSize
	}
	if !ch.builder.Fits(size) {
		o.sealChannel(ch)
	}
	if ch.root != root {
		ch.root = root
		o.scratch = tuple.AppendRoot(o.scratch[:0], root)
		ch.builder.Append(o.scratch)
		ch.marks++
	}
	if root != 0 {
		o.tracker.Anchored(ch.number, ch.salt, ch.builder.Next())
	}
}

// refuse remembers that a tuple could not be emitted: the call fails even if the operator ignores the error.
func (o *outputs) refuse(err error) error {
	if o.err == nil {
		o.err = err
	}
	return err
}

// sealChannel ends the open frame of a channel, which begins anew.
func (o *outputs) sealChannel(ch *outputChannel) {
	if ch.builder.Empty() {
		return
	}
	if o.yield != nil && ch.builder.Shortened() {
		o.yield.Store(true)
	}
	f := ch.builder.Seal()
	o.sealed = append(o.sealed, sealedFrame{ch.number, f})
	o.volume.call, o.volume.run = o.volume.call+f.Len(), o.volume.run+f.Len()
	o.countSealed(ch, ch.marks)
	ch.root = 0 // each frame can be read alone
	ch.builder.SetBirth(o.birth)
	ch.openedAt = o.now
}

// rollback takes back all outputs of the running call.
func (o *outputs) rollback() {
	if o.undo {
		o.restoreMarks()
	}
	o.taken()
	o.err, o.volume.call = nil, 0
	if o.tracker != nil {
		o.tracker.TakenBack()
	}
	o.call++
}

// restoreMarks returns the open frames and the routers to where the running call has found them.
func (o *outputs) restoreMarks() {
	for i := range o.channels {
		ch := &o.channels[i]
		if ch.call != o.call {
			continue
		}
		if first, ok := o.firstSealed(ch.number); ok {
			ch.builder.Reopen(first, ch.mark)
		} else {
			ch.builder.Rollback(ch.mark)
		}
		ch.root, ch.marks = ch.markRoot, ch.marksBefore
		o.countSealed(ch, min(ch.marksSealed, ch.marksBefore))
	}
	for _, s := range o.streams {
		for i := range s.routes {
			if rt := &s.routes[i]; rt.stateful && rt.call == o.call {
				rt.router.Rollback()
			}
		}
	}
}

// firstSealed returns the first frame of a channel that the running call has sealed.
func (o *outputs) firstSealed(number recovery.Output) (first channel.Frame, ok bool) {
	for i := range o.sealed {
		if o.sealed[i].output == number {
			return o.sealed[i].frame, true
		}
	}
	return channel.Frame{}, false
}

// taken drops the sealed frames: the core has them, or they are void.
func (o *outputs) taken() {
	clear(o.sealed)
	o.sealed = o.sealed[:0]
}

// seal ends open frames, if one has been open for that long. Those of a quarter of its age go with it, or a task with
// hundreds would wake for each. The operator is not running, or is suspended.
func (o *outputs) seal(age recovery.Tick) {
	if age > 0 && o.now < o.oldest+age { // there may be hundreds, and a tick comes each millisecond
		return
	}
	o.deal()
	kept := o.open[:0]
	o.oldest = o.now
	for _, ch := range o.open {
		if o.now < ch.openedAt+(age+3)/4 {
			kept = append(kept, ch)
			o.oldest = min(o.oldest, ch.openedAt)
			continue
		}
		ch.opened, ch.busy, ch.appends = false, false, 0
		if !ch.builder.Empty() {
			o.sealed = append(o.sealed, sealedFrame{ch.number, o.sealEarly(ch)})
			ch.root = 0
			o.countSealed(ch, ch.marks)
			o.early++
		}
	}
	o.open = kept
}

// sealEarly seals a frame that is not full.
func (o *outputs) sealEarly(ch *outputChannel) channel.Frame {
	if o.sheaf != nil {
		return ch.builder.SealBare()
	}
	return ch.builder.Seal()
}

// end appends the end mark to every channel and seals it.
func (o *outputs) end() {
	o.putMark(tuple.AppendEnd(nil))
	o.rouse(true)
	o.seal(0)
}
