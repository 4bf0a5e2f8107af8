package window

import (
	"encoding/binary"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/combine"
	"github.com/askback/askback/internal/operator/timeline"
)

// Combine makes the step that combines values for windows, and emits them as values of the type form.
// Idle tells that a source before it may be idle.
func Combine(x operator.Host, s Spec, form combine.Partial, idle bool, next func(operator.Ref)) *operator.Part {
	f := newTask(x, s)
	merge := func(into, from operator.Ref) { f.Merge(into, from) }
	c := &sliceCombiner{Table: combine.New(s.States, s.States, 0, merge, form, next), f: f,
		timed: s.Size != timeline.End,
		now:   timeline.Min, next: timeline.Min, oldest: timeline.Min, sampler: x.Sampler()}
	f.adder = c
	p := c.Part(x)
	prepare := p.Prepare
	p.Ports, p.Writer, p.Advance, p.Vacate = []operator.Push{s.Take(f)}, c, c.advance, c.vacate
	p.Prepare = func(ctx bolt.Context) error {
		f.applyRules()
		c.passes = c.timed && !x.Rules().CombinesBehindIdleSources() && idle
		x.Exports(operator.Number("time", func() int64 { return c.now }, func(now int64) {
			if now != timeline.Max && !x.ResetsTime() { // see operator.Greatest
				c.now = max(c.now, now)
			}
		}))
		return prepare(ctx)
	}
	return p
}

// Combined returns the Take of a step that reads what Combine emits.
//
//go:noinline
func Combined(form combine.Partial) func(*Task) operator.Push {
	return func(f *Task) operator.Push {
		return operator.Push{At: func(v operator.Ref) {
			for acc := f.adder.Begin(*operator.As[int64](operator.Field(v, form.At)), v); acc != nil; acc = f.adder.More(v) {
				if f.Merge(acc, operator.Field(v, form.Value)); !f.again {
					return
				}
			}
		}}
	}
}

// A sliceCombiner combines the values of each key and slice in one task. A slice lies between two times at which windows begin or end. What there is
// of a slice is held until event time has come to its end: no window that holds the slice is closed before.
type sliceCombiner struct {
	*combine.Table
	f        *Task
	sampler  *operator.Sampler
	timed    bool  // the windows are not AllTime
	passes   bool  // it holds nothing, since its task may be taken for idle
	now      int64 // the end of the last slice that event time has left
	next     int64 // event time leaves no other slice before that
	oldest   int64 // no slice that it holds begins before that; timeline.End: it holds none
	from, to int64 // the slice of the last value
	key      []byte
	alone    operator.Ref // the state of the last value, if that passes
}

// Begin returns the state that a value is to be added to.
func (c *sliceCombiner) Begin(at int64, v operator.Ref) operator.Ref {
	if c.timed && (at < c.from || at >= c.to) {
		c.from, c.to = c.f.slice(at)
	}
	c.sampler.See(v)
	c.key = c.f.Keyer.Text(v)
	var s *combine.Place
	if c.passes {
		c.vacate()
	} else if !c.timed || c.from >= c.now { // else it may be late: then it is counted as one value
		s = c.Slot(c.key)
	}
	if c.f.again = s == nil; c.f.again {
		c.alone = c.Alone()
		return c.alone
	}
	if s.Used && s.At != c.from {
		c.Release(s)
	}
	if !s.Used {
		s.Begin(c.key)
		s.At, c.oldest = c.from, min(c.oldest, c.from)
	}
	return s.Value()
}

// More emits the last value alone.
func (c *sliceCombiner) More(operator.Ref) operator.Ref {
	c.Put(c.key, c.from, c.alone)
	return nil
}

// vacate emits the values that a combiner which passes was restored with: it held them under earlier rules, or before IdleAfter was declared.
// Before its source is idle it so emits the same as it would before the next value.
func (c *sliceCombiner) vacate() {
	if c.passes && c.oldest != timeline.End {
		c.Flush()
		c.oldest = timeline.End
	}
}

// advance emits what there is of the slices that event time has left.
func (c *sliceCombiner) advance(now int64) {
	c.vacate()
	switch {
	case now == timeline.End:
		if c.Flush(); c.timed {
			c.now = timeline.Max
		}
		return
	case !c.timed || now < c.next:
		return
	}
	var from int64
	from, c.next = c.f.slice(now)
	if c.now = max(c.now, from); c.oldest >= c.now {
		return
	}
	c.oldest = timeline.End
	for _, s := range c.All {
		if s.At < c.now {
			c.Release(s)
		} else {
			c.oldest = min(c.oldest, s.At)
		}
	}
}

// Snapshot implements bolt.Snapshotter.
func (c *sliceCombiner) Snapshot() ([]byte, error) {
	all, err := c.Table.Snapshot()
	return append(binary.BigEndian.AppendUint64(nil, uint64(c.now)), all...), err
}

// Restore implements bolt.Snapshotter.
func (c *sliceCombiner) Restore(data []byte) error {
	if len(data) < 8 {
		return operator.ErrSnapshot
	}
	c.now = int64(binary.BigEndian.Uint64(data))
	return c.Table.Restore(data[8:])
}

// absorber returns what takes the values that were combined for windows which are not combined any more; nil if they cannot be merged.
// Late ones are counted and dropped, as they would have been.
func (f *Task) absorber() *operator.Absorber {
	if f.Merge == nil {
		return nil
	}
	encoded := f.Key.Encoded().Keyer()
	return &operator.Absorber{States: f.States, Take: func(key []byte, at int64, other operator.Ref) {
		keyer, late, spare, v := f.Keyer, f.to.Late, f.spare, operator.RefTo(&key)
		f.Keyer, f.to.Late, f.spare = encoded, func(operator.Ref) {}, nil
		defer func() { f.Keyer, f.to.Late, f.spare = keyer, late, spare }()
		for acc := f.adder.Begin(at, v); acc != nil; acc = f.adder.More(v) {
			if f.Merge(acc, other); !f.again {
				return
			}
		}
	}}
}
