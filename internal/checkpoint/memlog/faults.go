package memlog

import (
	"context"
	"maps"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// Cut cuts the power: the n newest entries of all aliases together are lost, or those that were not synced if that
// is fewer. The rest is on disk. It returns how many positions were lost; they will be given again.
func (l *Log) Cut(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.strays = nil
	return l.cut(n)
}

// Sync puts all entries beyond the reach of a Cut.
func (l *Log) Sync() { l.SyncTo(checkpoint.End) }

// SyncTo is Sync for the entries up to a position.
func (l *Log) SyncTo(at checkpoint.Pos) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced = max(l.synced, min(at, l.last))
}

// End returns the position of the newest entry of any alias.
func (l *Log) End() checkpoint.Pos {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// Regress takes the log back as Cut does, while its writers live: strays may still arrive.
func (l *Log) Regress(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut(n)
}

func (l *Log) cut(n int) int {
	end := max(l.floor(), l.last-min(l.last, checkpoint.Pos(max(n, 0))))
	for alias := range l.entries {
		l.remove(alias, func(e checkpoint.Entry) bool { return e.Pos > end })
	}
	lost := int(l.last - end)
	l.epoch++
	l.last, l.synced, l.late = end, end, nil
	return lost
}

// Vanish makes the whole log disappear: every operation fails with ErrGone until Reopen, and then positions begin
// at 1 again. Strays may arrive in the new log.
func (l *Log) Vanish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = map[msgid.Alias][]checkpoint.Entry{}
	l.last, l.synced, l.bytes, l.late, l.gone = 0, 0, 0, nil, true
	l.epoch++
}

// Wipe begins a new log: Vanish and Reopen, without the strays of the old one.
func (l *Log) Wipe() {
	l.Vanish()
	l.mu.Lock()
	l.strays = nil
	l.mu.Unlock()
	_ = l.Reopen(context.Background())
}

// Corrupt flips the bits of mask in one byte of the entry at pos. It reports whether there is such a byte.
func (l *Log) Corrupt(pos checkpoint.Pos, at int, mask byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for alias, entries := range l.entries {
		for i, e := range entries {
			if e.Pos != pos || at < 0 || at >= len(e.Data) {
				continue
			}
			data := append([]byte(nil), e.Data...) // readers may hold the old one
			data[at] ^= mask
			entries = append([]checkpoint.Entry(nil), entries...)
			entries[i].Data = data
			l.entries[alias] = entries
			return true
		}
	}
	return false
}

// Lose removes the entry at pos, as a damaged block of a file store does. It reports whether there was one.
func (l *Log) Lose(pos checkpoint.Pos) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for alias, entries := range l.entries {
		if l.remove(alias, func(e checkpoint.Entry) bool { return e.Pos == pos }); len(l.entries[alias]) < len(entries) {
			l.epoch++
			return true
		}
	}
	return false
}

// SetFault replaces Options.Fault.
func (l *Log) SetFault(fault func(Op) Fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opt.Fault = fault
}

// Entries returns the entries of alias, oldest first.
func (l *Log) Entries(alias msgid.Alias) []checkpoint.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]checkpoint.Entry(nil), l.entries[alias]...)
}

// FilesOf is Files without a fault.
func (l *Log) FilesOf(task msgid.Alias) (ids []changelog.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, alias := range slices.SortedFunc(maps.Keys(l.entries), msgid.Alias.Compare) {
		if of, id, ok := checkpoint.FileOf(alias); ok && of == task && len(l.entries[alias]) > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// Bytes returns the size of all entries.
func (l *Log) Bytes() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}
