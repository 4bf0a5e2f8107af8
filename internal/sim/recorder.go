package sim

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A recorder runs an operator of package stream, and keeps its history as an operator of the row shapes does: the items
// that reached it, whatever its steps made of them. Its other methods are those that the operator has.
type recorder struct {
	k     *typed
	inner bolt.Bolt
	parts map[*step]any // the state of the steps
	alias msgid.Alias
	plan  *topology.Task
	edit  edit

	eventtime.Inputs // of inner
	journal          // keyed if the operator has no state of its own form

	id   msgid.ID    // of the running call
	call history     // of the running call: it counts when the call has succeeded
	held []time.Time // of bug WatermarkLate

	slow    []func()       // of a Lookup: each makes a call done
	answers []*lookup.Call // for its next tuple
}

func newRecorder(k *typed, b bolt.Bolt, parts map[*step]any) *recorder {
	inputs, _ := b.(eventtime.Inputs)
	return &recorder{Inputs: inputs, k: k, inner: b, parts: parts, edit: k.w.deploy.making}
}

// bolt returns the recorder with the optional interfaces of its operator.
func (r *recorder) bolt() bolt.Bolt {
	switch r.inner.(type) {
	case bolt.Committer:
		return committingRecorder{snapshottingRecorder{r}}
	case bolt.Snapshotter:
		return snapshottingRecorder{r}
	}
	return r
}

// A recording is an operator that has a recorder.
type recording interface{ recorded() *recorder }

func (r *recorder) recorded() *recorder { return r }

func (r *recorder) Prepare(ctx bolt.Context) (err error) {
	r.alias = ctx.Task().Alias
	r.plan = r.k.w.plan.Task(r.alias)
	if _, whole := r.inner.(bolt.Snapshotter); !whole {
		if r.keyed, err = state.Open[uint64, string](ctx, "recorded"); err != nil {
			return err
		}
	}
	own := &recordedContext{Context: ctx, r: r}
	if r.k.w.scenario.Bug == StateApart && r.keyed == nil {
		own.apart = state.NewStore()
	}
	if b, ok := r.inner.(bolt.Preparer); ok {
		return b.Prepare(own)
	}
	return nil
}

// Outline and Rehearse let a standby open the maps of the operator, as it does without a recorder.
func (r *recorder) Outline(tasks int) []savepoint.Declared { return r.inner.(declarer).Outline(tasks) }

func (r *recorder) Rehearse(ctx bolt.Context) []savepoint.Declared {
	if _, whole := r.inner.(bolt.Snapshotter); !whole {
		must(state.Open[uint64, string](ctx, "recorded"))
	}
	return r.inner.(declarer).Rehearse(ctx)
}

type declarer = contract.Declarer[bolt.Context]

var (
	_ declarer        = (*recorder)(nil)
	_ lookup.Operator = (*recorder)(nil)
	_ contract.Task   = (*recordedContext)(nil)
)

// run runs a call of the operator that begins with a moment.
func (r *recorder) run(m moment, f func() error) error {
	before := r.k.running
	r.k.running = r
	defer func() { r.k.running = before }()
	r.call = append(r.call[:0], m)
	if err := f(); err != nil {
		return err
	}
	for _, m := range r.call {
		r.meet(m)
	}
	return nil
}

// Execute implements bolt.Bolt.
func (r *recorder) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	r.id = t.ID()
	m := momentOf(r.plan, t)
	out = r.k.emitter(out)
	err := r.run(m, func() error {
		r.noteAnswers()
		err := r.inner.Execute(ctx, t, out)
		for tries := 0; err != nil && r.k.w.scenario.Bug == RetryUpstream && tries < 20 && !bolt.IsOutage(err); tries++ {
			err = r.inner.Execute(ctx, t, out)
		}
		return err
	})
	if err == nil && len(r.held) > 0 {
		err = r.release(ctx, out)
	}
	return err
}

// Tick implements bolt.Ticker.
func (r *recorder) Tick(ctx context.Context, now time.Time, out bolt.Emitter) error {
	return r.run(moment{kind: tickMoment, value: uint64(now.UnixNano())}, func() error {
		if w := r.k.w; w.scenario.Bug == WallClock && w.slots[r.plan.Number].last > 1 {
			now = w.clock()
		}
		return r.inner.(bolt.Ticker).Tick(ctx, now, out)
	})
}

// HandleWatermark implements bolt.WatermarkHandler.
func (r *recorder) HandleWatermark(ctx context.Context, at time.Time, out bolt.Emitter) error {
	if r.hold(at) {
		return nil
	}
	return r.advance(ctx, at, out)
}

