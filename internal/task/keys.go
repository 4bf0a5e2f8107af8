package task

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// keyEvery is how often a task looks at the key of a tuple, in milliseconds. It walks over up to a frame to reach the tuple.
const keyEvery = 10

// sampleKey adds the key of one tuple of the frame that is delivered to the sample.
func (c *consumer) sampleKey() {
	c.keyAt = c.now + keyEvery
	ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
	if c.cfg.Keys == nil || !slices.ContainsFunc(ch.Edge.To.Inputs, byKey) {
		return
	}
	// Tuples of one call of the source often lie together, and the first word of a line is no word like any other.
	at := f.First + msgid.Seq(systemRand()%uint64(f.Last()-f.First+1))
	c.sampled.Reset(f.Payload(), ch.Origin(f.First))
	for c.sampled.Seq() < at {
		if item, err := c.sampled.Next(); err != nil || item == tuple.None || c.sampled.Seq() == at && item != tuple.Data {
			return
		}
	}
	t := c.sampled.Tuple()
	e := ch.EdgeOf(t)
	if !byKey(e) {
		return
	}
	if key, ok := c.keyOf(e, t); ok {
		c.cfg.Keys.Add(key)
	}
}

func byKey(e *topology.Edge) bool {
	return e.Grouping == topology.GroupBy || e.Grouping == topology.PartialKey || e.Grouping == topology.Keyed
}

// keyOf returns the text of a tuple's key.
func (c *consumer) keyOf(e *topology.Edge, t tuple.Tuple) (key string, ok bool) {
	if e.Grouping == topology.Keyed {
		if c.op.typed == nil { // only typed steps know a key that is in no field
			return "", false
		}
		defer func() {
			if recover() != nil { // the user's function, which fails in its own place, too
				key, ok = "", false
			}
		}()
		return c.op.typed.KeyOf(t)
	}
	parts := make([]string, len(e.Fields))
	for i, field := range e.Fields {
		if text, is := t.Any(field).([]byte); is {
			parts[i] = fmt.Sprintf("%#x", text)
		} else {
			parts[i] = fmt.Sprint(t.Any(field))
		}
	}
	return strings.Join(parts, ", "), t.Err() == nil
}
