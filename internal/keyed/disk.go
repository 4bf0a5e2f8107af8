package keyed

import (
	queue "container/list"
	"errors"

	"github.com/askback/askback/internal/keyed/changelog"
)

// OnDisk makes a new store one on disk, and returns its backend. It touches no file yet. The backend
// loads without any map being open.
//
// A method of a map that meets a fault of the disk panics, after it has set Backend.Err to a
// changelog.ErrLocal. It does the same, with ErrEncode or ErrKind, for a value that cannot be
// written or read.
func (s *Store) OnDisk(d *Disk, at Place, log *changelog.Log) changelog.Backend {
	s.disk = &diskStore{settings: d.settings, at: at, log: log, changed: changedEven}
	return s.disk
}

// IsOnDisk reports whether the maps of a store, or of a view, are on disk.
func (s *Store) IsOnDisk() bool { return s.disk != nil || s.of != nil && s.of.disk != nil }

// DiskBytes returns the size of the store's files on the local disk.
func (s *Store) DiskBytes() int64 {
	if s.disk == nil || s.disk.engine == nil {
		return 0
	}
	return s.disk.engine.Size()
}

// A diskStore is the backend of a store on disk. The table of each map is a write-back cache over
// one engine (docs/design/state.md):
//
//	         at each snapshot, and at eviction
//	cache ────────────────────────────────────────▶ changelog
//	 ▲ │ at eviction, and when a base begins
//	 │ ▼                 checkpoint
//	engine ───────────────────────────────────────▶ base
//
// Invariant: what the engine gets is in the changelog by the end of the next snapshot, or a later
// change of the same entry is. So a checkpoint of any moment serves as a base.
type diskStore struct {
	settings Settings
	at       Place
	log      *changelog.Log
	engine   Engine // nil until something is written
	err      error

	heads  []mapHead  // as of the last snapshot that was frozen or loaded
	caches []*cache   // of the open maps
	chunks queue.List // of all caches, the oldest first
	used   int64      // bytes of all caches
	loans  Loans

	changed uint32 // the flag of entries that have changed since Freeze; the other one means frozen
	journal
	key, row, numberKey []byte // scratch
}

// Err implements changelog.Backend.
func (d *diskStore) Err() error {
	if d.err == nil && d.engine != nil {
		d.err = d.engine.Err()
	}
	return d.err
}

func (d *diskStore) fail(err error) {
	if d.Err() == nil {
		d.err = err
	}
}

// check ends a method of a map, which cannot return an error, before it gives a wrong answer.
func (d *diskStore) check() {
	if err := d.Err(); err != nil {
		panic(err)
	}
}

// writable opens the engine if need be, and reports whether it may be used.
func (d *diskStore) writable() bool {
	if d.engine == nil && d.err == nil {
		d.err = d.openEngine("", nil, changelog.Source{})
	}
	return d.err == nil
}

func (d *diskStore) openEngine(label string, base []changelog.File, from changelog.Source) error {
	engine, err := d.settings.Open(d.at.Dir, label, base, from)
	if err == nil {
		d.setEngine(engine)
	}
	return err
}

func (d *diskStore) setEngine(e Engine) {
	dir := ""
	if d.engine = e; e != nil {
		dir = e.Dir()
	}
	d.log.SpillTo(dir)
}

// commitAbove commits if more than so many bytes wait for that.
func (d *diskStore) commitAbove(bytes int64) {
	if d.engine != nil && int64(d.engine.Uncommitted()) > bytes {
		d.engine.Commit()
	}
}

func (d *diskStore) commit() { d.commitAbove(-1) }

// empty forgets all state.
func (d *diskStore) empty() {
	if d.engine != nil {
		d.engine.Close()
		d.setEngine(nil)
	}
	d.heads, d.journal = nil, journal{}
	for _, h := range d.caches {
		h.empty()
	}
}

var errClosed = errors.New("state: a map on disk is used after its task has ended")

// Close implements changelog.Backend.
func (d *diskStore) Close() {
	d.fail(errClosed)
	d.empty()
}
