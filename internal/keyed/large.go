package keyed

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
)

// InMemory returns the backend of a store in memory. Once it is used, the store's own Begin must not
// be. That of a standby only loads, also maps that are not open, until another adopts its state.
func (s *Store) InMemory(log *changelog.Log, standby bool) changelog.Backend {
	return &large{s: s, log: log, standby: standby, books: map[string]*book{}}
}

// A large is the changelog.Backend of a store in memory. Its pieces are sections, as a snapshot has them:
//
//	end  entries  section
//
// Entries is the length of the map, and end a pieceEnd. New entries come in the order of their
// numbers, and after the deletions of their snapshot. A file of a base is pieces of new entries, each
// with its length before it.
type large struct {
	s       *Store
	log     *changelog.Log
	standby bool // maps that are not open stay opaque

	books    map[string]*book // by the names of maps
	encoding []*Map           // what is left of the snapshot under way
	sweeping []*Map
	outdated bool // values are stored as an earlier type had them
}

// A pieceEnd tells whether a piece is the last one of its map.
type pieceEnd = byte

const (
	notLast pieceEnd = iota
	lastOfBase
	lastOfSnapshot
)

// A book is what the backend notes of one map.
type book struct {
	inserted tally // in the base and the pieces after it
	loading
}

// A tally counts records of new entries.
type tally struct{ count, bytes int64 }

func (t *tally) add(bytes int) { t.count, t.bytes = t.count+1, t.bytes+int64(bytes) }

func (l *large) book(name string) *book {
	if l.books[name] == nil {
		l.books[name] = new(book)
	}
	return l.books[name]
}

func (l *large) Err() error { return nil }
func (l *large) Close()     {}

func (l *large) Freeze(anew bool) changelog.Base {
	l.s.epoch++
	l.encoding = slices.Clone(l.s.tables)
	l.sweeping, l.outdated = l.encoding, l.outdated && !anew
	for _, t := range l.encoding {
		t.freeze(anew, l.s.epoch)
		w := &t.snapshot.pieceWriter
		w.size, w.inserted, w.put = l.log.PieceSize(), &l.book(t.name).inserted, l.log.Append
	}
	return nil
}

func (l *large) Encode(budget int) (bool, error) {
	for ; len(l.encoding) > 0; l.encoding = l.encoding[1:] {
		t := l.encoding[0]
		used, complete, err := t.encode(budget)
		if err != nil {
			return false, fmt.Errorf("encode map %q: %w", t.name, err)
		}
		if budget -= used; !complete {
			return false, nil
		}
		if s := &t.snapshot; s.full || t.wasDirty || t.frozenSeq != t.storedSeq {
			s.flush(lastOfSnapshot)
		}
		t.snapshot = progress{}
		t.commit() // if it is not stored, the next one is anew
	}
	for ; len(l.sweeping) > 0; l.sweeping = l.sweeping[1:] {
		used, complete := l.sweeping[0].sweep(budget)
		if budget -= used; !complete {
			return false, nil
		}
	}
	return true, nil
}

// Rebase begins a base when a restore would read half as much again as the state has; twice as much
// if that is only a few files.
func (l *large) Rebase(base, pieces int64) changelog.Base {
	var live int64
	for _, t := range l.s.tables {
		if in := l.book(t.name).inserted; in.count > 0 {
			live += int64(float64(in.bytes) / float64(in.count) * float64(t.len))
		}
	}
	file := int64(l.log.FileSize())
	if waste := base + pieces - live; !l.outdated && waste <= max(live/2, min(live, 8*file))+file {
		return nil
	}
	return newLargeBase(l)
}

// Weigh returns about how many bytes the state has, in memory or in a snapshot, whichever is more.
// Before the first snapshot it encodes a few values of each map.
func (s *Store) Weigh() int {
	const samples = 16
	c := s.newest()
	n := c.full + c.increments
	for _, t := range s.tables {
		if c.number != 0 || t.memory.bytes || t.len < samples {
			continue
		}
		for i := range uint64(samples) {
			if r := t.From(t.nextSeq / samples * i); r.Value != nil {
				value, _ := t.WriteValue(nil, r.Value) // the snapshot reports an error
				n += len(value) * (t.len / samples)
			}
		}
	}
	return max(n, s.Size())
}
