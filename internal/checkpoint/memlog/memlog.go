package memlog

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// Options of a Log. With the zero value no acknowledged entry is lost.
type Options struct {
	// SyncLag is how many of the newest entries a power cut may take; see Cut.
	SyncLag int
	// MaxEntry is the largest entry in bytes; default 1 MiB.
	MaxEntry int
	// MaxBytes is the room for all entries together; default: no limit. An entry without room is ErrFull.
	MaxBytes int
	// Fault decides the fault of each operation; default: none. It is called with the log locked, and must not use it.
	Fault func(Op) Fault
}

// An Op is an operation that may have a fault.
type Op struct {
	Kind  Kind
	Alias msgid.Alias // of a task or a file; see checkpoint.FileOf
	Size  int         // Append: bytes
}

// A Kind is a kind of operation.
type Kind int

// The kinds of operations.
const (
	Append Kind = iota
	Read
	Last
	Purge
	Files
)

// A Fault is a way in which an operation fails.
type Fault int

// The faults. All but None and Full end in ErrUnknown.
const (
	None    Fault = iota
	Lost          // it is done, its answer is lost
	Dropped       // it is not done, and there is no answer
	Late          // an Append is done just before the next operation, if its alias's last entry still is as expected
	Stray         // an Append is done when the log has gone back and gives the expected position again
	Full          // an Append finds no room
)

// A Log is a task log in memory. It is deterministic: its results follow from the calls, in their order.
type Log struct {
	mu      sync.Mutex
	opt     Options
	entries map[msgid.Alias][]checkpoint.Entry
	last    checkpoint.Pos // of the newest entry of any alias
	synced  checkpoint.Pos // the entries that survived a power cut, or were there at a Sync
	bytes   int
	late    []late
	strays  []late
	gone    bool
	epoch   uint64
}

// late is an append on its way.
type late struct {
	alias  msgid.Alias
	expect checkpoint.Pos
	data   []byte
}

var _ checkpoint.Log = (*Log)(nil)

// New makes an empty log.
func New(opt Options) *Log {
	if opt.MaxEntry <= 0 {
		opt.MaxEntry = 1 << 20
	}
	return &Log{opt: opt, entries: map[msgid.Alias][]checkpoint.Entry{}}
}