func (r *recorder) advance(ctx context.Context, at time.Time, out bolt.Emitter) error {
	return r.run(moment{kind: watermarkMoment, value: uint64(at.UnixNano())}, func() error {
		return r.inner.(bolt.WatermarkHandler).HandleWatermark(ctx, at, out)
	})
}

// HandleIdle implements bolt.IdleHandler.
func (r *recorder) HandleIdle(ctx context.Context, out bolt.Emitter) error {
	return r.run(moment{kind: idleMoment}, func() error { return r.inner.(bolt.IdleHandler).HandleIdle(ctx, out) })
}

// Finish implements bolt.Finisher.
func (r *recorder) Finish(ctx context.Context, out bolt.Emitter) error {
	return r.run(moment{kind: finishMoment}, func() error {
		if b, ok := r.inner.(bolt.Finisher); ok {
			return b.Finish(ctx, out)
		}
		return nil
	})
}

func (r *recorder) note(kind momentKind, v uint64) uint64 {
	r.call = append(r.call, moment{kind: kind, value: v})
	return v
}

type snapshottingRecorder struct{ *recorder }

func (r snapshottingRecorder) Snapshot() ([]byte, error) {
	own, err := r.inner.(bolt.Snapshotter).Snapshot()
	if err != nil {
		return nil, err
	}
	return append(r.past.append(nil), own...), nil
}

func (r snapshottingRecorder) Restore(b []byte) error {
	d := recovery.Decode(b)
	if r.past = readHistory(d); d.Bad {
		return d.Err()
	}
	b = d.Rest()
	if r.k.w.scenario.Bug == PartsSwapped {
		b = swapped(b)
	}
	return r.inner.(bolt.Snapshotter).Restore(b)
}

// swapped returns the state of an operator whose first two parts have changed places.
func swapped(b []byte) []byte {
	d := recovery.Decode(b)
	first, second := d.Bytes(d.Uvarint()), d.Bytes(d.Uvarint())
	if d.Bad {
		return b
	}
	return append(appendPart(appendPart(nil, second), first), d.Rest()...)
}

type committingRecorder struct{ snapshottingRecorder }

func (r committingRecorder) Commit() error { return r.inner.(bolt.Committer).Commit() }

// A recordedContext notes the times and random numbers that the operator draws.
type recordedContext struct {
	bolt.Context
	contract.NoTask // but for Steer and SendSample: with the LargeState of the task, seeds would have other schedules

	r     *recorder
	apart *state.Store // of bug StateApart: the keyed state, which no snapshot holds
}

func (c *recordedContext) State() *state.Store {
	if c.apart != nil {
		return c.apart
	}
	return c.Context.State()
}

// Steer implements contract.Task.
func (c *recordedContext) Steer(stream, to string, by *lane.Steering) {
	contract.TaskOf(c.Context).Steer(stream, to, by)
}

// SendSample implements contract.Task.
func (c *recordedContext) SendSample(to string, at int64) {
	contract.TaskOf(c.Context).SendSample(to, at)
}

func (c *recordedContext) Now() time.Time {
	return time.Unix(0, int64(c.r.note(nowMoment, uint64(c.Context.Now().UnixNano()))))
}

func (c *recordedContext) Rand() uint64 { return c.r.note(randMoment, c.Context.Rand()) }

// A recordedSpout is the spout of an operator of package stream, with the source of roots in it.
type recordedSpout struct {
	spout.Spout
	k   *typed
	src *source
}

// Open implements spout.Opener.
func (r *recordedSpout) Open(ctx bolt.Context) error {
	if o, ok := r.Spout.(spout.Opener); ok {
		return o.Open(ctx)
	}
	return nil
}

// Unwrap implements position.Wrapper.
func (r *recordedSpout) Unwrap(position []byte) (source any, own []byte) { return r.Spout, position }

// Next implements spout.Spout.
func (r *recordedSpout) Next(ctx context.Context, out spout.Emitter) error {
	r.k.running = nil
	return r.Spout.Next(ctx, r.k.emitter(out))
}

// sourceOf returns the source of an instance's roots, nil if it is no spout.
func sourceOf(in *instance) *source {
	switch s := in.core.Operator().(type) {
	case *source:
		return s
	case *recordedSpout:
		return s.src
	}
	return nil
}

// partsOf returns the parts of a type.
func partsOf[T any](parts map[*step]any) (all []T) {
	for _, part := range parts {
		if p, ok := part.(T); ok {
			all = append(all, p)
		}
	}
	return all
}
