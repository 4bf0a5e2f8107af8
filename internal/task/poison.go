package task

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Panics remembers the tuples at which the incarnations of a task have panicked, for the one who restarts them. A panic is
// tried once more, since it may have had a cause that has passed. The zero value is ready.
//
// Only a strategy with KeepsIDs names a tuple by its id. Under the others an id may come again with
// another tuple, and equal bytes may be another tuple too, so both must agree. Where a tuple is
// repeated with another id or with other bytes, more panics make up for the weaker evidence.
type Panics struct {
	at       suspect   // of the newest TupleError
	suspects []suspect // panics that have made no poison, oldest first
	poison   []poison
	equal    map[string]int // panics at tuples with this source and text; see Again

	// See ErrUndo.
	tries map[msgid.ID]int
	pause time.Duration
}

// A suspect is a tuple as one incarnation saw it.
type suspect struct {
	id      msgid.ID
	sum     uint64 // see consumer.sum
	from    uint64 // see consumer.inheritPoison
	givenUp bool   // it was to be given up, so that does not help
}

// A poison is a tuple that the operator's policy gives up. The core does not execute it.
type poison struct {
	suspect
	by     evidence
	reason string // see recovery.Reason
}

// An evidence is what a tuple is recognized by.
type evidence uint8

const (
	byBoth  evidence = iota // two panics with the same id and bytes
	byBytes                 // bytesPanics with the same bytes: a merge upstream changes the id
	byID                    // idPanics in a row with the same id: a step upstream changes the bytes
)

const (
	bytesPanics = 3
	idPanics    = 10 // many, since a mistake gives up bytes at which nothing has panicked

	// maxShift is how far beyond its last id a poison byBytes is looked for. It may have gone to
	// another task, and the search hashes every tuple.
	maxShift = 1 << 16

	// maxPoison bounds the tuples that are remembered. The task panics again at one that was
	// forgotten before its end was durable.
	maxPoison = 1024
)

// Ended takes the error that has ended an incarnation. It reports whether a restart would fail in the same way: the operator
// has panicked at the same tuple before, and declares no policy for that.
func (p *Panics) Ended(op *topology.Operator, err error) (final bool) {
	var at *bolt.TupleError
	var panicked *bolt.PanicError
	if !errors.As(err, &at) || !errors.As(err, &panicked) || at.ID == (msgid.ID{}) {
		return false
	}
	now := p.at
	by, ok := p.recognize(now)
	if !ok {
		if now.from == 0 || len(p.suspects) == maxPoison {
			// So many strangers without progress are a tuple that changes both its id and its bytes.
			final = now.from != 0 && p.suspects[0].from == now.from
			p.suspects = p.suspects[:0]
		}
		p.suspects = append(p.suspects, now)
		return final
	}
	x := poison{now, by, recovery.Reason(fmt.Sprintf("panic: %v", panicked.Value))}
	p.suspects = slices.DeleteFunc(p.suspects, x.is)
	known := func(y poison) bool { return y.by == byBoth && y.is(now) }
	if !op.Panics || now.givenUp || slices.ContainsFunc(p.poison, known) {
		return true
	}
	p.remember(x)
	return false
}

func (p *Panics) remember(x poison) {
	if len(p.poison) == maxPoison {
		p.poison = slices.Delete(p.poison, 0, 1)
	}
	p.poison = append(p.poison, x)
}

// recognize reports whether earlier panics were at the same tuple, and by what evidence.
func (p *Panics) recognize(now suspect) (by evidence, ok bool) {
	bytes, row := 1, 1
	for _, s := range p.suspects {
		if (poison{suspect: now, by: byBoth}).is(s) {
			return byBoth, true
		}
		if (poison{suspect: now, by: byBytes}).is(s) {
			bytes++
		}
		if row++; !(poison{suspect: now, by: byID}).is(s) {
			row = 1
		}
	}
	if bytes >= bytesPanics {
		return byBytes, true
	}
	return byID, row >= idPanics
}

