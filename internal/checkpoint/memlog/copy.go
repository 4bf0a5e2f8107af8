package memlog

import (
	"context"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/msgid"
)

// Of returns a log that has the given entries up to a position, which each alias has in order.
func Of(entries map[msgid.Alias][]checkpoint.Entry, end checkpoint.Pos) *Log {
	l := New(Options{})
	l.last = end
	for alias, all := range entries {
		for _, e := range all {
			if e.Pos <= end {
				l.entries[alias] = append(l.entries[alias], e)
				l.bytes += len(e.Data)
				l.opt.MaxEntry = max(l.opt.MaxEntry, len(e.Data))
			}
		}
	}
	return l
}

// Copy returns a log in memory that has the entries of some tasks and their files in another one, at the same positions: those that were there when Copy
// was called, so that they are a consistent cut although others write.
func Copy(ctx context.Context, from checkpoint.Log, aliases []msgid.Alias) (*Log, error) {
	var end checkpoint.Pos
	for _, alias := range aliases {
		last, err := from.Last(ctx, alias)
		if err != nil {
			return nil, err
		}
		end = max(end, last.Pos)
	}
	// Files are read first: one that is removed meanwhile has outlived the snapshots that need it.
	var files []msgid.Alias
	for _, alias := range aliases {
		ids, err := from.Files(ctx, alias)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			files = append(files, checkpoint.FileAlias(alias, id))
		}
	}
	entries := map[msgid.Alias][]checkpoint.Entry{}
	for _, alias := range slices.Concat(files, aliases) {
		err := from.Read(ctx, alias, 0, end, func(e checkpoint.Entry) error {
			entries[alias] = append(entries[alias], e)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	l := Of(entries, end)
	l.opt.MaxEntry = max(l.opt.MaxEntry, from.MaxEntry())
	return l, nil
}
