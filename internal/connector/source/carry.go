package source

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/stored/upgrade"
)

// Leave implements savepoint.Carrier: the kind of the connector, and the task's position. What the lister
// has found and the task has not taken is found again.
func (r *reader) Leave() ([]byte, error) {
	kind := stored.AppendText(nil, r.input.Can.Kind) // JSON would read one connector's positions as another's
	at, err := r.appendPosition(nil, r.self.Parallel)
	if r.input.Can.Leaving != nil && err == nil {
		left := table{positions: r.positions}
		if err := left.decode(at, r.self.Parallel); err != nil {
			return nil, err
		}
		for _, p := range left.all {
			r.input.Can.Leaving(p.at.Value) // nothing else has it
		}
		at, err = left.appendPosition(nil, r.self.Parallel)
	}
	return append(kind, at...), err
}

// ErrUnlisted refuses to rescale a source before all its tasks have begun.
var ErrUnlisted = errors.New("only some of its tasks had listed their partitions, so it is not known where the others begin: " +
	"keep the number of its tasks, and change it when all of them read")

// Enter implements savepoint.Carrier. The task takes the partitions whose groups are its own now, the
// ended ones too, so that no listing finds one of them anew.
func (r *reader) Enter(left [][]byte, _ bool) error {
	defer func() { r.final = r.final && len(r.resumable()) == 0 }() // no snapshot may look as if the task had ended
	defer r.markGrouped()
	own := int(r.self.Alias.Index)
	if len(left) == r.self.Parallel {
		if moves, err := r.regroups(left); err != nil {
			return err
		} else if !moves {
			return r.decodeLeft(&r.table, left[own], len(left))
		}
	}
	r.reset()
	r.final = true
	var mine []*partition
	for i := range left {
		was := table{positions: r.positions}
		if err := r.decodeLeft(&was, left[i], len(left)); err != nil {
			return err
		}
		if i > 0 && was.listed != r.listed {
			return bolt.Permanent(ErrUnlisted)
		}
		r.listed, r.final, r.atOnce = was.listed, r.final && was.final, max(r.atOnce, was.atOnce)
		r.notes.inherit(was.notes)
		r.units.Add(was.units.Stored())
		mine = append(mine, was.share(own, r.self.Parallel)...)
	}
	// Each task has numbered its partitions in the order of the listings, a successor behind its predecessor.
	slices.SortStableFunc(mine, func(a, b *partition) int { return cmp.Compare(a.id, b.id) })
	for _, p := range mine {
		switch twin := r.byName[p.name]; {
		case twin != nil && p.ended:
			continue
		case twin != nil && !twin.ended:
			return bolt.Permanent(fmt.Errorf("two tasks have read a partition of the name %s: keep the number of the source's tasks until one of the two has ended", p.name))
		case len(r.byName) >= r.most():
			return bolt.Permanent(fmt.Errorf("a task would have more than %d partitions: give the source more tasks", r.most()))
		}
		p.id, r.clocks.Newest = r.nextID, max(r.clocks.Newest, p.clock.Last)
		r.add(p)
	}
	return nil
}

func (r *reader) markGrouped() {
	r.grouped = r.input.Can.Regroup != nil && !rules.Rules(r.self.Rules).FollowsFilesApart()
}

// most returns how many partitions the task may have. Regroup may give it the share of all tasks.
func (r *reader) most() int {
	if r.input.Can.Regroup != nil {
		return MaxPartitions * r.self.Parallel
	}
	return MaxPartitions
}

// regroups reports whether a partition has to go to another task, although their number stays.
func (r *reader) regroups(left [][]byte) (bool, error) {
	if r.input.Can.Regroup == nil || len(left) == 1 {
		return false, nil
	}
	for i := range left {
		was := table{positions: r.positions}
		if err := r.decodeLeft(&was, left[i], len(left)); err != nil {
			return false, err
		}
		foreign := func(p *partition) bool { return Owner(cmp.Or(p.group, p.name), len(left)) != i }
		if slices.ContainsFunc(was.all, foreign) {
			return true, nil
		}
	}
	return false, nil
}

// decodeLeft reads what one of so many tasks has left.
func (r *reader) decodeLeft(into *table, left []byte, tasks int) error {
	d := position.Reader{B: left}
	kind := string(d.Text())
	err := into.decode(upgrade.Partitions(d.B), tasks)
	if d.Bad || kind != r.input.Can.Kind || err == errPosition {
		return reading.ErrOtherSource
	}
	if r.input.Can.Regroup != nil && err == nil {
		for _, p := range into.all {
			p.group = r.input.Can.Regroup(p.at.Value)
		}
	}
	return err
}

// share takes the partitions of one of so many tasks out of a table, which is of no use afterwards. Tasks
// do not wait for each other, so a partition follows the nearest predecessor that its task has.
func (t *table) share(task, tasks int) (mine []*partition) {
	owns := func(p *partition) bool { return Owner(cmp.Or(p.group, p.name), tasks) == task }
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

// Refill is that of reading.Capabilities.
func (r *reader) Refill(lost func(step string) bool) {
	if r.input.Can.Refill == nil {
		return
	}
	for _, p := range r.all {
		r.input.Can.Refill(p.at.Value, lost) // nothing else has it yet
	}
}

// ForgetTime is that of reading.Capabilities.
func (r *reader) ForgetTime() {
	r.clocks = eventtime.NewClocks()
	for _, p := range r.all {
		if p.clock, p.idle = eventtime.NewClock(p.name), false; !p.ended && p.after == nil {
			r.clocks.Add(&p.clock)
		}
	}
}

// Inspect yields the partitions in the result of Leave, of any connector. It reports whether left is one.
func Inspect(left []byte, yield func(partition string, at json.RawMessage, ended bool)) bool {
	d, t := position.Reader{B: left}, table{positions: reflect.TypeFor[anyPosition]()}
	d.Text()
	at := upgrade.Partitions(d.B)
	tasks, _ := binary.Uvarint(bytes.TrimPrefix(at, positionForm))
	if d.Bad || t.decode(at, int(tasks)) != nil {
		return false
	}
	for _, p := range t.all {
		yield(p.name, p.at.Value.(*anyPosition).RawMessage, p.ended)
	}
	return true
}

type anyPosition struct{ json.RawMessage }

func (anyPosition) At() int64 { return 0 }
