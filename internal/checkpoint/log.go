package checkpoint

import (
	"context"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// A Pos is a position in the log. It grows with every entry of any alias; 0 means none. A log that has lost its newest
// entries, or vanished, gives positions again that it gave before: so a position alone identifies no record, and every
// record names its writer.
type Pos uint64

// End is a position after all others.
const End = ^Pos(0)

// An Entry is one record of one alias as the log holds it.
type Entry struct {
	Pos  Pos
	Data []byte // may be kept, must not be changed
}

// A Log is one topology's log: one sequence of entries, each of which belongs to one task alias. It is safe for
// concurrent use by different aliases.
//
// All aliases share one sequence on purpose: a record then comes after all entries that it depends on, so every prefix of
// the log is a consistent cut of the topology.
type Log interface {
	// Append adds data as alias's next entry if alias's last entry is at expect (0: it has none; End: anywhere), and returns
	// its position. It does not keep data. It fails with ErrConflict, ErrUnknown, ErrFull, ErrGone or
	// ErrTooLarge; only ErrUnknown leaves open whether the entry is, or will yet be, in the log.
	Append(ctx context.Context, alias msgid.Alias, expect Pos, data []byte) (Pos, error)
	// Read calls yield for each entry of alias from one position to another, both included, oldest first. An error of yield
	// ends it and is returned, except ErrStop, which ends it without an error. It fails with ErrUnknown when the log does
	// not answer, and with ErrGone. Yield may be called with the entries that were read before an error.
	Read(ctx context.Context, alias msgid.Alias, from, to Pos, yield func(Entry) error) error
	// Last returns alias's last entry, or one with Pos 0 if it has none, without reading those before. It fails as Read
	// does, and with ErrDamaged if the log knows that it has lost a later entry.
	Last(ctx context.Context, alias msgid.Alias) (Entry, error)
	// Purge removes alias's entries before below. It may be repeated.
	Purge(ctx context.Context, alias msgid.Alias, below Pos) error
	// Files returns the files of a task that have entries, in any order. The other methods take a file by its
	// FileAlias. It fails as Read does.
	Files(ctx context.Context, task msgid.Alias) ([]changelog.ID, error)
	// Reopen makes the log again, empty, if it has vanished (ErrGone), and has no effect otherwise. It fails with ErrGone
	// if another party is to make the log and has not done so yet.
	Reopen(ctx context.Context) error

	// MaxEntry returns the size of the largest entry in bytes.
	MaxEntry() int
	// Synced reports whether no power cut can remove alias's entry at a position any more. It reports false for an entry that
	// is not there. It fails as Read does.
	Synced(ctx context.Context, alias msgid.Alias, at Pos) (bool, error)
	// Settled returns the position of alias's newest entry that no power cut can remove any more. It is 0 if there is none, and
	// may be if a Purge would remove little. It fails as Read does.
	Settled(ctx context.Context, alias msgid.Alias) (Pos, error)
	// Epoch returns a number that changes when entries may have been lost. A position that is given twice can deceive
	// compare-and-set: the record that a paused incarnation remembers as the last one may be lost, and the begin record of
	// its successor may have taken the same position. So after a change of the epoch a Writer looks twice. It does not
	// block.
	Epoch() uint64
}

// A Rechecker is a Log with copies, of which some may be silent while a task is restored.
type Rechecker interface {
	// Doubts reports whether a copy is known to have lost an entry behind the last one that a reading has found. It has
	// then waited until the other copies answer, and the caller reads again. It fails as Read does.
	Doubts(ctx context.Context, last Pos) (bool, error)
	// Recheck is told the position of each begin record of Open. If a copy turns out to have an entry of alias that
	// this record has passed over, later appends of alias fail with ErrDamaged. It does not block.
	Recheck(ctx context.Context, alias msgid.Alias, begin Pos)
}
