package connect

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/position"
	"github.com/askback/askback/internal/connector/reading"
	"github.com/askback/askback/internal/eventtime"
)

// kind tells the positions of Askback's connectors apart, which JSON would read into each other's types.
func (r *reader[T, P]) kind() string {
	if k, ok := r.input.(reading.Kinded); ok {
		return k.SourceKind()
	}
	return ""
}

// Leave implements savepoint.Carrier: the kind of the connector, and the task's position. What the lister
// has found and the task has not taken is found again.
func (r *reader[T, P]) Leave() ([]byte, error) {
	at, err := r.appendPosition(nil, r.self.Parallel)
	if l, ok := r.input.(reading.Leaver[P]); ok && err == nil {
		var left table[T, P]
		if err := left.decode(at, r.self.Parallel); err != nil {
			return nil, err
		}
		for _, p := range left.all {
			p.at = l.Leaving(p.at)
		}
		at, err = left.appendPosition(nil, r.self.Parallel)
	}
	return append(position.AppendText(nil, r.kind()), at...), err
}

var errUnlisted = errors.New("only some of its tasks had listed their partitions, so it is not known where the others begin: " +
	"keep the number of its tasks, and change it when all of them read")

// Enter implements savepoint.Carrier. The task takes the partitions whose groups are its own now, the
// ended ones too, so that no listing finds one of them anew.
func (r *reader[T, P]) Enter(left [][]byte, _ bool) error {
	defer func() { r.final = r.final && len(r.resumable()) == 0 }() // no snapshot may look as if the task had ended
	own := int(r.self.Alias.Index)
	if len(left) == r.self.Parallel {
		return r.decodeLeft(&r.table, left[own], len(left))
	}
	r.reset()
	r.final = true
	var mine []*partition[T, P]
	for i := range left {
		var was table[T, P]
		if err := r.decodeLeft(&was, left[i], len(left)); err != nil {
			return err
		}
		if i > 0 && was.listed != r.listed {
			return bolt.Permanent(errUnlisted)
		}
		r.listed, r.final, r.atOnce = was.listed, r.final && was.final, max(r.atOnce, was.atOnce)
		mine = append(mine, was.share(own, r.self.Parallel)...)
	}
	// Each task has numbered its partitions in the order of the listings, a successor behind its predecessor.
	slices.SortStableFunc(mine, func(a, b *partition[T, P]) int { return cmp.Compare(a.id, b.id) })
	for _, p := range mine {
		switch twin := r.byName[p.name]; {
		case twin != nil && p.ended:
			continue
		case twin != nil && !twin.ended:
			return bolt.Permanent(fmt.Errorf("two tasks have read a partition of the name %s: keep the number of the source's tasks until one of the two has ended", p.name))
		case len(r.byName) >= maxPartitions:
			return bolt.Permanent(fmt.Errorf("a task would have more than %d partitions: give the source more tasks", maxPartitions))
		}
		p.id, r.clocks.Newest = r.nextID, max(r.clocks.Newest, p.clock.Last)
		r.add(p)
	}
	return nil
}

// decodeLeft reads what one of so many tasks has left.
func (r *reader[T, P]) decodeLeft(into *table[T, P], left []byte, tasks int) error {
	d := position.Reader{B: left}
	kind := string(d.Text())
	err := into.decode(d.B, tasks)
	if d.Bad || kind != r.kind() || err == errPosition {
		return reading.ErrOtherSource
	}
	return err
}

// share takes the partitions of one of so many tasks out of a table, which is of no use afterwards. Tasks
// do not wait for each other, so a partition follows the nearest predecessor that its task has.
func (t *table[T, P]) share(task, tasks int) (mine []*partition[T, P]) {
	owns := func(p *partition[T, P]) bool { return owner(cmp.Or(p.group, p.name), tasks) == task }
	for _, p := range t.all {
		if p.after != nil && !owns(p.after) {
			p.after = p.after.after // that one is earlier, and so is mended already
		}
		if owns(p) {
			t.clocks.Remove(&p.clock)
			p.successors, mine = nil, append(mine, p)
		}
	}
	return mine
}

// ForgetTime implements reading.Timed.
func (r *reader[T, P]) ForgetTime() {
	r.clocks = eventtime.NewClocks()
	for _, p := range r.all {
		if p.clock, p.idle = eventtime.NewClock(p.name), false; !p.ended && p.after == nil {
			r.clocks.Add(&p.clock)
		}
	}
}
