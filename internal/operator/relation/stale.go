package relation

import (
	"bytes"

	"github.com/askback/askback/internal/operator/bag"
)

// A step in which a table ends keeps the faults that reach it. While it has any, it adds its rounds
// up instead of applying them. The round that takes the last fault back applies the sum.

// The names of bags beside those of rounds, which are longer.
var (
	keptFaults = []byte("faults")
	putOff     = []byte("putoff")
)

const (
	keyFaults = "faults"  // how many are kept
	keyPutOff = "put off" // is there while rounds are; 1 if they include the first of the generation
)

// A uniqueKernel takes one row for each key.
type uniqueKernel interface {
	// has reports whether it has a row of the key.
	has(key []byte) bool
	// repeats reports whether the key is an exception, whose row may be there several times.
	repeats(key []byte) bool
	// clash returns the error for the present key, which the changes would leave with several rows.
	clash(c *changes, first bool) error
}

// stale reports whether the step has faults.
func (d *derived) stale() bool { return !d.held.bags.Empty(keptFaults) }

// takeFaults passes those of a round on, or keeps them.
func (d *derived) takeFaults(round int64) {
	stamp := d.held.stamp(round)
	if d.held.bags.Empty(stamp) {
		return
	}
	for fault, n := range d.held.faults.all(stamp) {
		d.fault(fault, n, round)
	}
}

// fault passes one on. If no step would get it, this one shows it.
func (d *derived) fault(f *Fault, n, round int64) {
	if d.out != nil && d.x.IsRead(0) {
		d.out.emitFault(f, n, round)
		return
	}
	*d.kept.Entry(keyFaults) += d.held.faults.add(keptFaults, f.ID[:], []byte(f.Text), n)
	d.alerted = false
}

func (d *derived) forgetFaults() {
	d.held.bags.Clear(keptFaults)
	d.held.bags.Clear(putOff)
	d.kept.Delete(keyFaults)
	d.kept.Delete(keyPutOff)
	d.alerted = false
}

// alert shows the faults, if they have changed.
func (d *derived) alert() {
	if d.kept == nil {
		return
	}
	n := int(number(d.kept, keyFaults, 0))
	if d.alerted && n == d.shown {
		return
	}
	d.x.BadRows(n, d.held.faults.first(keptFaults))
	d.alerted, d.shown = true, n
}

// applyIfGood has the kernel take the closed round and all that were put off, unless there are faults.
func (d *derived) applyIfGood(first bool) error {
	c := &d.changes
	includesFirst, waiting := d.kept.Get(keyPutOff)
	if !waiting && !d.stale() && !d.clashes(c, first) {
		return d.kernel.apply(c, first)
	}
	first = first || includesFirst == 1
	if first {
		includesFirst = 1
	}
	d.kept.Put(keyPutOff, includesFirst)
	var at bag.Cursor
	for at.First(c.held, c.name); at.Valid(); at.Next() {
		c.held.Add(putOff, at.Item, at.Weight)
	}
	sum := &changes{round: c.round, held: c.held, name: putOff}
	d.noteClashes(c, sum, first)
	if d.stale() {
		return nil
	}
	sum.rewind()
	err := d.kernel.apply(sum, first)
	c.held.Clear(putOff)
	d.kept.Delete(keyPutOff)
	return err
}

// unique returns the kernel if two rows of one key are a fault for it.
func (d *derived) unique() (uniqueKernel, bool) {
	return d.keyed, d.keyed != nil && d.x.Rules().KeepsBadRows()
}

// clashes reports whether the changes would leave any key with several rows.
func (d *derived) clashes(c *changes, first bool) bool {
	k, is := d.unique()
	if !is {
		return false
	}
	defer c.rewind()
	for c.nextKey() {
		if several(k, c, first) {
			return true
		}
	}
	return false
}

// several reports whether the changes would leave their present key with several rows.
func several(k uniqueKernel, c *changes, first bool) bool {
	if k.repeats(c.key) {
		return false
	}
	var more int64
	for c.next() {
		more += c.n
	}
	return more > 1 || more == 1 && !first && k.has(c.key)
}

// noteClashes keeps a fault for each key of a round that the sum leaves with several rows, and for no other.
func (d *derived) noteClashes(round, sum *changes, first bool) {
	k, is := d.unique()
	for round.rewind(); is && round.nextKey(); {
		fault := newFault(errClash, d.name, round.key)
		was := d.held.faults.weight(keptFaults, fault.ID[:])
		if was != 0 {
			d.fault(fault, -was, round.round)
		}
		if sum.seek(round.key) && several(k, sum, first) {
			sum.again()
			d.fault(newFault(k.clash(sum, first), d.name, round.key), 1, round.round)
		}
	}
}

// seek goes to before the first change of a key, and reports whether it has one.
func (c *changes) seek(key []byte) bool {
	c.sought = appendKey(c.sought[:0], key)
	c.at.Seek(c.held, c.name, c.sought)
	c.prefix = nil
	return bytes.HasPrefix(c.at.Item, c.sought) && c.nextKey()
}
