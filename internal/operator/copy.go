package operator

import (
	"encoding/binary"
	"math"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored"
)

// A Copy exports the state of all steps while the task works, as a virtual machine is moved: a first round writes all
// entries, and each further one what has changed meanwhile (docs/design/savepoints.md). Its methods are
// called between calls of the task, and change no result.
//
// Work is counted in bytes, with entryCost for each entry.
type Copy struct {
	x      *Instance
	piece  int
	yield  func(*Entry)
	tables []*copying
	known  map[[2]string]bool // those, by step and name

	rounds  int  // how many have begun
	running bool // the last of them is not over
	left    int  // of the running piece
	revised int  // the work of all rounds but the first
	size    int  // that of the whole state, when it was largest
}

const (
	entryCost   = 32
	eagerRounds = 8 // follow each other without a rest, unless little is left before

	// Rounds go on at full pace until they have written freeCopies times the state. From then on one begins only when
	// a slowdown-th of the excess is pending. No more than twice the state is ever pending, as gone and as new. So
	// rounds come to an end, however long the task waits.
	freeCopies = 8
	slowdown   = 16
)

// A copying is a table with rows during a Copy.
type copying struct {
	*outlet
	watch         *keyed.Watch
	gone          []byte // the entries that were deleted since they were written: each key after its length, its identity and its home
	starts        []int  // where each of them begins
	taken, graves int    // how many bytes of that are written, and how many entries are not
	entries, work int    // written so far

	release func() // of its Bulk; nil if it has none
	place   uint64 // in that
	inBulk  bool   // there is more
}

// Copy begins one. Piece is the work of one call of Ahead, and also as much as is left to Rest without a round. An entry
// is valid during the call of yield.
func (x *Instance) Copy(piece int, yield func(*Entry)) (*Copy, error) {
	c := &Copy{x: x, piece: piece, yield: yield, known: make(map[[2]string]bool)}
	if err := c.enrol(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// enrol watches the tables that are new: a Process may open its state at any time.
func (c *Copy) enrol() error {
	for _, s := range c.x.steps {
		if _, err := c.x.readable(s.Name); err != nil {
			return err
		}
		for _, t := range c.x.tables(s) {
			name := [2]string{s.Name, t.Name}
			if t.Rows == nil || c.known[name] {
				continue
			}
			c.known[name] = true
			k := new(copying)
			k.outlet = c.x.outlet(s, t, func(e *Entry) {
				work := entryCost + len(e.Key) + len(e.Value)
				if c.left -= work; c.rounds > 1 {
					c.revised += work
				}
				if !e.Gone {
					k.entries, k.work = k.entries+1, k.work+work
				}
				c.yield(e)
			})
			if k.watch, k.inBulk = t.Rows.Watch(k.bury), t.Bulk != nil; k.inBulk {
				k.release = t.Bulk.Hold()
			}
			k.watch.Back = k.unbury
			c.tables = append(c.tables, k)
		}
	}
	return nil
}

// Ahead writes a piece, and reports whether the next one should follow at once. After some rounds it reports false at
// the end of each, however much has changed.
func (c *Copy) Ahead() (more bool, err error) {
	if !c.running {
		if c.rounds > 0 && !c.due() {
			return false, nil
		}
		if err := c.begin(); err != nil {
			return false, err
		}
	}
	if err := c.write(c.piece); err != nil {
		return false, err
	}
	return c.running || c.rounds < eagerRounds && c.due(), nil
}

// due reports whether so much has changed that another round is worth its room in the store.
func (c *Copy) due() bool {
	pending, size := 0, 0
	for _, k := range c.tables {
		each := max(entryCost, k.work/max(1, k.entries))
		pending += k.watch.Pending()*each + k.graves*entryCost
		size += k.Rows.Len() * each
	}
	c.size = max(c.size, size)
	return pending > c.piece+max(0, c.revised-freeCopies*c.size)/slowdown
}

func (c *Copy) begin() error {
	err := c.enrol()
	for _, k := range c.tables {
		k.watch.Begin()
	}
	c.rounds, c.running = c.rounds+1, true
	return err
}

// write goes on with the round.
func (c *Copy) write(work int) error {
	c.left = work
	for _, k := range c.tables {
		for k.inBulk && c.left > 0 && k.err == nil { // before any other entry of the table
			n, left := min(1+c.left/entryCost, bulkPiece), c.left
			k.place, k.inBulk = k.listBulk(k.place, n)
			c.left = min(c.left, left-n*entryCost) // those that have ended are work too
		}
		over := !k.inBulk && c.tell(k) && k.watch.Round(func(r Row, again bool) bool {
			k.entry.Revises, k.entry.Gone = again, false
			k.row(r)
			return c.left > 0 && k.err == nil
		})
		if !over || k.err != nil {
			return k.failure()
		}
	}
	c.running = false
	return nil
}

// bury takes note of a row that is deleted. Writing its entry at once might have the step's call wait for the store.
func (k *copying) bury(r Row) {
	key, _ := k.Split(r, k.notes)
	k.starts = append(k.starts, len(k.gone))
	k.gone = append(binary.AppendUvarint(k.gone, uint64(len(key))), key...)
	for _, n := range k.notes[:k.Identity] {
		k.gone = binary.AppendVarint(k.gone, n)
	}
	if home := k.homeOf(r); k.Homes != nil {
		k.gone = binary.LittleEndian.AppendUint64(append(k.gone, byte(home.Claim)), home.Hash)
	}
	k.graves++
}

// unbury takes the last bury back.
func (k *copying) unbury() {
	last := len(k.starts) - 1
	k.gone, k.starts = k.gone[:k.starts[last]], k.starts[:last]
	k.graves--
}

// tell writes the entries that are gone, and reports whether that was all. They come before any other one, which may
// have the same identity.
func (c *Copy) tell(k *copying) bool {
	for ; k.graves > 0; k.graves-- {
		if c.left <= 0 {
			return false
		}
		r := stored.Reader{B: k.gone[k.taken:]}
		key := r.Bytes(r.Uvarint())
		clear(k.notes)
		for i := range k.Identity {
			k.notes[i] = r.Varint()
		}
		if k.Homes != nil {
			k.home = keyed.Home{Claim: keyed.Claim(r.Byte()), Hash: r.LittleEndian(8)}
		}
		k.taken, k.entry.Revises, k.entry.Gone = len(k.gone)-len(r.B), true, true
		k.put(key, nil, k.notes...)
	}
	k.gone, k.starts, k.taken = k.gone[:0], k.starts[:0], 0
	return true
}

// Rest writes what has changed since it was written, and the tables without rows. The task stands still.
func (c *Copy) Rest() error {
	if err := c.begin(); err != nil {
		return err
	}
	if err := c.write(math.MaxInt); err != nil {
		return err
	}
	for _, s := range c.x.steps {
		for _, t := range c.x.tables(s) {
			if t.Rows != nil {
				continue
			}
			if err := c.x.outlet(s, t, c.yield).all(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close ends the copy, whether it is complete or not.
func (c *Copy) Close() {
	for _, k := range c.tables {
		if k.watch.Close(); k.release != nil {
			k.release()
		}
	}
	c.tables = nil
}
