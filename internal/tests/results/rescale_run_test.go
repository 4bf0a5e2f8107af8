package results

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A serialRun executes a plan on one goroutine. A tuple is executed as soon as it is emitted, so the run is
// drained between any two calls of a source.
type serialRun struct {
	t     testing.TB
	tasks []*task
	rules rules.Rules // of its tasks

	between func() // if not nil, it is called before each call of a source
}

// A task is one task of a run, and its own emitter.
type task struct {
	*emitter
	run     *serialRun
	plan    *topology.Task
	ctx     *bolttest.Context
	code    stateful
	streams map[string]*emitter
	marks   []time.Time // of each input channel
	now     time.Time   // the least of these
	ended   bool
}

// stateful is what the bolts and spouts of package stream have in common.
type stateful interface {
	Export(step string, yield func(operator.Entry)) error
	Describe() ([]savepoint.Step, error)
	Copy(piece int, yield func(*operator.Entry)) (*operator.Copy, error)
	Find(step string, key []byte, yield func(*operator.Entry)) error
	List(of operator.Listing, from uint64, most int, yield func(*operator.Entry)) (uint64, bool, error)
	Import(ctx context.Context, entries iter.Seq[operator.Entry], choices savepoint.Choices, out tuple.Emitter) error
}

type emitter struct {
	task    *task
	row     *tuple.Row
	routers []*topology.Router
}

func start(t testing.TB, top *stream.Topology) *serialRun {
	plan, err := top.Builder().Build()
	must.Do(t, err)
	r := &serialRun{t: t}
	if slices.Contains(slices.Concat(top.Operators()...), "unwrap") { // only earlier rules let job.untimed expire
		r.rules = rules.Eighth
	}
	for _, p := range plan.Tasks {
		k := &task{run: r, plan: p, streams: map[string]*emitter{}, marks: make([]time.Time, len(p.In))}
		for _, s := range p.Operator.Streams {
			e := &emitter{task: k}
			e.row, k.streams[s.Name] = tuple.NewRow(s.Fields, e), e
		}
		for _, c := range p.Out {
			if e := k.streams[c.Edge.Stream.Name]; c.Target.Alias.Index == 0 {
				e.routers = append(e.routers, topology.NewRouter(c.Edge, p))
			}
		}
		k.emitter = cmp.Or(k.streams[""], &emitter{task: k})
		k.open(r.rules)
		r.tasks = append(r.tasks, k)
	}
	return r
}

// began is what the clock of each task shows.
var began = time.Unix(2e9, 0)

// open makes the task's code, without state.
func (k *task) open(under rules.Rules) {
	op := k.plan.Operator
	k.ctx = bolttest.NewContext(op.Name, int(k.plan.Alias.Index), op.Parallel)
	k.ctx.Time, k.ctx.Who.Rules = began, int(under)
	if op.Spout != nil {
		k.code = op.Spout.New().(stateful)
		must.Do(k.run.t, k.code.(spout.Opener).Open(k.ctx))
	} else {
		k.code = op.Bolt().(stateful)
		must.Do(k.run.t, k.code.(bolt.Preparer).Prepare(k.ctx))
	}
}

// reopen makes the bolts anew, under other rules.
func (r *serialRun) reopen(under rules.Rules) {
	for _, k := range r.tasks {
		if k.plan.Operator.Bolt != nil {
			k.open(under)
		}
	}
}

// restart replaces the bolts that have only keyed state by new ones, restored from a snapshot.
func (r *serialRun) restart() {
	for _, k := range r.tasks {
		if _, own := k.code.(bolt.Snapshotter); own || k.plan.Operator.Spout != nil {
			continue
		}
		store := k.ctx.State()
		for store.Begin(true); !must.Get(store.Step(1000)); {
		}
		k.open(r.rules)
		must.Do(r.t, k.ctx.State().Apply(store.Take()))
	}
}

func (e *emitter) Row() *tuple.Row                { return e.row.Begin() }
func (e *emitter) Emit(values ...any) error       { return e.Row().Values(values...).Emit() }
func (e *emitter) On(stream string) tuple.Emitter { return e.task.streams[stream] }

