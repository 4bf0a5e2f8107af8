// Package rows is how the runtime reads a map of package state while its task works: by entry numbers, without
// the map's types, and with a watch on what changes. It keeps that out of the public API.
package rows

import "unsafe"

// A Row is an entry of a map. It is for reading, until the next call on the map.
type Row struct {
	Number uint64 // in the order of insertion
	Text   string // its key, if that is a text
	ID     uint64 // its key, if that is an integer
	Value  unsafe.Pointer
}

// Key returns the bytes of Text, which must not be changed.
func (r *Row) Key() []byte { return unsafe.Slice(unsafe.StringData(r.Text), len(r.Text)) }

// Of returns the Map of a *state.Map. Package state sets it.
var Of func(stateMap any) Map

// A Map is a map of package state. Its methods are called on the store's goroutine, and change no entry and no snapshot.
type Map interface {
	Len() int
	// ByText, ByID and From return the entry of a key, or the first whose number is n or more. Its Value is nil if there is none.
	ByText(key []byte) Row
	ByID(id uint64) Row
	From(n uint64) Row

	// Serial is a hint, given as the map is opened: the key of each new entry will be its number plus one.
	Serial()

	// OnDisk reports whether the map's entries are on disk, with a cache in memory. It never changes.
	OnDisk() bool
	// Fetch and FetchIDs bring the entries of many keys to that cache, faster than one by one. Keys may
	// repeat, or have no entry. Both are hints. In memory Fetch brings them to the processor's cache.
	Fetch(keys [][]byte)
	FetchIDs(ids []uint64)
	// Misses returns a number that goes up with each key that is looked for on the disk.
	Misses() uint64

	// Watch begins a watch. Gone is called when an entry that the watch has yielded is about to be deleted.
	Watch(gone func(Row)) Watch
	// Revise has all watches take an entry for changed.
	Revise(number uint64)
}

// A Watch copies a map in rounds, and the map may change at any time between its calls.
type Watch interface {
	// Pending returns how many entries have changed since they were yielded, or were never yielded.
	Pending() int
	// Begin begins a round.
	Begin()
	// Round yields the entries that have changed, each once at most, and then the new ones that were there at Begin, in
	// their order. It stops when yield returns false, and goes on at the next call. It reports whether the round is
	// over. Yield must not change the map.
	Round(yield func(r Row, again bool) bool) (over bool)
	Close()
}
