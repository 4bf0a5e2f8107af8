package state

import (
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/rules"
)

// Errors of Open.
var (
	// ErrNoStore occurs when an Opener has no store, as outside of a running task.
	ErrNoStore = keyed.ErrNoStore
	// ErrName occurs when a map's name is not 1 to 64 of A-Z a-z 0-9 _ -.
	ErrName = keyed.ErrName
	// ErrOpen occurs when a map of that name is open already. Open a map once, in Prepare, and keep it.
	ErrOpen = keyed.ErrOpen
	// ErrValue occurs when values of a type cannot be stored, or not without losing a part of them.
	ErrValue = keyed.ErrValue
)

// Errors of Open and Apply.
var (
	// ErrKind occurs when a snapshot was made of a map with keys of another kind, or with values of a type that the
	// map's does not extend, or holds a key or value that the map's types cannot; see the package's comment.
	ErrKind = keyed.ErrKind
	// ErrCorrupt occurs when a snapshot is damaged.
	ErrCorrupt = keyed.ErrCorrupt
)

// Errors of Step and Apply.
var (
	// ErrEncode occurs when a value's own method of encoding fails or panics. The snapshot cannot be finished: abort it.
	ErrEncode = keyed.ErrEncode
	// ErrNoSnapshot occurs when Step is called without Begin.
	ErrNoSnapshot = keyed.ErrNoSnapshot
	// ErrBusy occurs when a snapshot is applied while one is in progress.
	ErrBusy = keyed.ErrBusy
	// ErrOrder occurs when an increment is applied to anything but the snapshot that it follows.
	ErrOrder = keyed.ErrOrder
)

// A Store holds the keyed state of one task. It is not safe for concurrent use: one goroutine, the task's, owns
// it and its maps.
type Store keyed.Store

// NewStore returns an empty store.
func NewStore() *Store { return (*Store)(keyed.NewStore(rules.Latest)) }

// An Opener has a store; bolt.Context is one.
type Opener interface{ State() *Store }

// State makes a Store its own Opener, for tests and for use without a topology.
func (s *Store) State() *Store { return s }

// Used reports whether a map was opened, or restored; a view reports it of its own maps.
func (s *Store) Used() bool { return (*keyed.Store)(s).Used() }

// Unopened returns the names of the maps that were restored and are not open.
func (s *Store) Unopened() (names []string) { return (*keyed.Store)(s).Unopened() }

// Within returns a view of the store for one of several that share it. A map that is opened through it is called
// name.map in the store, so that equal names do not meet. A view is for Open and Used only; snapshots are the store's.
func (s *Store) Within(name string) *Store { return (*Store)((*keyed.Store)(s).Within(name)) }

// Len returns the number of entries of all open maps.
func (s *Store) Len() (n int) { return (*keyed.Store)(s).Len() }

// Size returns about how many bytes of memory the store takes, without what values refer to.
func (s *Store) Size() (n int) { return (*keyed.Store)(s).Size() }

// Sizes calls yield for each open map with its name in the store, its number of entries, and about
// how many bytes of memory it takes, without what values refer to.
func (s *Store) Sizes(yield func(name string, entries, bytes int)) { (*keyed.Store)(s).Sizes(yield) }

// Begin freezes a snapshot of the state as it is now. The map may be changed at once: an entry that is still
// to be encoded is encoded before it changes. It takes a microsecond or so for 10,000 entries.
//
// An increment (full is false) holds what has changed since the snapshot before it, which must have been stored
// by now: Begin takes it for stored unless Abort was called. The first snapshot is full even if full is false.
// Begin aborts a snapshot that is still in progress.
func (s *Store) Begin(full bool) { (*keyed.Store)(s).Begin(full) }

// Step carries the snapshot on, by about as many entries as the budget allows (and at least one): a thousand take
// a hundred microseconds or so. It reports whether the snapshot is done and can be taken. An error means that it
// cannot be finished: Abort.
func (s *Store) Step(budget int) (bool, error) { return (*keyed.Store)(s).Step(budget) }

// Take returns the snapshot that Step has finished; it then belongs to the caller. It returns nil if there is
// none.
func (s *Store) Take() []byte { return (*keyed.Store)(s).Take() }

// Abort gives up the snapshot in progress, or the last one taken, which will never be stored. Its changes
// count as changed again, so that the next one holds it.
func (s *Store) Abort() { (*keyed.Store)(s).Abort() }

// Changed reports whether anything has changed since the last Begin that was not aborted.
func (s *Store) Changed() bool { return (*keyed.Store)(s).Changed() }

// WantFull reports whether the next snapshot had better be full: there is none yet, or the increments have
// grown beyond the size of the full one, so that a restore would read more than twice as much.
func (s *Store) WantFull() bool { return (*keyed.Store)(s).WantFull() }

// Apply restores a snapshot: first a full one, which replaces everything, then the increments that follow it, in
// order. It may be called before or after the maps are opened; sections of maps that are not open are kept
// for Open, and written again with each full snapshot. data is not kept.
//
// The checksum finds damage before anything is changed. A snapshot that is wrong in spite of its checksum, or of
// other types than the maps, may have been applied in part: after such an error the store accepts only a full one.
func (s *Store) Apply(data []byte) error { return (*keyed.Store)(s).Apply(data) }

// A Disk describes keyed state that lives on disk, with a cache in memory. Package state/disk makes it.
type Disk keyed.Disk

// Memory returns how many bytes of memory the state of one task may take.
func (d *Disk) Memory() int64 { return (*keyed.Disk)(d).Settings().Memory }
