package stream

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// An instance is one task of an operator: the steps that were fused, as functions that call each other. One goroutine owns
// it.
type instance struct {
	op     *operator
	ctx    context.Context // of the running call
	task   bolt.Context    // since Prepare
	err    error           // of the running call
	out    tuple.Emitter   // of the running call
	emits  []*emitting
	at     *place     // where user code runs, as far as it is known; after a panic the culprit
	ids    Identifier // the sink that is the operator, if it needs message ids
	count  *folding   // the first step, if it is a Count that may gather its keys; see tallying
	origin *origin    // of the running tuple; nil if no step asks

	rules rules.Rules // of the task's log, since Prepare

	ports map[*node][]push // for each port
	parts []*part          // of the operator's steps, by their place there

	fields *tuple.Fields // of the tuple before: identifies its input
	take   func(tuple.Tuple) error
	takes  map[*tuple.Fields]func(tuple.Tuple) error
	keys   map[*tuple.Fields]func(tuple.Tuple) (string, bool) // see KeyOf
}

// A part is the code of one step besides its inputs.
type part struct {
	node    *node
	prepare func(bolt.Context) error
	tick    func(now time.Time)
	finish  func()
	advance func(now int64) // event time, or processing time for a step that goes by that, has come to now, in Unix ns
	late    func() uint64   // how many values came after their window
	open    func() int      // how many windows are open
	writer  any             // of a sink: for the optional interfaces
	user    any             // the processor or writer; nil for other steps
	edge    *int            // if not nil, it is set to the edge by which a value comes to a port that has several

	// end returns how far event time must come to close all that waits for it because of values up to the time limit: windows,
	// values of joins, timers, keys that expire. It returns minTime if nothing waits. CloseIdle calls it.
	end func(limit int64) int64

	// settle, if not nil, takes the values that wait before a time. They may set timers, so CloseIdle asks end again.
	settle func(end int64)
	// close is for a step whose event time CloseIdle does not move: it emits what waits for the time end.
	close func(end int64)
	// over, if not nil, emits at eventtime.Over what finish would emit when the input ends.
	over func()
}

// newInstance makes the functions of an operator's steps.
func newInstance(op *operator) *instance {
	x := &instance{op: op, ports: make(map[*node][]push), takes: make(map[*tuple.Fields]func(tuple.Tuple) error)}
	for _, n := range op.nodes {
		x.parts = append(x.parts, &part{node: n})
	}
	for _, n := range op.nodes {
		if n.kind != source {
			x.port(n)
		}
	}
	return x
}

// part returns a step's part.
func (x *instance) part(n *node) *part {
	for _, p := range x.parts {
		if p.node == n {
			return p
		}
	}
	panic(fmt.Sprintf("stream: step %s is not of operator %s", n.name, x.op.name()))
}

// port returns the functions that take the values of a step's ports.
func (x *instance) port(n *node) []push {
	if made, ok := x.ports[n]; ok {
		return made
	}
	made := n.detaching(n.make(x))
	if len(x.op.nodes) > 1 && x.op.traced.Load() {
		for i, p := range made {
			made[i] = p.traced(x, n, n.ports[i].typ)
		}
	}
	x.ports[n] = made
	return made
}

// reader returns the function that takes the values of one edge into a port.
func (x *instance) reader(r portOf) push {
	to := x.port(r.node)[r.port]
	edge := x.part(r.node).edge
	if edge == nil || len(r.node.ports[r.port].edges) == 1 {
		return to
	}
	return push{at: func(v unsafe.Pointer) {
		*edge = r.edge
		to.at(v)
	}}
}

// push returns the function that takes a step's output: it calls the fused steps, and emits for the others.
func (x *instance) push(o *output) push {
	var pushes []push
	for _, r := range x.op.calls[o] {
		pushes = append(pushes, x.reader(r))
	}
	for _, s := range x.op.streams {
		if s.from == o {
			pushes = append(pushes, o.typ.emit(x, s))
		}
	}
	return o.typ.fan(pushes)
}

