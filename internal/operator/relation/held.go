package relation

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// A held keeps the items of rounds that are not applied yet. In the bag of a round opposite changes
// cancel, and those of a key are together.
//
// A large round is several bags, its runs, which are merged when it is closed. So items go to a bag
// that fits into the cache of a disk, and not all over one that does not. Where the runs were cut
// does not show in the result.
type held struct {
	bags    *bag.Bags // by round and run; that of no key lists the rounds, with their runs as weights
	runSize int

	round, run int64 // of the last item
	size       int   // of the items since a run was begun or a round closed
	name       [12]byte
	item       []byte
	rounds     bag.Cursor
	faults     faults // those of a round are in the bag of its stamp
}

const runSize = 2 << 20

// of returns the key of a run, until the next call.
func (h *held) of(round, run int64) []byte {
	binary.BigEndian.PutUint32(h.name[8:], uint32(run))
	return h.stamp(round)[:12]
}

func (h *held) stamp(round int64) []byte {
	binary.BigEndian.PutUint64(h.name[:], uint64(round))
	return h.name[:8]
}

func (h *held) take(v operator.Ref) {
	it := operator.As[Item](v)
	if it.Round < 0 {
		h.takeFault(it)
		return
	}
	if it.Round != h.round {
		h.round, h.run = it.Round, h.bags.Weight(nil, h.stamp(it.Round))
	}
	if h.run == 0 || h.size > h.runSize {
		h.run, h.size = h.bags.Add(nil, h.stamp(it.Round), 1), 0
	}
	h.item = append(appendKey(h.item[:0], it.Key), it.Data...)
	h.size += len(h.item)
	h.bags.Add(h.of(h.round, h.run), h.item, it.N)
}

func (h *held) takeFault(it *Item) {
	h.list(-it.Round)
	h.faults.add(h.stamp(-it.Round), it.Key, it.Data, it.N)
}

// list makes a round one of those that are held, even if it gets no item.
func (h *held) list(round int64) {
	stamp := h.stamp(round)
	if h.bags.Weight(nil, stamp) == 0 {
		h.bags.Add(nil, stamp, 1)
	}
}

func appendKey(dst, key []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(key))), key...)
}

// first returns the first round up to a stamp; 0 if there is none.
func (h *held) first(until int64) int64 {
	if h.rounds.First(h.bags, nil); h.rounds.Valid() {
		if round := int64(binary.BigEndian.Uint64(h.rounds.Item)); round <= until {
			return round
		}
	}
	return 0
}

// close has a round read from its one bag.
func (h *held) close(round int64, c *changes) {
	runs := h.bags.Weight(nil, h.stamp(round))
	if runs > 1 {
		h.merge(round, runs)
		runs = 0
	}
	c.round, c.held, c.name = round, h.bags, append(c.name[:0], h.of(round, runs)...)
	c.rewind()
}

// merge adds all runs of a round up to its run 0, and frees them.
func (h *held) merge(round, runs int64) {
	var all []*bag.Cursor // the one with the first item is last
	put := func(c *bag.Cursor) {
		if c.Valid() {
			at, _ := slices.BinarySearchFunc(all, c, func(a, b *bag.Cursor) int { return bytes.Compare(b.Item, a.Item) })
			all = slices.Insert(all, at, c)
		}
	}
	for run := range runs {
		c := new(bag.Cursor)
		c.First(h.bags, h.of(round, run+1))
		put(c)
	}
	for len(all) > 0 {
		item, weight := all[len(all)-1].Item, int64(0)
		for len(all) > 0 && bytes.Equal(all[len(all)-1].Item, item) {
			c := all[len(all)-1]
			all, weight = all[:len(all)-1], weight+c.Weight
			c.Next()
			put(c)
		}
		if weight != 0 {
			h.bags.Add(h.of(round, 0), item, weight)
		}
	}
	for run := range runs {
		h.bags.Clear(h.of(round, run+1))
	}
}

// drop forgets a round.
func (h *held) drop(round int64) {
	runs := h.bags.Weight(nil, h.stamp(round))
	for run := range runs + 1 {
		h.bags.Clear(h.of(round, run))
	}
	h.bags.Clear(h.stamp(round))
	h.bags.Add(nil, h.stamp(round), -runs)
	h.round, h.size = 0, 0
}

// changes are the net changes of a round, in the order of their keys and data. They are read key by key.
type changes struct {
	round int64
	key   []byte
	data  []byte
	n     int64

	held     *bag.Bags
	name     []byte     // of the bag
	at, from bag.Cursor // from is at the first change of the key
	prefix   []byte     // of the key's items; nil before the first key
	probe    bag.Cursor
	sought   []byte
}

// rewind goes to before the first key.
func (c *changes) rewind() {
	c.at.First(c.held, c.name)
	c.prefix = nil
}

// nextKey goes to before the first change of the next key, and reports whether there is one.
func (c *changes) nextKey() bool {
	for c.prefix != nil && c.next() { // those that the kernel has not read
	}
	if !c.at.Valid() {
		return false
	}
	size, width := binary.Uvarint(c.at.Item)
	c.prefix = c.at.Item[:width+int(size)]
	c.key = c.prefix[width:]
	c.from.Set(&c.at)
	return true
}

// next goes to the next change of the key, and reports whether there is one.
func (c *changes) next() bool {
	data, ok := bytes.CutPrefix(c.at.Item, c.prefix)
	if ok {
		c.data, c.n = data, c.at.Weight
		c.at.Next()
	}
	return ok
}

// again goes to before the first change of the key.
func (c *changes) again() { c.at.Set(&c.from) }

// has reports whether a key has a change.
func (c *changes) has(key []byte) bool {
	c.sought = appendKey(c.sought[:0], key)
	c.probe.Seek(c.held, c.name, c.sought)
	return bytes.HasPrefix(c.probe.Item, c.sought)
}
