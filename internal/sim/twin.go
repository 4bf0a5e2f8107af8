package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A valueKind is the type of an output's values.
type valueKind uint8

const (
	itemValue     valueKind = iota
	entryValue              // a result of an aggregation
	deadValue               // a dead letter
	windowValue             // a result of a window
	revisionValue           // what such a result is before it is final
	textValue               // an item as a text, which joins can keep
	pairValue               // two of them, joined
)

// A value is a value of any of these types.
type value struct {
	item item // of a dead letter, the value that could not be processed

	key        string
	n          uint64
	start, end int64 // of a window, Unix ns

	id, reason string

	joined [2]*item // of a pair: nil for one that is missing
	at     int64    // of a pair, Unix ns

	channel int   // the number of the task that sent it
	port    int   // of the step that takes it
	came    int64 // the processing time at which that takes it, Unix ns; 0: the step goes by event time
}

// read reads a value from the bytes of its tuple, by hand.
func (k valueKind) read(encoded []byte) (v value, err error) {
	t, err := tuple.Parse(nil, encoded)
	if err != nil {
		return v, err
	}
	switch k {
	case itemValue:
		v.item = item{t.String(0), t.Uint(1), bytes.Clone(t.Bytes(2))}
	case entryValue:
		v.key, v.n = t.String(0), t.Uint(1)
	case windowValue, revisionValue:
		v.key, v.start, v.end, v.n = t.String(0), t.Time(1).UnixNano(), t.Time(2).UnixNano(), t.Uint(3)
	case textValue:
		v.item = textItem(t.String(0))
	case pairValue:
		v.joined, v.at = joinedOf(t.String(0), t.String(1), t.Bool(2), t.Bool(3)), t.Time(4).UnixNano()
	case deadValue:
		v.id, v.reason = t.String(0), t.String(1)
		letter, err := itemValue.read(bytes.Clone(t.Bytes(2)))
		if err != nil {
			return v, err
		}
		v.item = letter.item
	}
	return v, t.Err()
}

// A stepFold folds the input of one task of a step, as the step should.
type stepFold interface {
	take(v value, d *draws, emit func(*stepOutput, value))
	tick(now int64, d *draws, emit func(*stepOutput, value))
	finish(d *draws, emit func(*stepOutput, value))
	// check compares the state of the step's task, nil if it has none, with the fold.
	check(part any) error
}

// stateless is the common part of folds without state.
type stateless struct{}

func (stateless) tick(int64, *draws, func(*stepOutput, value)) {}
func (stateless) finish(*draws, func(*stepOutput, value))      {}
func (stateless) check(any) error                              { return nil }

// A funcFold is that of a step without state.
type funcFold struct {
	stateless
	step *step
	of   func(v value, d *draws, out func(item))
}

// computes gives a step such a fold.
func (st *step) computes(of func(v value, d *draws, out func(item))) {
	st.fold = func(msgid.Alias) stepFold { return funcFold{step: st, of: of} }
}

func (f funcFold) take(v value, d *draws, emit func(*stepOutput, value)) {
	f.of(v, d, func(v item) { emit(f.step.main, value{item: v}) })
}

// A logicFold is that of a step which runs a logic.
type logicFold struct {
	step  *step
	logic *logic
	fold  fold
}

func newLogicFold(st *step, l *logic, self msgid.Alias) *logicFold {
	return &logicFold{step: st, logic: l, fold: fold{keys: &list{}, self: self}}
}

func (f *logicFold) take(v value, d *draws, emit func(*stepOutput, value)) {
	in := input{root: v.item.Root, value: v.item.Value, chance: d.chance()}
	f.logic.run(&f.fold, in, outputs{f.step.main, emit})
}

func (f *logicFold) tick(now int64, d *draws, emit func(*stepOutput, value)) {
	if f.logic.tick != nil {
		f.logic.tick(&f.fold, now, d.chance(), outputs{f.step.main, emit})
	}
}

func (f *logicFold) finish(d *draws, emit func(*stepOutput, value)) {
	if f.logic.finish != nil {
		f.logic.finish(&f.fold, d.chance(), outputs{f.step.main, emit})
	}
}