// begin begins a call.
func (x *instance) begin(ctx context.Context, out tuple.Emitter) {
	x.ctx = ctx
	if x.err != nil {
		x.err = nil
	}
	if x.at != nil {
		x.at = nil
	}
	if !identical(x.out, out) {
		x.out = out
		for _, e := range x.emits {
			e.bind(out)
		}
	}
}

// identical reports whether two emitters are the same value, without the call that comparing interfaces costs.
func identical(a, b tuple.Emitter) bool {
	return *(*[2]uintptr)(unsafe.Pointer(&a)) == *(*[2]uintptr)(unsafe.Pointer(&b))
}

func (x *instance) setErr(err error) {
	if x.err == nil {
		x.err = err
	}
}

// fail fails the running call for a value that a step could not process.
func (x *instance) fail(n *node, err error, t *valueType, value unsafe.Pointer) {
	if x.err != nil {
		return
	}
	if bolt.IsOutage(err) {
		x.err = fmt.Errorf("step %q: %w", n.name, err)
		return
	}
	if n == x.op.nodes[0] { // the policy is that of the first step, and the runtime names operator and tuple
		x.err = err
		return
	}
	x.err = bolt.Permanent(&bolt.TupleError{Step: n.name, Tuple: t.summary(value), Err: err})
}

// Execute implements bolt.Bolt.
func (x *instance) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	x.begin(ctx, out)
	if x.ids != nil {
		x.ids.Identify(t.ID())
	}
	if f := t.Fields(); f != x.fields || x.take == nil {
		if err := x.locate(t, f); err != nil {
			return err
		}
	}
	if err := x.take(t); err != nil {
		return err
	}
	return x.err
}

// locate finds the input of a tuple. The fields of each stream are a value of their own.
func (x *instance) locate(t tuple.Tuple, f *tuple.Fields) error {
	take, ok := x.takes[f]
	if !ok {
		from, stream := t.Source().Operator, t.Stream()
		in := x.op.input(from, stream)
		if in == nil {
			return bolt.Permanent(fmt.Errorf("stream: operator %q does not read %s:%s", x.op.name(), from, stream))
		}
		var err error
		if take, err = x.input(in, f); err != nil {
			return bolt.Permanent(err)
		}
		x.takes[f] = take
	}
	x.fields, x.take = f, take
	return nil
}

// input makes the decoder of one input's tuples for the ports that read it.
func (x *instance) input(in *channelIn, f *tuple.Fields) (func(tuple.Tuple) error, error) {
	var pushes []push
	for _, r := range in.readers {
		pushes = append(pushes, x.reader(r))
	}
	typ := in.stream.from.typ // that of dead letters has a form of its own
	take, err := typ.take(f, typ.fan(pushes), x.rules, in.exact())
	if err == nil && x.origin != nil {
		take = x.origin.noting(x.op, in, take)
	}
	return take, err
}

// Prepare implements bolt.Preparer.
func (x *instance) Prepare(ctx bolt.Context) error {
	x.task, x.rules = ctx, rules.Rules(ctx.Task().Rules)
	for _, e := range x.emits {
		if err := e.follow(x); err != nil {
			return err
		}
	}
	for _, p := range x.parts {
		own := stepContext{ctx, p.node.name}
		if p.prepare != nil {
			if err := p.prepare(own); err != nil {
				return x.named(p, err)
			}
		}
		if w, ok := p.writer.(bolt.Preparer); ok {
			if err := w.Prepare(own); err != nil {
				return x.named(p, err)
			}
		}
	}
	return nil
}

// Unsaved calls yield for the processor or writer of each step that has neither keyed state nor a snapshot.
func (x *instance) Unsaved(yield func(step string, part any)) {
	for _, p := range x.parts {
		_, saved := p.user.(bolt.Snapshotter)
		if p.user != nil && !saved && !x.task.State().Within(p.node.name).Used() {
			yield(p.node.name, p.user)
		}
	}
}

// named adds a step's name to an error, where an operator has several.
func (x *instance) named(p *part, err error) error {
	if len(x.parts) == 1 {
		return err
	}
	return fmt.Errorf("step %q: %w", p.node.name, err)
}