func (e *emitter) Take(row *tuple.Row) error {
	for _, router := range e.routers {
		to := router.Outs()
		if to[0].Edge.Grouping != topology.All {
			to = to[must.Get(router.Pick(row)):][:1]
		}
		for _, c := range to {
			var cursor tuple.Cursor
			cursor.Reset(slices.Clone(row.Encoded()), tuple.Origin{Channel: &c.ID, First: 1, Fields: c.Edge.Stream.Fields})
			must.Get(cursor.Next())
			target := e.task.run.tasks[c.Target.Number]
			must.Do(target.run.t, target.code.(bolt.Bolt).Execute(context.Background(), cursor.Tuple(), target))
		}
	}
	return nil
}

func (e *emitter) EmitWatermark(at time.Time) error {
	for _, c := range e.task.plan.Out {
		target := e.task.run.tasks[c.Target.Number]
		target.marks[c.In] = at
		if least := slices.MinFunc(target.marks, time.Time.Compare); least.After(target.now) {
			target.now = least
			must.Do(target.run.t, target.code.(bolt.WatermarkHandler).HandleWatermark(context.Background(), least, target))
		}
	}
	return nil
}

// read has the sources emit, in turns, until each is idle or has ended.
func (r *serialRun) read() {
	for more := true; more; {
		more = false
		for _, k := range r.tasks {
			if source, ok := k.code.(spout.Spout); ok && !k.ended {
				if r.between != nil {
					r.between()
				}
				switch err := source.Next(context.Background(), k); {
				case errors.Is(err, spout.ErrIdle):
				case errors.Is(err, io.EOF):
					k.ended = true
				default:
					must.Do(r.t, err)
					more = true
				}
			}
		}
	}
}

// finish reads the rest of the input, and ends the tasks in their order.
func (r *serialRun) finish() {
	r.read()
	for _, k := range r.tasks {
		if k.plan.Operator.Bolt != nil {
			must.Do(r.t, k.code.(bolt.Finisher).Finish(context.Background(), k))
		}
		must.Do(r.t, k.EmitWatermark(bolt.EndOfTime))
	}
}

// tick ticks the first tasks of each operator that asks for it.
func (r *serialRun) tick(now time.Time, tasks int) {
	for _, k := range r.tasks {
		if k.plan.Operator.Tick > 0 && int(k.plan.Alias.Index) < tasks {
			must.Do(r.t, k.code.(bolt.Ticker).Tick(context.Background(), now, k))
		}
	}
}

// idle tells the first task of the step "step" that all sources are idle.
func (r *serialRun) idle() {
	for _, k := range r.tasks {
		if k.plan.Operator.Name == "step" && k.plan.Alias.Index == 0 && !k.now.IsZero() {
			mark := eventtime.Moment(k.now.UnixNano())
			ctx := eventtime.WithWatermarks(context.Background(), eventtime.Watermarks{Least: mark, Newest: mark})
			must.Do(r.t, k.code.(bolt.IdleHandler).HandleIdle(ctx, k))
		}
	}
}

// export returns the state of all steps.
func (r *serialRun) export(top *stream.Topology) (all []operator.Entry, err error) {
	for _, k := range r.tasks {
		for _, steps := range top.Operators() {
			for _, step := range steps {
				if steps[0] == k.plan.Operator.Name {
					err = errors.Join(err, k.code.Export(step, func(e operator.Entry) { all = append(all, e) }))
				}
			}
		}
	}
	return all, err
}

// load imports it. An import may emit, so the tasks behind come first.
func (r *serialRun) load(all []operator.Entry) (err error) {
	for _, k := range slices.Backward(r.tasks) {
		err = errors.Join(err, k.code.Import(context.Background(), slices.Values(all), savepoint.Choices{}, k))
	}
	return err
}

// A script is a source with one task. It is idle before the value at pause.
type script struct {
	values      []timedEvent
	next, pause *int
}

func (s script) New() stream.Reader[timedEvent] { return s }
func (script) Position(dst []byte) []byte       { return dst }
func (script) Seek([]byte) error                { return nil }

func (s script) Next(_ context.Context, out func(timedEvent)) error {
	switch *s.next {
	case len(s.values):
		return io.EOF
	case *s.pause:
		return spout.ErrIdle
	}
	*s.next++
	out(s.values[*s.next-1])
	return nil
}
