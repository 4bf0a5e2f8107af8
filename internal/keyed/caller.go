package keyed

import "github.com/askback/askback/tuple"

// A Caller tells the maps of user code for which tuple the running call works. So each entry knows
// its Home, and can follow its tuples to another task. The methods For… hold until the next of them.
type Caller struct {
	// Among reports whether a hash is that of one of the tuples of ForBatch.
	Among func(hash uint64) bool
	// Missed is told when a call does not find a key, which may not be its own, in a map that is Guessed.
	// Hash is that by which the entry would have been moved.
	Missed func(name string, hash uint64)

	kind     callKind
	key      []byte
	home     Home // of ForHome and ForImport
	calls    uint64
	restored bool
	maps     []*Homes
}

type callKind uint8

const (
	forNobody callKind = iota
	forKey
	forHash
	forBatch
	forAll
	forAny
	forImport
)

func (c *Caller) turn(kind callKind) { c.kind, c.calls = kind, c.calls+1 }

// ForNobody is for a call without a tuple, such as a tick.
func (c *Caller) ForNobody() { c.turn(forNobody) }

// ForKey is for a tuple that was routed by tuple.Hash of a key.
func (c *Caller) ForKey(key []byte) { c.kind, c.key, c.calls = forKey, key, c.calls+1 }

// ForBatch is for many tuples that came by key.
func (c *Caller) ForBatch() { c.turn(forBatch) }

// ForAll is for a tuple that every task gets.
func (c *Caller) ForAll() { c.turn(forAll) }

// ForAny is for a tuple that came neither by key nor to every task.
func (c *Caller) ForAny() { c.turn(forAny) }

// ForHome is for a call on behalf of an entry, such as a timer, or of a tuple with a hash.
func (c *Caller) ForHome(h Home) {
	c.home = h
	c.turn([...]callKind{Unknown: forNobody, Known: forHash, Shared: forNobody, Copied: forAll}[h.Claim])
}

// ForImport gives the entries that are written the home that they had in another task.
func (c *Caller) ForImport(h Home) {
	c.home = h
	c.turn(forImport)
}

func (c *Caller) hash() uint64 {
	if c.kind == forKey {
		return tuple.Hash(c.key)
	}
	return c.home.Hash
}

// Tracks reports whether the caller has any map.
func (c *Caller) Tracks() bool { return len(c.maps) > 0 }

// Restored begins the tracking, when the maps have been restored. It may be repeated.
func (c *Caller) Restored() {
	if c.restored {
		return
	}
	c.restored = true
	for _, h := range c.maps {
		h.load()
	}
}

// Restoring takes Restored back, for maps that were described before their restore.
func (c *Caller) Restoring() {
	c.restored = false
	for _, h := range c.maps {
		h.m.tracker = nil
	}
}

// CalledBy has a caller track the maps that are opened from now on through this store or view.
// Their keys mean nothing to the runtime.
func (s *Store) CalledBy(c *Caller) { s.caller = c }

// Restored is Caller.Restored for all maps of the store.
func (s *Store) Restored() {
	for _, m := range s.tables {
		if m.homes != nil {
			m.homes.caller.Restored()
		}
	}
}
