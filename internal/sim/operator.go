package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A logic is the computation of an operator. It must follow from the fold and the input, so that the oracle can compute it
// again. Every tuple of a simulation has the fields root, value and pad.
type logic struct {
	tuple  func(f *fold, in input, out output)
	tick   func(f *fold, now int64, chance chance, out output)
	finish func(f *fold, chance chance, out output)

	keyed  bool          // state is kept in state.Map, else in a Snapshotter
	commit bool          // a transactional sink
	every  time.Duration // of tick, in typed shapes
}

// An output takes the tuples that a logic emits.
type output interface {
	emit(root string, value uint64)
	direct(root string, value uint64, target int) // to a task that the logic names
	on(stream string) output
}

// rows emits a logic's output as rows.
type rows struct{ tuple.Emitter }

// emit emits a tuple whose length follows from its root.
func (r rows) emit(root string, value uint64) {
	_ = r.Row().String(root).Uint(value).Bytes(make([]byte, padding(root))).Emit() // the emitter remembers errors
}

func (r rows) direct(root string, value uint64, target int) {
	_ = r.Row().String(root).Uint(value).Bytes(nil).To(target).Emit()
}

func (r rows) on(stream string) output { return rows{r.On(stream)} }

// input is a tuple as a logic sees it.
type input struct {
	root  string
	value uint64
	chance
}

// chance is what a logic draws in any of its calls.
type chance struct {
	now, rand func() uint64 // recorded determinants
	luck      func() uint64 // unrecorded chance
	edit      func() uint64 // how the running program differs from the first; nil in a world without deploys
}

// A filtered output changes the values of its tuples, or leaves tuples out.
type filtered struct {
	output
	apply func(root string, value uint64) (_ uint64, kept bool)
}

func (o filtered) emit(root string, value uint64) {
	if v, kept := o.apply(root, value); kept {
		o.output.emit(root, v)
	}
}

func (o filtered) direct(root string, value uint64, target int) {
	if v, kept := o.apply(root, value); kept {
		o.output.direct(root, v, target)
	}
}

func (o filtered) on(stream string) output { return filtered{o.output.on(stream), o.apply} }

// failing returns the output of a call that will fail at some place between its first tuple and its end.
func (w *World) failing(out output) output {
	left := []int{1, 2, 3, 1 << 30}[w.luck.IntN(4)]
	return filtered{out, func(_ string, value uint64) (uint64, bool) {
		left--
		return value, left >= 0
	}}
}

// A fold is the state of a logic.
type fold struct {
	sum    uint64
	n      uint64
	keys   table
	self   msgid.Alias
	stored keyedMap // has sum and n between calls; nil unless the state is keyed
}

// A table counts by key and remembers the order in which keys came.
type table interface {
	add(key string, n uint64) uint64
	all(func(key string, n uint64))
}

// mix continues the fold's sum, which depends on the order of all inputs.
func (f *fold) mix(s string, v uint64) uint64 {
	f.n++
	f.sum = uint64(crc32.Update(uint32(f.sum), crc32.IEEETable, binary.LittleEndian.AppendUint64([]byte(s), v)))
	return f.sum
}

// bytesOf is for reading only. Passed to package crc32, a conversion would allocate.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

func hashOf(s string) uint64 { return uint64(crc32.ChecksumIEEE(bytesOf(s))) }

// padding is how long the third field of a tuple is.
func padding(root string) int {
	h := hashOf(root)
	if h%61 == 0 {
		return 700 // larger than some frames
	}
	return int(h % 40)
}

// operator runs a logic in a task, and records its history.
type operator struct {
	world *World
	logic *logic
	ctx   bolt.Context
	alias msgid.Alias
	plan  *topology.Task
	edit  edit
	salt  uint64 // see Settings.Salted

	journal
	fold fold

	staging staging // if it commits
}

// newOperator returns the bolt of one task, with the optional methods that its logic has.
func newOperator(w *World, l *logic) bolt.Bolt {
	o := &operator{world: w, logic: l, edit: w.deploy.making}
	switch {
	case l.commit:
		return committing{snapshotting{o}}
	case l.keyed && w.scenario.Seed%3 != 0:
		return batching{o}
	case l.keyed:
		return o
	default:
		return snapshotting{o}
	}
}

func (o *operator) Prepare(ctx bolt.Context) error {
	o.ctx, o.alias = ctx, ctx.Task().Alias
	o.plan = o.world.plan.Task(o.alias)
	o.fold.self = o.alias
	if o.world.scenario.Settings.Salted {
		o.salt = ctx.Rand() ^ uint64(ctx.Now().UnixNano())
	}
	if o.logic.commit {
		o.staging.open(o.world, ctx.Task())
	}
	if !o.logic.keyed {
		o.fold.keys = &list{}
		return nil
	}
	counts, err := state.Open[string, uint64](ctx, "counts")
	folded, err2 := state.Open[string, uint64](ctx, "folded")
	past, err3 := state.Open[uint64, string](ctx, "past")
	o.fold.keys, o.fold.stored, o.keyed = keyedTable{counts.Entry, counts.All()}, folded, past
	return errors.Join(err, err2, err3)
}

