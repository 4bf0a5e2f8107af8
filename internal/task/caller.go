package task

import (
	"context"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A caller executes a bolt of package topology, and tells its maps how each tuple was routed.
type caller struct {
	keyed.Caller
	loop   *loop
	bolt   bolt.Bolt
	frames bolt.FrameExecutor
	lacks  error // see missed
	last   arrival

	// The keys of the delivered frame, as far as among has needed them.
	frame  frameID
	cursor tuple.Cursor
	hashes []uint64
	sorted bool // they are all there
}

// An arrival is the way by which a tuple has come. The next one mostly comes by the same.
type arrival struct {
	input  int
	fields *tuple.Fields
	edge   *topology.Edge
	key    int // the field by which the edge groups; -1 unless that is exactly one
}

type frameID struct {
	input int
	first uint64
}

// newCaller returns that of an operator which is about to be prepared; nil if it needs none.
func newCaller(t *topology.Task, op *resolved, store *state.Store) *caller {
	divides := func(ch *topology.Channel) bool {
		return ch.Edge.Grouping == topology.GroupBy || ch.Edge.Grouping == topology.All
	}
	if op.bolt == nil || op.typed != nil || !slices.ContainsFunc(t.In, divides) {
		return nil
	}
	c := &caller{bolt: op.bolt, frames: op.frames, last: arrival{input: -1}}
	c.Among, c.Missed = c.among, c.missed
	(*keyed.Store)(store).CalledBy(&c.Caller)
	return c
}

// prepareOperator has the operator prepare itself, and puts a caller before a bolt with maps.
func (l *loop) prepareOperator(ctx bolt.Context) error {
	l.maps = (*keyed.Store)(ctx.State())
	l.loans = l.maps.Loans()
	l.maps.OfTask(l.op.typed == nil && !l.cfg.Task.Operator.System)
	c := newCaller(l.cfg.Task, &l.op, ctx.State())
	if err := l.op.prepare(ctx); err != nil || c == nil || !c.Tracks() {
		return err
	}
	if c.loop, l.op.execute = l, c; c.frames != nil {
		l.op.frames = c
	}
	return nil
}

// restored begins the tracking.
func (k *keyedState) restored() { (*keyed.Store)(k.store).Restored() }

func (c *caller) channel() *topology.Channel { return c.loop.cfg.Task.In[c.loop.work.Input] }

// Execute implements bolt.Bolt.
func (c *caller) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	by := &c.last
	if by.fields != t.Fields() || by.input != int(c.loop.work.Input) {
		*by = c.arrivalOf(t)
	}
	switch {
	case by.key >= 0:
		c.ForKey(wire.Grouped(t.Raw(by.key)))
	case by.edge.Grouping == topology.GroupBy:
		c.ForHome(keyed.Home{Hash: hashOf(by.edge, t), Claim: keyed.Known})
	default:
		c.forOthers(by.edge)
	}
	return c.end(c.bolt.Execute(ctx, t, out))
}

// arrivalOf looks up the way of a tuple of the delivered frame.
func (c *caller) arrivalOf(t tuple.Tuple) arrival {
	by := arrival{input: int(c.loop.work.Input), fields: t.Fields(), edge: c.channel().EdgeOf(t), key: -1}
	if by.edge.Grouping == topology.GroupBy && len(by.edge.Fields) == 1 {
		by.key = by.edge.Fields[0]
	}
	return by
}

// ExecuteFrame implements bolt.FrameExecutor.
func (c *caller) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) error {
	if e := c.channel().EdgeOf(tuples.Tuple()); e.Grouping == topology.GroupBy {
		c.ForBatch()
	} else {
		c.forOthers(e)
	}
	return c.end(c.frames.ExecuteFrame(ctx, tuples, out))
}

// end takes the result of a call.
func (c *caller) end(err error) error {
	if c.ForNobody(); c.lacks != nil {
		return c.lacks
	}
	return err
}

// missed implements keyed.Caller.Missed. The call fails, so none of its output and state counts.
func (c *caller) missed(name string, hash uint64) {
	if t := c.loop.cfg.Task; c.lacks == nil && savepoint.Owner(hash, t.Operator.Parallel) != t.Alias.Index {
		c.lacks = bolt.Permanent(fmt.Errorf("state %q is used under another key than that of GroupBy, and another task may have that entry: "+
			"a rescale has divided entries that ExecuteFrame had used by their own keys: give the bolt one task, which gets them all. "+
			`If no two grouping keys share an entry, you can instead use "askback edit" on a savepoint to load all entries with a "group"`, name))
	}
}

func (c *caller) forOthers(e *topology.Edge) {
	if e.Grouping == topology.All {
		c.ForAll()
	} else {
		c.ForAny()
	}
}

// among implements keyed.Caller.Among. New keys mostly come in the order of their tuples.
func (c *caller) among(hash uint64) bool {
	ch, work := c.channel(), &c.loop.work
	if id := (frameID{int(work.Input), uint64(work.Frame.First)}); c.frame != id {
		c.frame, c.hashes, c.sorted = id, c.hashes[:0], false
		c.cursor.Reset(work.Frame.Payload(), ch.Origin(work.Frame.First))
	}
	for !c.sorted {
		if n := len(c.hashes); n > 0 && c.hashes[n-1] == hash {
			return true
		}
		switch item, err := c.cursor.Next(); {
		case err != nil || item == tuple.None:
			slices.Sort(c.hashes)
			c.sorted = true
		case item == tuple.Data:
			t := c.cursor.Tuple()
			if e := ch.EdgeOf(t); e.Grouping == topology.GroupBy {
				c.hashes = append(c.hashes, hashOf(e, t))
			}
		}
	}
	_, found := slices.BinarySearch(c.hashes, hash)
	return found
}

// hashOf returns the hash by which topology.Router has routed a tuple.
func hashOf(e *topology.Edge, t tuple.Tuple) (h uint64) {
	if len(e.Fields) == 1 {
		return tuple.Hash(wire.Grouped(t.Raw(e.Fields[0])))
	}
	for _, i := range e.Fields {
		content := wire.Grouped(t.Raw(i))
		h = short.Fold(h, len(content), tuple.Hash(content))
	}
	return short.Mix(h)
}