// is reports whether a tuple is the poison. Half of the evidence holds only until the task is
// restored from further on: the tuple may be behind it then.
func (x poison) is(s suspect) bool {
	switch {
	case x.by == byBoth:
		return x.id == s.id && x.sum == s.sum
	case x.from == 0 || x.from != s.from:
		return false
	case x.by == byBytes:
		return x.sum == s.sum
	}
	return x.id == s.id
}

// Again returns how often the operator has panicked at a tuple like this one, with it, for strategies under which a tuple comes again with
// another message id, between others. It is 0 for an error that is no panic at a tuple. Long tuples are compared by their beginnings.
func (p *Panics) Again(err error) int {
	var at *bolt.TupleError
	var panicked *bolt.PanicError
	if !errors.As(err, &at) || !errors.As(err, &panicked) || at.ID == (msgid.ID{}) {
		return 0
	}
	if p.equal == nil || len(p.equal) >= maxPoison { // one that has come often comes as often again
		p.equal = map[string]int{}
	}
	key := at.ID.Channel.Source.String() + at.Tuple
	p.equal[key]++
	return p.equal[key]
}

// inheritPoison takes the tuples that a restored task gives up, and sets c.from. That names where in
// its input the task begins, and is 0 unless a tuple may come again with another id or other bytes.
func (c *consumer) inheritPoison() {
	if c.cfg.Plan.Strategy.KeepsIDs() {
		c.cfg.Panics.poison = slices.DeleteFunc(c.cfg.Panics.poison, c.isBehind)
	}
	if s := c.cfg.Plan.Strategy; s.Snapshots && !s.KeepsIDs() {
		c.from = 1
		for _, at := range c.machine.Status().Inputs {
			c.from += uint64(at.Seq)
		}
	}
	stale := func(x poison) bool { return x.by != byBoth && x.from != c.from }
	c.poison = slices.DeleteFunc(slices.Clone(c.cfg.Panics.poison), stale)
}

// isBehind reports whether the task was restored from a snapshot that covers a poison.
func (c *consumer) isBehind(x poison) bool {
	i := slices.IndexFunc(c.cfg.Task.In, func(ch *topology.Channel) bool { return ch.ID == x.id.Channel })
	return i >= 0 && x.id.Seq <= c.machine.Status().Inputs[i].Seq
}

// suspect describes a tuple of the delivered frame.
func (c *consumer) suspect(t tuple.Tuple) suspect {
	id := t.ID()
	return suspect{id, c.sum(t), c.from, c.givenUp(id.Seq)}
}

// sum hashes the bytes and the stream of a tuple. It is 0 where the id is enough.
func (c *consumer) sum(t tuple.Tuple) uint64 {
	if c.cfg.Plan.Strategy.KeepsIDs() {
		return 0
	}
	ch := t.ID().Channel
	return tuple.Hash(t.Encoded()) + 3*tuple.Hash([]byte(ch.Source.Operator)) + 5*tuple.Hash([]byte(ch.Stream))
}

// markPoison adds the frame's poison to the tuples that the record gives up.
func (c *consumer) markPoison() {
	ch, f := c.cfg.Task.In[c.work.Input].ID, &c.work.Frame
	var near []poison
	for _, x := range c.poison {
		if x.by == byBytes && f.First <= x.id.Seq+maxShift ||
			x.id.Channel == ch && f.First <= x.id.Seq && x.id.Seq <= f.Last() {
			near = append(near, x)
		}
	}
	if near == nil {
		return
	}
	defer c.resetCursor()
	slices.SortStableFunc(near, func(x, y poison) int { return int(x.by) - int(y.by) })
	for item, err := c.cursor.Next(); err == nil && item != tuple.None; item, err = c.cursor.Next() {
		s := c.suspect(c.cursor.Tuple())
		i := slices.IndexFunc(near, func(x poison) bool { return x.is(s) })
		if i < 0 || s.givenUp {
			continue
		}
		c.work.GivenUp = append(c.work.GivenUp, recovery.GivenUp{Seq: s.id.Seq, Reason: near[i].reason})
		if near[i].by == byBytes { // it stands for one tuple: an equal one has its own tries
			k := slices.Index(c.poison, near[i])
			c.poison, near = slices.Delete(c.poison, k, k+1), slices.Delete(near, i, i+1)
		}
	}
}