// Tick implements bolt.Ticker: one step after another, each before those that read it.
func (x *instance) Tick(ctx context.Context, now time.Time, out bolt.Emitter) error {
	x.begin(ctx, out)
	for _, p := range x.parts {
		if p.node.tick == 0 {
			continue
		}
		x.at = &place{node: p.node}
		if p.node.clocked {
			p.advance(now.UnixNano())
		}
		if p.tick != nil && x.err == nil {
			p.tick(now)
		}
		if w, ok := p.writer.(bolt.Ticker); ok && x.err == nil {
			if err := w.Tick(ctx, now, nil); err != nil {
				return x.named(p, err)
			}
		}
	}
	return x.err
}

// HandleWatermark implements bolt.WatermarkHandler. An operator that assigns event time has that, and not the one of its inputs.
func (x *instance) HandleWatermark(ctx context.Context, at time.Time, out bolt.Emitter) error {
	if x.op.assigns() && !at.Equal(bolt.EndOfTime) {
		return nil
	}
	x.begin(ctx, out)
	x.advance(at)
	return x.err
}

// Late implements bolt.LateCounter.
func (x *instance) Late() (all, dropped uint64) {
	for _, p := range x.parts {
		if p.late == nil {
			continue
		}
		n := p.late()
		all += n
		if p.node.dropsLate {
			dropped += n
		}
	}
	return all, dropped
}

// OpenWindows implements eventtime.Windower.
func (x *instance) OpenWindows() (n int) {
	for _, p := range x.parts {
		if p.open != nil {
			n += p.open()
		}
	}
	return n
}

// Finish implements bolt.Finisher.
func (x *instance) Finish(ctx context.Context, out bolt.Emitter) error {
	x.begin(ctx, out)
	for _, p := range x.parts {
		x.at = &place{node: p.node}
		if p.finish != nil {
			p.finish()
		}
		if w, ok := p.writer.(bolt.Finisher); ok && x.err == nil {
			if err := w.Finish(ctx, nil); err != nil {
				return x.named(p, err)
			}
		}
		if x.err != nil {
			return x.err
		}
	}
	return nil
}

// Verify implements bolt.Verifier.
func (x *instance) Verify(s bolt.Strategy) error {
	errs := []error{x.op.verifySteps(s)}
	for _, p := range x.parts {
		if w, ok := p.writer.(bolt.Verifier); ok {
			if err := w.Verify(s); err != nil {
				errs = append(errs, x.named(p, err))
			}
		} else if _, ids := p.writer.(Identifier); ids && s.Name != "" && !s.KeepsIDs() {
			errs = append(errs, x.named(p, fmt.Errorf("strategy %q: %w", s.Name, bolt.ErrIdentifier)))
		}
	}
	return errors.Join(errs...)
}

// Close implements io.Closer.
func (x *instance) Close() error {
	var errs []error
	for _, p := range x.parts {
		if c, ok := p.writer.(io.Closer); ok {
			errs = append(errs, c.Close())
		}
	}
	return errors.Join(errs...)
}

// A stepContext is the context of a step: that of the operator, with the step's own name. So outside names, such as those
// of files, stay the same under any fusion.
type stepContext struct {
	bolt.Context
	step string
}

func (c stepContext) Task() bolt.Task {
	t := c.Context.Task()
	t.Alias = msgid.Alias{Operator: c.step, Index: t.Alias.Index}
	return t
}

// State returns the step's own part of the task's keyed state, so names of maps need be unique within the step only.
func (c stepContext) State() *state.Store { return c.Context.State().Within(c.step) }

// A reading is a source's reader as part of a spout: Next passes the values that it reads to the steps.
type reading struct {
	reader any // a Reader[T]: for the optional interfaces
	next   func(ctx context.Context) error
	positioned
}

type positioned interface {
	Position(dst []byte) []byte
	Seek(position []byte) error
}

// A reader is a source and the steps that are fused with it, as a spout.
type reader struct {
	*instance
	reading
	small bool // some steps keep a small state, which is part of the position
}

func newReader(op *operator) *reader {
	x := newInstance(op)
	return &reader{instance: x, reading: op.nodes[0].reader(x), small: slices.ContainsFunc(op.nodes, func(n *node) bool { return n.small })}
}

// readers makes the spouts of an operator.
type readers struct{ op *operator }

// New implements spout.Source.
func (r readers) New() spout.Spout { return newReader(r.op) }

