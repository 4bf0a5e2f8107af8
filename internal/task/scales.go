package task

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The decimals 1.5 and 1.50 are one key in typed steps and in state, but GroupBy hashes their text. To hash them alike
// would leave the state behind that an earlier release has stored for 1.50. Keys that all have one scale are right, and
// so are keys that are all trimmed. So a task fails when it sees a mixture. The sender looks, since two such keys go to
// different tasks; so does the receiver, since they may come from different senders.

// scales are the numbers of digits after the point that the decimals of one part of a key have had.
type scales struct {
	least  int
	padded int // the largest of a fraction that ends in 0
}

// A decimalKey is a field of a key that has held nothing but decimals so far.
type decimalKey struct {
	edge  *topology.Edge
	field int
	seen  *scales
}

// decimalKeys returns the fields of the keys of edges to one bolt that may hold decimals.
func decimalKeys(cfg *Config, edges ...*topology.Edge) (keys []decimalKey) {
	var seen []*scales // by the place in the key
	for _, e := range edges {
		for place, field := range keyFields(cfg, e) {
			if place == len(seen) {
				seen = append(seen, &scales{least: math.MaxInt})
			}
			if e.Step == "" || slices.Contains(e.Decimals, field) {
				keys = append(keys, decimalKey{e, field, seen[place]})
			}
		}
	}
	return keys
}

// checkScales notes the key of a tuple on an edge, whose fields from gives. It returns the keys that may still hold
// decimals. A mixture fails the task: an error policy must not apply, since a replay would not refuse the same tuples.
func (o *outputs) checkScales(keys []decimalKey, e *topology.Edge, from func(field int) []byte) []decimalKey {
	return slices.DeleteFunc(keys, func(k decimalKey) bool {
		if k.edge != e {
			return false
		}
		isDecimal := k.note(from(k.field))
		if k.seen.least < k.seen.padded && o.fault == nil {
			o.fault = fmt.Errorf("field %s is a key of GroupBy, and holds decimals of different scales, "+
				"so 1.5 would go to another task than 1.50: give all of them one scale with Round, "+
				"or call Trim on all", e.Stream.Fields.Names()[k.field])
		}
		return !isDecimal
	})
}

// note notes the value that v begins with, and reports whether it is a decimal or nil. A spout or a bolt writes the
// text of a decimal as binary, which tells it from a string.
func (k decimalKey) note(v []byte) bool {
	text, _ := wire.Content(v)
	if !wire.IsBinary(v[0]) && k.edge.Step == "" || len(text) == 0 {
		return v[0] == wire.Nil
	}
	text = bytes.TrimPrefix(text, []byte("-"))
	if string(text) == "NaN" || string(text) == "Infinity" {
		return true
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if !isDigits(whole) || !isDigits(fraction) {
		return false
	}
	k.seen.least = min(k.seen.least, len(fraction))
	if bytes.HasSuffix(fraction, []byte("0")) {
		k.seen.padded = max(k.seen.padded, len(fraction))
	}
	return true
}

func isDigits(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c < '0' || c > '9' })
}

// checkFrameScales is checkScales for the delivered frame. It ends at the first key of another type.
func (c *consumer) checkFrameScales() {
	ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
	ofSource := func(k decimalKey) bool { return k.edge.From == ch.Edge.From }
	c.sampled.Reset(f.Payload(), ch.Origin(f.First))
	for slices.ContainsFunc(c.decimals, ofSource) {
		item, err := c.sampled.Next()
		if err != nil || item == tuple.None {
			break
		}
		if item == tuple.Data {
			t := c.sampled.Tuple()
			c.decimals = c.outputs.checkScales(c.decimals, ch.EdgeOf(t), t.From)
		}
	}
	if c.outputs.fault != nil {
		c.fail(c.misuse())
	}
}