func (f *logicFold) check(part any) error {
	p, ok := part.(interface{ part() *stepper })
	if !ok {
		return fmt.Errorf("it keeps %T", part)
	}
	return p.part().fold.check(&f.fold)
}

// outputs takes the tuples that a logic emits in a fold.
type outputs struct {
	to    *stepOutput
	yield func(*stepOutput, value)
}

func (o outputs) emit(root string, v uint64)          { o.yield(o.to, value{item: itemOf(root, v)}) }
func (o outputs) direct(root string, v uint64, _ int) { o.emit(root, v) }

func (o outputs) on(name string) output {
	sides := o.to.step.sides
	return outputs{sides[slices.IndexFunc(sides, func(s *stepOutput) bool { return s.name == name })], o.yield}
}

// An aggregateFold is that of an aggregation.
type aggregateFold struct {
	stateless // it puts all out
	step      *step
	ticks     bool
	sums      list
	changed   []string
}

func (f *aggregateFold) take(v value, _ *draws, _ func(*stepOutput, value)) {
	key := shortKey(v.item)
	f.sums.set(key, aggregated(f.sums.get(key), v.item))
	if f.ticks && !slices.Contains(f.changed, key) {
		f.changed = append(f.changed, key)
	}
}

func (f *aggregateFold) tick(_ int64, _ *draws, emit func(*stepOutput, value)) {
	for _, key := range f.changed {
		emit(f.step.main, value{key: key, n: f.sums.get(key)})
	}
	f.changed = nil
}

func (f *aggregateFold) finish(_ *draws, emit func(*stepOutput, value)) {
	f.sums.all(func(key string, n uint64) { emit(f.step.main, value{key: key, n: n}) })
}

// A sinkFold is that of a sink.
type sinkFold struct {
	stateless
	written history
}

func (f *sinkFold) take(v value, _ *draws, _ func(*stepOutput, value)) {
	f.written = append(f.written, writtenMoment(v.item))
}

func (f *sinkFold) check(part any) error {
	w, ok := part.(*writer)
	if !ok {
		return fmt.Errorf("it keeps %T", part)
	}
	for i, m := range w.written {
		if i >= len(f.written) || !same(m, f.written[i]) {
			return fmt.Errorf("it has written %q, %d, as number %d, which does not follow from its history", m.data, m.value, i)
		}
	}
	if len(w.written) < len(f.written) {
		return fmt.Errorf("it has written %d items, of %d", len(w.written), len(f.written))
	}
	if !w.commits {
		return nil
	}
	return w.k.w.judgeEffects(w.alias, &w.staging, w.written)
}

// A groupFold folds the history of an operator of package stream: the folds of its steps, which call each other.
type groupFold struct {
	g     *grouped
	task  *topology.Task
	twin  *twin
	folds map[*step]stepFold
	draws *draws
	clock *clockFold // nil if no step assigns event time
}

func (w *World) newGroupFold(t *topology.Task, x *twin, d *draws) *groupFold {
	f := &groupFold{g: w.kit.grouped, task: t, twin: x, draws: d, folds: map[*step]stepFold{}}
	for _, st := range f.steps() {
		if st.fold != nil {
			f.folds[st] = st.fold(msgid.Alias{Operator: st.name, Index: t.Alias.Index})
			if c, ok := f.folds[st].(*clockFold); ok {
				c.advance, f.clock = f.advance, c
			}
		}
	}
	return f
}

func (f *groupFold) steps() []*step { return f.g.steps[f.task.Operator.Name] }

// read gives a value of an output to the operator's steps that read it.
func (f *groupFold) read(from *stepOutput, v value) {
	for _, st := range f.steps() {
		for _, r := range st.inputs {
			if v.port = r.port; r.from == from && f.twin.err == nil {
				f.folds[st].take(v, f.draws, f.emit)
			}
		}
	}
}