// Verify implements bolt.Verifier.
func (r readers) Verify(s bolt.Strategy) error {
	if v, ok := r.op.nodes[0].from.(bolt.Verifier); ok {
		if err := v.Verify(s); err != nil {
			return err
		}
	}
	return r.op.verifySteps(s)
}

// verifySteps refuses a strategy that follows each value to its effects, and emits it again if it has none: a combined value has them
// in common with others, and a value that is emitted again comes after the watermark that it was before.
func (o *operator) verifySteps(s bolt.Strategy) error {
	switch {
	case !s.Reemits:
		return nil
	case o.combines():
		return fmt.Errorf("strategy %q follows each value by itself, and Combine joins several: leave Combine out, or take another strategy", s.Name)
	case o.assigns():
		return fmt.Errorf("strategy %q emits values again, which would then be late for AssignTime: take another strategy", s.Name)
	}
	return nil
}

// Next implements spout.Spout.
func (r *reader) Next(ctx context.Context, out spout.Emitter) error {
	r.begin(ctx, out)
	err := r.next(ctx)
	if err == io.EOF && r.small && r.release() {
		err = nil // the end comes with the next call, for a call that emits is not the last one
	}
	if err != nil && r.small && errors.Is(err, spout.ErrIdle) {
		r.vacate()
	}
	if r.err != nil {
		return r.err
	}
	return err
}

// release emits what the steps have combined, and reports whether there was any.
func (r *reader) release() (some bool) {
	for _, p := range r.parts {
		if c, ok := p.writer.(interface{ empty() bool }); ok && !c.empty() {
			p.finish()
			some = true
		}
	}
	return some
}

// Position implements spout.Spout. With the state of steps it is the source's position after its length, and their snapshot.
func (r *reader) Position(dst []byte) []byte {
	if !r.small {
		return r.reading.Position(dst)
	}
	position := r.reading.Position(nil)
	dst = append(binary.AppendUvarint(dst, uint64(len(position))), position...)
	own, err := snapshotting{r.instance}.Snapshot()
	if err != nil {
		panic(err)
	}
	return append(dst, own...)
}

// Seek implements spout.Spout.
func (r *reader) Seek(position []byte) error {
	if !r.small {
		return r.reading.Seek(position)
	}
	n, width := binary.Uvarint(position)
	if width <= 0 || n > uint64(len(position)-width) {
		return spout.ErrPosition
	}
	if err := r.reading.Seek(position[width : width+int(n)]); err != nil {
		return err
	}
	return snapshotting{r.instance}.Restore(position[width+int(n):])
}

// Unwrap implements position.Wrapper.
func (r *reader) Unwrap(position []byte) (source any, own []byte) {
	if !r.small {
		return r.reading.reader, position
	}
	n, width := binary.Uvarint(position)
	if width <= 0 || n > uint64(len(position)-width) {
		return nil, nil
	}
	return r.reading.reader, position[width : width+int(n)]
}

// Open implements spout.Opener.
func (r *reader) Open(ctx bolt.Context) error {
	if o, ok := r.reading.reader.(spout.Opener); ok {
		if err := o.Open(stepContext{ctx, r.op.nodes[0].name}); err != nil {
			return err
		}
	}
	return r.Prepare(ctx)
}

// Progress implements spout.Progresser; a source that does not know its progress has none.
func (r *reader) Progress() (done, total int64) {
	if p, ok := r.reading.reader.(spout.Progresser); ok {
		return p.Progress()
	}
	return 0, 0
}

// Lag implements spout.Lagger; a source that does not know its lag has none.
func (r *reader) Lag() (behind int64, known bool) {
	if l, ok := r.reading.reader.(spout.Lagger); ok {
		return l.Lag()
	}
	return 0, false
}

// Hurry implements spout.Pacer.
func (r *reader) Hurry(on bool) {
	if p, ok := r.reading.reader.(spout.Pacer); ok {
		p.Hurry(on)
	}
}

// Close implements io.Closer.
func (r *reader) Close() error {
	err := r.instance.Close()
	if c, ok := r.reading.reader.(io.Closer); ok {
		err = errors.Join(err, c.Close())
	}
	return err
}