// load takes sum and n from the keyed state, if they are there.
func (f *fold) load() {
	if f.stored != nil {
		f.sum, _ = f.stored.Get("sum")
		f.n, _ = f.stored.Get("n")
	}
}

// save stores them if they have changed. A stepper stores them in any case.
func (o *operator) save() {
	was := o.fold
	if was.load(); was.n != o.fold.n {
		o.fold.save()
	}
}

func (f *fold) save() {
	if f.stored != nil {
		f.stored.Put("sum", f.sum)
		f.stored.Put("n", f.n)
	}
}

// check compares the fold of an operator with the oracle's.
func (f *fold) check(oracle *fold) error {
	f.load()
	if got, want := f.append(nil), oracle.append(nil); !bytes.Equal(got, want) {
		return fmt.Errorf("its state is %x, the fold of its history gives %x", got, want)
	}
	return nil
}

var errPoison = errors.New("sim: poison")

// Execute implements bolt.Bolt.
func (o *operator) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	port, seq := portOf(o.plan, t.ID()), uint64(t.ID().Seq)
	in := input{root: t.String(0), chance: o.chance()}
	if o.logic != morgue {
		in.value = t.Uint(1)
	}
	poison := o.plan.Operator.Retry.Times > 0 && o.world.poisons(o.plan.Operator.Name, t.ID(), in.root)
	if poison && in.value%2 == 0 {
		return o.world.poisoned(t.ID(), in.root, o.plan.Operator)
	}
	o.world.panics()
	o.fold.load()
	before := o.fold
	o.meet(momentOf(o.plan, t))
	met := len(o.past)
	var to output = rows{out}
	if poison {
		to = o.world.failing(to)
	}
	o.logic.run(&o.fold, in, to)
	if poison { // it fails late: its outputs and draws must leave no trace; it restores its state itself
		o.past, o.fold = o.past[:met-1], before
		return o.world.poisoned(t.ID(), in.root, o.plan.Operator)
	}
	o.save()
	if o.plan.Sink() {
		o.world.arrived[in.root]++
	}
	if o.logic.commit {
		return o.staging.stage(moment{kind: tupleMoment, port: port, seq: seq})
	}
	return nil
}

// batching adds ExecuteFrame to an operator with keyed state.
type batching struct{ *operator }

// ExecuteFrame implements bolt.FrameExecutor. Each incarnation cuts its batches in other places.
func (b batching) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	most := 2 + int((b.world.scenario.Seed+uint64(b.ctx.Task().Incarnation))%11)
	for err == nil && tuples.Taken() < most && tuples.Next() {
		err = b.Execute(ctx, tuples.Tuple(), out)
	}
	return err
}

// momentOf returns the moment at which a task meets a tuple.
func momentOf(task *topology.Task, t tuple.Tuple) moment {
	id := t.ID()
	return moment{
		kind: tupleMoment, port: portOf(task, id), seq: uint64(id.Seq),
		value: streamMark(id.Channel.Stream, t.Stream()), data: slices.Clone(t.Encoded()),
	}
}

// portOf returns by which input a tuple has come.
func portOf(t *topology.Task, id msgid.ID) int {
	for i, ch := range t.In {
		if ch.ID == id.Channel {
			return i
		}
	}
	panic(fmt.Sprintf("sim: tuple of foreign channel %v", id))
}

func (o *operator) chance() chance {
	return chance{
		now:  func() uint64 { return o.note(nowMoment, uint64(o.ctx.Now().UnixNano())) },
		rand: func() uint64 { return o.note(randMoment, o.ctx.Rand()^o.salt) },
		luck: func() uint64 { return o.note(luckMoment, o.world.luck.Uint64()) },
		edit: o.world.noting(o.edit, o.note),
	}
}

func (o *operator) note(kind momentKind, v uint64) uint64 {
	o.meet(moment{kind: kind, value: v})
	return v
}

// Tick implements bolt.Ticker.
func (o *operator) Tick(_ context.Context, now time.Time, out bolt.Emitter) error {
	o.fold.load()
	o.meet(moment{kind: tickMoment, value: uint64(now.UnixNano())})
	if o.logic.tick != nil {
		o.logic.tick(&o.fold, now.UnixNano(), o.chance(), rows{out})
	}
	o.save()
	return nil
}

// HandleWatermark implements bolt.WatermarkHandler.
func (o *operator) HandleWatermark(_ context.Context, at time.Time, out bolt.Emitter) error {
	o.fold.load()
	o.meet(moment{kind: watermarkMoment, value: uint64(at.UnixNano())})
	o.fold.mix("watermark", uint64(at.UnixNano()))
	o.save()
	return out.(tuple.WatermarkEmitter).EmitWatermark(at)
}

