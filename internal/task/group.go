package task

import (
	"cmp"
	"slices"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A group is the tuples that a sink writes at once; see package gather.
type group struct {
	sink gather.Sink // nil: the operator is executed tuple by tuple
	most int
	size int // of the next one: halved by a refusal, doubled by a success

	behind msgid.Seq // the tuple after the one that is flushed; 0 if that has failed
}

// gather takes over the writes of a sink whose tuples must be able to fail one by one.
func (d *sink) gather() {
	if s := d.op.writer.Sink; s != nil && d.tracker == nil && (d.gathers || survivesErrors(d.cfg.Task.Operator)) {
		if most := s.Gather(); most > 0 {
			d.group = group{sink: s, most: most, size: most}
		}
	}
}

// executeGroup has the sink write the cursor's tuple and some that follow it. An error is that of the tuple where the cursor
// stands then, and all before that one are written. An error that is no tuple's fails the task.
func (c *consumer) executeGroup() error {
	g, first := &c.sink.group, c.cursor.Seq()
	if pass := c.sink.preview.Pass; pass != nil && pass(c.cfg.Task.In[c.work.Input].ID, first) {
		return nil
	}
	for {
		n, failed := c.executeSome(first)
		if n == 0 {
			return failed
		}
		if g.behind = first + msgid.Seq(n); failed != nil {
			g.behind = 0
		}
		c.sink.preview.begun = false
		refused, err := g.sink.Flush(c.ctx)
		switch {
		case err == nil:
			if n == g.size {
				g.size = min(2*n, g.most)
			}
			return failed
		case !refused:
			c.failCall("write", err)
			return nil
		}
		c.rewind(first)
		if g.size = max(1, n/2); n == 1 {
			return err
		}
	}
}

// executeSome executes the tuples of one group, and returns how many they are. It ends at a tuple that fails, with its
// error, and before a mark or a tuple that the record gives up. A tuple that is tried again is a group by itself.
func (c *consumer) executeSome(first msgid.Seq) (n int, failed error) {
	most := c.sink.group.size
	if c.retry.tries > 0 {
		most = 1
	}
	givenUp := func(g recovery.GivenUp) bool { return g.Seq == first+msgid.Seq(n) }
	c.batch.Reset(&c.cursor)
	for n < most && !slices.ContainsFunc(c.work.GivenUp, givenUp) && (c.batch.Next() || c.changeStream()) {
		t := c.cursor.Tuple()
		failed = c.op.execute.Execute(c.ctx, t, c.outputs.main)
		if failed = cmp.Or(failed, c.outputs.err, t.Err()); failed != nil {
			break
		}
		n++
		c.batch.Reset(&c.cursor) // so that the error of a panic names one tuple
		c.batch.Next()
	}
	c.batch.Reset(&c.cursor)
	return n, failed
}

// changeStream moves the cursor on where a batch has ended only because a tuple of another stream follows.
func (c *consumer) changeStream() bool {
	rest := c.work.Frame.Payload()[c.skipped+c.cursor.Offset():]
	if _, item, _ := tuple.Skip(rest); item != tuple.Data {
		return false
	}
	item, _ := c.cursor.Next() // the cursor returns its error again at the next call
	c.batch.Reset(&c.cursor)
	return item == tuple.Data && c.batch.Next()
}

// rewind takes the cursor back to a tuple of the frame.
func (c *consumer) rewind(to msgid.Seq) {
	for c.resetCursor(); c.cursor.Seq() != to; {
		_, _ = c.cursor.Next() // it has come this way before
	}
}
