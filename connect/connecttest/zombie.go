package connecttest

import (
	"context"
	"runtime/pprof"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// zombie has two incarnations of a task write at once, as after a pause of a worker that was given
// up for dead. The suite calls the writers itself, since in a run the log would fence the old one at
// some moment, mostly before it does harm. A zombie's snapshots are never durable, so it commits none.
func (s Sink[T]) zombie(c *trial) {
	c.need(!s.AtLeastOnce || s.NoPosition, "the sink is AtLeastOnce")
	c.sub("paused", func(c *trial) { s.haunt(c, false) })
	c.sub("late", func(c *trial) { s.haunt(c, true) })
}

// haunt runs one story. A late zombie starts after its successor.
func (s Sink[T]) haunt(c *trial, late bool) {
	const end = 400
	c.connect()
	ctx, cancel := context.WithTimeout(pprof.WithLabels(context.Background(), c.labels), c.wait)
	defer cancel()
	pprof.SetGoroutineLabels(ctx)
	defer pprof.SetGoroutineLabels(context.Background())

	old := &writer[T]{of: s, c: c, ctx: ctx, run: stored.NewWriter(time.Now()), incarnation: 1}
	defer old.close()
	old.must(100, false)
	heir := *old
	heir.w, heir.incarnation = nil, old.incarnation+2
	defer heir.close()
	alive := old.write(150) == nil
	if late {
		old.close()
		old.incarnation++
	}
	haunt := func(to int) { alive = alive && old.write(to) == nil && old.snapshot(false) == nil }

	_ = heir.write(120) // must restarts it after an error
	haunt(200)
	heir.must(250, false)
	haunt(300)
	old.close()
	heir.must(end, true)
	heir.close()
	if wrong := c.records.compare(c.Read(), end, false, s.AtLeastOnce); wrong != "" {
		c.failf("a writer has gone on after it was replaced, and now %s", wrong)
	}
}

// A writer stands for the task of a sink: it makes the calls that one would make.
type writer[T any] struct {
	of          Sink[T]
	c           *trial
	ctx         context.Context
	run         uint64
	incarnation msgid.Incarnation

	w       stream.Writer[T] // nil: not started
	failed  error
	next    int    // record
	durable []byte // snapshot
	covered int    // records
}

var zombieChannel = msgid.Channel{Source: msgid.Alias{Operator: "records"}, Target: msgid.Alias{Operator: "sink"}}

// taskless is the context of a writer that the suite calls itself. Its tuples have no checksums, and a sink does not
// take it for the context of a wrapper.
type taskless struct{ bolt.Context }

// Adopt implements gather.Adopter.
func (taskless) Adopt(step string, h gather.Heir) gather.Move {
	m := gather.Adopt(nil, step, h)
	m.Here = func() gather.Check { return gather.Check{} }
	return m
}

// start restores a new writer from the durable snapshot. It shares nothing in memory with the others.
func (w *writer[T]) start() error {
	w.w, w.next, w.failed = w.of.Open(w.c.t, w.c.Address).New(), w.covered, nil
	ctx := bolttest.NewContext(zombieChannel.Target.Operator, 0, 1)
	ctx.Time, ctx.Who.Topology, ctx.Who.Incarnation, ctx.Who.Run = time.Now(), w.c.name, w.incarnation, w.run
	ctx.Who.Strategy = bolt.Strategy{Name: strategy.Backtrack.String(), ExactlyOnce: true, Snapshots: true}
	if w.durable != nil {
		ctx.Who.Run = 0
	}
	if p, ok := w.w.(bolt.Preparer); ok {
		if err := p.Prepare(taskless{ctx}); err != nil {
			return err
		}
	}
	if w.durable == nil {
		return nil
	}
	if err := w.w.(bolt.Snapshotter).Restore(w.durable); err != nil {
		return err
	}
	return w.commit()
}

// write writes the records before number to.
func (w *writer[T]) write(to int) error {
	if w.w == nil {
		w.failed = w.start()
	}
	for ; w.failed == nil && w.next < to; w.next++ {
		if ids, ok := w.w.(stream.Identifier); ok {
			ids.Identify(msgid.ID{Channel: zombieChannel, Seq: msgid.Seq(w.next + 1)})
		}
		w.failed = w.w.Write(w.ctx, w.of.Value(w.c.records.texts[w.next]))
	}
	return w.failed
}

func (w *writer[T]) snapshot(durable bool) (err error) {
	var data []byte
	if s, ok := w.w.(bolt.Snapshotter); ok {
		if data, err = s.Snapshot(); err != nil {
			return err
		}
		data = append([]byte{}, data...)
	}
	if !durable {
		return nil
	}
	w.durable, w.covered = data, w.next
	return w.commit()
}

func (w *writer[T]) commit() error {
	if c, ok := w.w.(bolt.Committer); ok {
		return c.Commit()
	}
	return nil
}

// must writes up to a record and takes a durable snapshot. After an error it restarts, as a task does.
func (w *writer[T]) must(to int, finish bool) {
	for try := 1; ; try++ {
		err := w.write(to)
		if f, ok := w.w.(bolt.Finisher); ok && finish && err == nil {
			err = f.Finish(w.ctx, nil)
		}
		if err == nil {
			err = w.snapshot(true)
		}
		if err == nil {
			return
		}
		if bolt.IsPermanent(err) || try == 10 {
			w.c.failf("the newest writer of a task has failed, at try %d: %v\nA writer that was replaced may make it restart, but must not stop it for good.", try, err)
		}
		w.close()
		w.incarnation++
	}
}

func (w *writer[T]) close() {
	_ = guard.Close(w.w) // a task that is killed ignores it too
	w.w = nil
}
