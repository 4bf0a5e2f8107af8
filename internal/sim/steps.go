package sim

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// A rootSource makes the readers of a source of roots.
type rootSource struct {
	k    *typed
	step *step
}

func (s rootSource) New() stream.Reader[item] {
	r := &rootReader{source: source{world: s.k.w, edit: s.k.w.deploy.making}}
	s.k.made(s.step, r)
	return r
}

// A rootReader emits its roots in order, one to six in a call, each with a value that follows from it.
type rootReader struct{ source }

func (r *rootReader) Next(_ context.Context, out func(item)) error {
	limit, err := r.available()
	if err != nil {
		return err
	}
	for most := min(limit, r.next+1+hashOf(rootOf(r.alias, r.next))%6); r.next < most; r.next++ {
		if v, kept := firstOf(r.alias, r.next, r.editNext()); kept {
			out(v)
		}
	}
	r.world.emitted(r.alias, r.next)
	return nil
}

// firstOf is the n-th item of a source, unless its program filters that out.
func firstOf(alias msgid.Alias, n uint64, e edit) (v item, kept bool) {
	root := rootOf(alias, n)
	value, kept := e.apply(root, hashOf(root))
	return itemOf(root, value), kept
}

// A stepper runs a logic in one task of a step.
type stepper struct {
	k     *typed
	step  *step
	logic *logic
	fold  fold

	// The running call.
	c   *stream.Context
	in  item
	put func(item)
}

func (p *stepper) part() *stepper { return p }

func (p *stepper) take(c *stream.Context, v item, out func(item)) error {
	w := p.k.w
	w.panics()
	if err := w.outage(); err != nil {
		return err
	}
	if !v.intact() {
		w.violate("I3", "%v gets %q with the pad %x", p.fold.self, v.Root, v.Pad)
	}
	poison := p.step.fails && w.poisons(p.step.name, p.k.running.id, v.Root)
	if poison && v.Value%2 == 0 {
		return p.k.w.poisoned(p.k.running.id, v.Root, p.k.running.plan.Operator)
	}
	p.begin(c, v, out)
	before := p.fold
	var to output = p
	if poison {
		to = w.failing(to)
	}
	p.logic.run(&p.fold, input{root: v.Root, value: v.Value, chance: p.chance(c)}, to)
	if poison { // it fails late: its output is taken back, and its state it takes back itself
		p.fold = before
		return p.k.w.poisoned(p.k.running.id, v.Root, p.k.running.plan.Operator)
	}
	p.fold.save()
	return nil
}

func (p *stepper) chance(c *stream.Context) chance {
	return chance{
		now:  func() uint64 { return uint64(c.Now().UnixNano()) },
		rand: c.Rand,
		luck: func() uint64 { return p.k.running.note(luckMoment, p.k.w.luck.Uint64()) },
		edit: p.k.w.noting(p.k.running.edit, p.k.running.note),
	}
}

// begin begins a call, with the fold as it is stored.
func (p *stepper) begin(c *stream.Context, v item, out func(item)) {
	p.c, p.in, p.put = c, v, out
	p.fold.load()
}

func (p *stepper) tick(c *stream.Context, now time.Time, out func(item)) error {
	p.begin(c, item{}, out)
	p.logic.tick(&p.fold, now.UnixNano(), p.chance(c), p)
	p.fold.save()
	return p.k.w.outage()
}

func (p *stepper) end(c *stream.Context, out func(item)) error {
	p.begin(c, item{}, out)
	p.logic.finish(&p.fold, p.chance(c), p)
	p.fold.save()
	return p.k.w.outage()
}

// made returns the item of a root; the pad of the input's own root is that view.
func (p *stepper) made(root string, value uint64) item {
	if root == p.in.Root {
		return item{root, value, p.in.Pad}
	}
	return itemOf(root, value)
}

// emit, direct and on implement output.
func (p *stepper) emit(root string, value uint64)          { p.put(p.made(root, value)) }
func (p *stepper) direct(root string, value uint64, _ int) { p.emit(root, value) }
func (p *stepper) on(name string) output                   { return sideStepper{p, tags[name]} }

type sideStepper struct {
	*stepper
	tag stream.Tag[item]
}

func (p sideStepper) emit(root string, value uint64) { p.tag.Emit(p.c, p.made(root, value)) }

// A keyedStepper keeps its fold in keyed state.
type keyedStepper struct{ stepper }

func (p *keyedStepper) Open(c *stream.Context) error {
	counts, err := stream.OpenState[string, uint64](c, "counts")
	folded, err2 := stream.OpenState[string, uint64](c, "folded")
	p.fold = fold{self: c.Task().Alias, keys: keyedTable{counts.At, counts.All()}, stored: folded}
	return errors.Join(err, err2)
}

// An ownStepper stores its fold whole.
type ownStepper struct{ stepper }

func (p *ownStepper) Open(c *stream.Context) error {
	p.fold = fold{self: c.Task().Alias, keys: &list{}}
	return nil
}

func (p *ownStepper) Snapshot() ([]byte, error) { return p.fold.append(nil), nil }

func (p *ownStepper) Restore(b []byte) error { return p.fold.read(b) }

// A rootSink makes the writers of a sink.
type rootSink struct {
	k     *typed
	step  *step
	logic *logic
}

func (s rootSink) New() stream.Writer[item] {
	w := &writer{k: s.k, step: s.step, commits: s.logic.commit}
	s.k.made(s.step, w)
	if s.logic.commit {
		return committingWriter{w}
	}
	return w
}

// A writer keeps the written items. If it commits, the world outside sees it in batches.
type writer struct {
	k       *typed
	step    *step
	alias   msgid.Alias
	written history
	commits bool
	staging staging
}

func (w *writer) Prepare(ctx bolt.Context) error {
	w.alias = ctx.Task().Alias
	if w.commits {
		w.staging.open(w.k.w, ctx.Task())
	}
	return nil
}

func (w *writer) Write(_ context.Context, v item) error {
	world := w.k.w
	world.panics()
	if err := world.outage(); err != nil {
		return err
	}
	if w.step.fails && world.poisons(w.step.name, w.k.running.id, v.Root) {
		return world.poisoned(w.k.running.id, v.Root, w.k.running.plan.Operator)
	}
	if !v.intact() {
		world.violate("I3", "%v gets %q with the pad %x", w.alias, v.Root, v.Pad)
	}
	m := writtenMoment(v)
	w.written = append(w.written, m)
	if w.commits {
		if err := w.staging.stage(m); err != nil {
			return err
		}
	}
	world.arrived[v.Root]++
	return nil
}

// writtenMoment is a writer's record of an item.
func writtenMoment(v item) moment {
	return moment{kind: tupleMoment, value: v.Value, data: []byte(v.Root)}
}

func (w *writer) Snapshot() ([]byte, error) { return w.staging.snapshot(w.written.append(nil)) }

func (w *writer) Restore(b []byte) error {
	d := recovery.Decode(b)
	w.written = readHistory(d)
	return cmp.Or(w.staging.restore(d), d.Err())
}

type committingWriter struct{ *writer }

func (w committingWriter) Commit() error { return w.staging.commit() }

// Finish lets the next snapshot close the last batch.
func (w committingWriter) Finish(context.Context, bolt.Emitter) error {
	w.staging.ended = true
	return nil
}