// emit takes an output of a step: for the steps of the operator first, then for others.
func (f *groupFold) emit(from *stepOutput, v value) {
	f.read(from, v)
	for _, s := range f.task.Operator.Streams {
		c, ok := f.g.streams[s]
		if !ok || c.from != from {
			continue
		}
		row := f.twin.On(s.Name).Row()
		switch from.kind {
		case itemValue:
			row.String(v.item.Root).Uint(v.item.Value).Bytes(v.item.Pad)
		case entryValue:
			row.String(v.key).Uint(v.n)
		case windowValue:
			row.String(v.key).Time(time.Unix(0, v.start).UTC()).Time(time.Unix(0, v.end).UTC()).Uint(v.n)
		case revisionValue:
			row.String(v.key).Time(time.Unix(0, v.start).UTC()).Time(time.Unix(0, v.end).UTC()).Uint(v.n).Bool(false)
		case textValue:
			row.String(itemText(v.item))
		case pairValue:
			left, right := v.joined[0], v.joined[1]
			row.String(textOf(left)).String(textOf(right)).Bool(left != nil).Bool(right != nil).Time(time.Unix(0, v.at).UTC())
		}
		if c.key != noKey {
			row.Key(c.key.hash(v.item))
		}
		f.twin.err = cmp.Or(f.twin.err, row.Emit())
	}
}

// tuple implements folder.
func (f *groupFold) tuple(ch *topology.Channel, data []byte) error {
	c, ok := f.g.streams[ch.Edge.Stream]
	if !ok {
		return fmt.Errorf("it reads %v, which no step does", ch.ID)
	}
	v, err := c.from.kind.read(data)
	if err != nil {
		return err
	}
	if first := f.steps()[0]; first.fails && f.g.k.w.incurable(first.name, v.item.Root) {
		return fmt.Errorf("step %s has processed %s, which cannot be", first.name, v.item.Root)
	}
	v.channel = int(ch.ID.Source.Index)
	f.read(c.from, v)
	return nil
}

func (f *groupFold) tick(now int64) {
	for _, st := range f.steps() {
		f.folds[st].tick(now, f.draws, f.emit)
	}
}

func (f *groupFold) watermark(at int64) {
	takes := f.clock == nil || at == ended
	if w := f.g.k.w; at == over {
		takes = w.pointwise(f.task) || takes && w.mixed(f.task.Operator)
	}
	if takes {
		f.advance(at)
	}
}

// idle closes the windows of steps that do so when all sources are idle: event time goes on to the end of the last one. No item has a
// wrong clock, so the step believes them all; it may look at the machine's clock for that.
func (f *groupFold) idle() {
	if d := f.draws; d.at+1 < len(d.past) && d.past[d.at+1].kind == nowMoment {
		d.at++
	}
	end := int64(none)
	for _, st := range f.steps() {
		if st.closes {
			end = max(end, f.folds[st].(interface{ end() int64 }).end())
		}
	}
	if end != none {
		f.advance(end)
	}
}

// advance has the steps process that event time has come further, and passes that on.
func (f *groupFold) advance(at int64) {
	told := at
	if at == over {
		at = ended
	}
	for _, st := range f.steps() {
		if r, ok := f.folds[st].(timedFold); ok {
			r.watermark(at, f.emit)
		}
		if r, ok := f.folds[st].(*expiryFold); ok && r.clocked && told == over { // its results come until its input ends
			return
		}
		if r, ok := f.folds[st].(interface{ lag(now int64) int64 }); ok {
			at -= r.lag(at)
		}
	}
	if told == over {
		at = over
	}
	_ = f.twin.EmitWatermark(time.Unix(0, at))
}

func (f *groupFold) finish() {
	for _, st := range f.steps() {
		f.folds[st].finish(f.draws, f.emit)
	}
}

// check implements folder.
func (f *groupFold) check(in *instance, _ history) error {
	r := in.core.Operator().(recording).recorded()
	for _, st := range f.steps() {
		if err := f.folds[st].check(r.parts[st]); err != nil {
			return fmt.Errorf("step %s: %w", st.name, err)
		}
	}
	return nil
}