// Append implements checkpoint.Log.
func (l *Log) Append(ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	if len(data) > l.opt.MaxEntry {
		return 0, fmt.Errorf("log in memory: append: %w: %d bytes, at most %d", checkpoint.ErrTooLarge, len(data), l.opt.MaxEntry)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	fault, err := l.enter(ctx, Op{Append, alias, len(data)})
	data = append([]byte(nil), data...)
	switch {
	case fault == Late:
		l.late = append(l.late, late{alias, expect, data})
		return 0, unknown("append")
	case fault == Stray:
		l.strays = append(l.strays, late{alias, expect, data})
		return 0, unknown("append")
	case err != nil:
		return 0, err
	case fault == Full || l.opt.MaxBytes > 0 && l.bytes+len(data) > l.opt.MaxBytes:
		return 0, fmt.Errorf("log in memory: append: %w", checkpoint.ErrFull)
	}
	pos, err := l.append(alias, expect, data)
	if fault == Lost {
		return 0, unknown("append")
	}
	return pos, err
}

func (l *Log) append(alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	if last := l.lastOf(alias).Pos; last != expect && expect != checkpoint.End {
		return 0, fmt.Errorf("log in memory: append: %w: %d, not %d", checkpoint.ErrConflict, last, expect)
	}
	l.last++
	l.entries[alias] = append(l.entries[alias], checkpoint.Entry{Pos: l.last, Data: data})
	l.bytes += len(data)
	pos := l.last
	l.stray(alias)
	return pos, nil
}

// stray lets a stray append of alias arrive, if the last entry is at the position that it expects.
func (l *Log) stray(alias msgid.Alias) {
	last := l.lastOf(alias).Pos
	i := slices.IndexFunc(l.strays, func(a late) bool { return a.alias == alias && a.expect == last })
	if i >= 0 {
		a := l.strays[i]
		l.strays = slices.Delete(l.strays, i, i+1)
		_, _ = l.append(alias, a.expect, a.data)
	}
}

// Read implements checkpoint.Log.
func (l *Log) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	l.mu.Lock()
	_, err := l.enter(ctx, Op{Read, alias, 0})
	entries := l.entries[alias] // its elements never change: Purge and Corrupt make new ones
	l.mu.Unlock()
	if err != nil {
		return err
	}
	start := sort.Search(len(entries), func(i int) bool { return entries[i].Pos >= from })
	for _, e := range entries[start:] {
		if e.Pos > to {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := yield(e); err == checkpoint.ErrStop {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Last implements checkpoint.Log.
func (l *Log) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := l.enter(ctx, Op{Last, alias, 0}); err != nil {
		return checkpoint.Entry{}, err
	}
	return l.lastOf(alias), nil
}

// Purge implements checkpoint.Log.
func (l *Log) Purge(ctx context.Context, alias msgid.Alias, below checkpoint.Pos) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	fault, err := l.enter(ctx, Op{Purge, alias, 0})
	if err != nil && fault != Lost {
		return err
	}
	l.remove(alias, func(e checkpoint.Entry) bool { return e.Pos < below })
	return err
}

// remove removes entries of an alias. It makes a new list, since readers may hold the old one.
func (l *Log) remove(alias msgid.Alias, which func(checkpoint.Entry) bool) {
	var kept []checkpoint.Entry
	for _, e := range l.entries[alias] {
		if which(e) {
			l.bytes -= len(e.Data)
		} else {
			kept = append(kept, e)
		}
	}
	if l.entries[alias] = kept; kept == nil {
		delete(l.entries, alias)
	}
}

// Files implements checkpoint.Log.
func (l *Log) Files(ctx context.Context, task msgid.Alias) ([]changelog.ID, error) {
	l.mu.Lock()
	_, err := l.enter(ctx, Op{Files, task, 0})
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return l.FilesOf(task), nil
}

// Synced implements checkpoint.Log.
func (l *Log) Synced(_ context.Context, alias msgid.Alias, at checkpoint.Pos) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	there := slices.ContainsFunc(l.entries[alias], func(e checkpoint.Entry) bool { return e.Pos == at })
	return there && at <= l.floor(), nil
}

// Settled implements checkpoint.Log.
func (l *Log) Settled(_ context.Context, alias msgid.Alias) (newest checkpoint.Pos, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries[alias] {
		if e.Pos <= l.floor() {
			newest = e.Pos
		}
	}
	return newest, nil
}

// Floor returns the position up to which a Cut removes nothing.
func (l *Log) Floor() checkpoint.Pos {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.floor()
}

func (l *Log) floor() checkpoint.Pos {
	if lag := checkpoint.Pos(l.opt.SyncLag); l.last > lag {
		return max(l.synced, l.last-lag)
	}
	return l.synced
}

// MaxEntry implements checkpoint.Log.
func (l *Log) MaxEntry() int { return l.opt.MaxEntry }

// Epoch implements checkpoint.Log: it counts the calls of Cut, Vanish and Lose that removed entries.
func (l *Log) Epoch() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.epoch
}

// Reopen implements checkpoint.Log.
func (l *Log) Reopen(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gone = false
	return ctx.Err()
}

// enter lets late appends arrive, and decides the fault of op. The caller of op gets its error.
func (l *Log) enter(ctx context.Context, op Op) (Fault, error) {
	if err := ctx.Err(); err != nil {
		return None, err
	}
	if l.gone {
		l.late = nil
		return None, fmt.Errorf("log in memory: %w", checkpoint.ErrGone)
	}
	for _, a := range l.late {
		_, _ = l.append(a.alias, a.expect, a.data)
	}
	l.late = nil
	if l.opt.Fault == nil {
		return None, nil
	}
	fault := l.opt.Fault(op)
	switch {
	case fault == Dropped, op.Kind != Append && (fault == Lost || fault == Late || fault == Stray):
		return fault, unknown("operation")
	}
	return fault, nil
}

func unknown(what string) error {
	return fmt.Errorf("log in memory: %s: %w", what, checkpoint.ErrUnknown)
}

func (l *Log) lastOf(alias msgid.Alias) checkpoint.Entry {
	if e := l.entries[alias]; len(e) > 0 {
		return e[len(e)-1]
	}
	return checkpoint.Entry{}
}
