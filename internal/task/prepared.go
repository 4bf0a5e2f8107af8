package task

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
)

// A preparation is the time and chance of the operator's Prepare or Open. What that derives from them counts as a
// setting, and is not saved. So each later Prepare of the task gets the same answers. They are in its snapshots and
// savepoints, and until there is a snapshot in the log of determinants.
type preparation struct {
	running bool
	inherit func() ([]byte, error) // reads the values of the state that the task begins with
	err     error                  // of inherit

	values []uint64 // the seed of chance, and then each time; empty if Prepare has asked for neither
	next   int      // of values
	chance *rand.PCG
}

// prepare has the operator prepare itself. Own is the core's part of the newest snapshot; nil if there is none.
func (c *Core) prepare(ctx *taskContext, own []byte) error {
	p := &c.preparation
	p.running = !c.cfg.Task.Operator.LogAhead // such a spout never repeats itself, and its ids must not either
	p.inherit = func() ([]byte, error) { return c.inheritedPreparation(own) }
	err := c.prepareOperator(ctx)
	p.running, p.inherit = false, nil
	if p.err != nil {
		return p.err
	}
	return err
}

// preparedTime is Now during Prepare.
func (l *loop) preparedTime(fresh uint64) uint64 {
	l.beginPreparation()
	return l.nextPrepared(fresh)
}

// preparedRand is Rand during Prepare. All numbers follow from one seed, so a large table of them takes no room.
func (l *loop) preparedRand() uint64 {
	l.beginPreparation()
	return l.preparation.chance.Uint64()
}

// beginPreparation does nothing after its first call.
func (l *loop) beginPreparation() {
	p := &l.preparation
	if p.chance != nil {
		return
	}
	var data []byte
	data, p.err = p.inherit()
	p.values = decodePrepared(data)
	p.chance = rand.NewPCG(l.nextPrepared(l.cfg.Rand()), 0)
}

// nextPrepared returns the next value: one that was inherited, or else that of the machine.
func (l *loop) nextPrepared(fresh uint64) uint64 {
	p := &l.preparation
	if p.next == len(p.values) {
		value := l.request(recovery.Event{Determinant: recovery.DeterminantPrepare, Value: fresh})
		p.values = append(p.values, value)
	}
	p.next++
	return p.values[p.next-1]
}

// inheritedPreparation returns the encoded values of the snapshot, the savepoint or the seed that the task begins with.
func (c *Core) inheritedPreparation(own []byte) ([]byte, error) {
	var plain []byte
	switch {
	case len(own) > 0:
		plain, _, _ = cutFields(upgrade.Core(own)) // the restore reports the error
	case c.cfg.Start != nil:
		return c.savedPreparation()
	case c.cfg.Seed != nil:
		plain = c.cfg.Seed.plain
	}
	data, _ := cutPrepared(plain)
	return data, nil
}

// savedPreparation returns the encoded values that a savepoint has for the task of the same index. A step whose state
// or fields are dropped gets new ones, or it might give out the same ids again.
func (c *Core) savedPreparation() ([]byte, error) {
	from, t := c.cfg.Start, c.cfg.Task
	heads, err := from.Heads(c.ctx)
	if err != nil {
		return nil, unreadable(err)
	}
	for _, s := range c.op.outline(t.Operator) {
		was := heads.Step(from.Choices.Was(s.Name))
		if was == nil || was.Prepared[t.Alias.Index] == nil {
			continue
		}
		if slices.Contains(from.Choices.Drop, was.Name+".Fields") {
			return nil, nil
		}
		return was.Prepared[t.Alias.Index], nil
	}
	return nil, nil
}

// maxSavedPrepared is how many values a savepoint holds of a task. They are in its manifest, which must stay small.
const maxSavedPrepared = 256

// describePreparation notes the values in each of the task's own steps, since another plan may fuse these otherwise.
func (l *loop) describePreparation(steps []savepoint.Step) {
	values := l.preparation.values
	if len(values) == 0 {
		return
	}
	data := encodePrepared(values[:min(len(values), maxSavedPrepared)])
	for i := range steps {
		steps[i].Prepared = map[int][]byte{l.cfg.Task.Alias.Index: data}
	}
}

// text returns the values as the plain fields of a step without a name; nil if there are none.
func (p *preparation) text() []byte {
	if len(p.values) == 0 {
		return nil
	}
	return stored.AppendText(stored.AppendText(nil, ""), encodePrepared(p.values))
}

// cutPrepared returns the encoded values at the front of the text of appendFields, and the fields of the steps.
func cutPrepared(plain []byte) (data, steps []byte) {
	r := stored.Reader{B: plain}
	name, data := r.Text(), r.Text()
	if r.Bad || len(name) > 0 {
		return nil, plain
	}
	return data, r.B
}

// encodePrepared writes each value as its difference from the one before.
func encodePrepared(values []uint64) (data []byte) {
	var last uint64
	for _, v := range values {
		data = binary.AppendVarint(data, int64(v-last))
		last = v
	}
	return data
}

func decodePrepared(data []byte) (values []uint64) {
	var last uint64
	for r := (stored.Reader{B: data}); len(r.B) > 0 && !r.Bad; {
		last += uint64(r.Varint())
		values = append(values, last)
	}
	return values
}