// Finish implements bolt.Finisher.
func (o *operator) Finish(_ context.Context, out bolt.Emitter) error {
	o.fold.load()
	o.meet(moment{kind: finishMoment})
	if o.logic.finish != nil {
		o.logic.finish(&o.fold, o.chance(), rows{out})
	}
	o.save()
	o.staging.ended = true
	return nil
}

func (f *fold) append(b []byte) []byte {
	b = binary.AppendUvarint(b, f.sum)
	b = binary.AppendUvarint(b, f.n)
	f.keys.all(func(key string, n uint64) {
		b = appendPart(b, []byte(key))
		b = binary.AppendUvarint(b, n)
	})
	return b
}

// row returns the operator, whatever optional interfaces it has.
func (o *operator) row() *operator { return o }

// snapshotting is an operator whose state is stored whole.
type snapshotting struct{ *operator }

func (s snapshotting) Snapshot() ([]byte, error) {
	b, err := s.staging.snapshot(s.past.append(nil))
	return s.fold.append(b), err
}

func (s snapshotting) Restore(b []byte) error {
	d := recovery.Decode(b)
	s.past = readHistory(d)
	if err := s.staging.restore(d); err != nil {
		return err
	}
	return s.fold.read(d.Rest())
}

// read reads the result of append.
func (f *fold) read(b []byte) error {
	d := recovery.Decode(b)
	f.sum, f.n, f.keys = d.Uvarint(), d.Uvarint(), &list{}
	for !d.Done() && !d.Bad {
		f.keys.add(string(d.Bytes(d.Uvarint())), d.Uvarint())
	}
	return d.Err()
}

// committing is a transactional sink: the world outside sees a batch when the snapshot that closed it is durable.
type committing struct{ snapshotting }

func (c committing) Commit() error { return c.staging.commit() }

// list is a table in a slice.
type list struct {
	keys []string
	n    []uint64
}

func (l *list) add(key string, n uint64) uint64 {
	if i := slices.Index(l.keys, key); i >= 0 {
		l.n[i] += n
		return l.n[i]
	}
	l.keys, l.n = append(l.keys, key), append(l.n, n)
	return n
}

func (l *list) get(key string) uint64 {
	if i := slices.Index(l.keys, key); i >= 0 {
		return l.n[i]
	}
	return 0
}

func (l *list) set(key string, n uint64) { l.add(key, n-l.get(key)) }

func (l *list) all(yield func(string, uint64)) {
	for i, k := range l.keys {
		yield(k, l.n[i])
	}
}

// A keyedMap is a map of package state or of package stream.
type keyedMap interface {
	Get(key string) (uint64, bool)
	Put(key string, n uint64)
}

// A keyedTable is a table in such a map.
type keyedTable struct {
	at      func(key string) *uint64
	entries iter.Seq2[string, uint64]
}

func (m keyedTable) add(key string, n uint64) uint64 {
	p := m.at(key)
	*p += n
	return *p
}

func (m keyedTable) all(yield func(string, uint64)) {
	for k, n := range m.entries {
		yield(k, n)
	}
}

// source is the spout of one task: it emits its roots in order, each with a value that follows from its number.
type source struct {
	world *World
	edit  edit
	edits edits // under which its roots were emitted
	alias msgid.Alias
	next  uint64
	begun bool // it has read
}

func (s *source) Open(ctx bolt.Context) error {
	s.alias = ctx.Task().Alias
	return nil
}

func (s *source) Next(_ context.Context, out spout.Emitter) error {
	if !s.begun {
		s.begun = true
		s.world.readFrom(s.alias, s.next)
	}
	if _, err := s.available(); err != nil {
		return err
	}
	s.world.emitRoot(s.alias, s.next, s.editNext(), out)
	s.next++
	s.world.emitted(s.alias, s.next)
	return nil
}

// available returns up to which root there is input now, or why there is none.
func (s *source) available() (limit uint64, err error) {
	limit, ended := s.world.limit(s.alias)
	switch {
	case s.next >= limit && ended:
		return 0, io.EOF
	case s.next >= limit || s.world.lulls(s.alias):
		return 0, spout.ErrIdle
	}
	return limit, nil
}

func (s *source) Position(dst []byte) []byte {
	if s.world.scenario.Bug == PositionAhead {
		return binary.AppendUvarint(dst, s.next+1)
	}
	return s.edits.append(binary.AppendUvarint(dst, s.next))
}

// Release implements spout.Releaser.
func (s *source) Release(position []byte) {
	n, k := binary.Uvarint(position)
	if k <= 0 || n > s.next && s.world.scenario.Bug != PositionAhead {
		s.world.violate("I11", "%v is to release its input up to %x, and has read up to %d", s.alias, position, s.next)
	}
	s.world.released[s.alias] = max(s.world.released[s.alias], n)
}

func (s *source) Seek(position []byte) error {
	n, k := binary.Uvarint(position)
	if k <= 0 {
		return fmt.Errorf("sim: position %x", position)
	}
	s.next, s.edits = n, readEdits(position[k:])
	return nil
}
