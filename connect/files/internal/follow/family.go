package follow

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"
)

// A pattern may match a-1.log beside a.log, and nothing may tell whether it is a rotated file of that
// log or another writer's: a.log is gone, or has no known generation. Such a file is read in a way that
// is right for both. It is a live log of its own, but it goes to the task of a.log, and takes its turn
// among the generations of that. A live file for which another log waits yields: its partition ends
// behind the last complete record, and the next one follows it on.

// families places the new generations of such logs during one listing. All keys but names are bases.
type families struct {
	*survey
	off      bool                // all files are one log, or the generations of a log have no common task
	parents  map[string]string   // see parent
	children map[string][]*claim // the generations of the logs with that parent
	newest   map[string]*claim

	// Of the task's partitions that have not ended.
	open map[string]*claim // the latest one that is not live
	ends map[turn]*claim   // the latest one of a log or its children for which none waits
	next map[string]*claim // by name: the one that waits for it
}

type turn struct{ base, series string }

func (in *Input) families(v *verdict) *families {
	k := &families{
		survey: in.Tracker.last, parents: map[string]string{}, children: map[string][]*claim{}, newest: map[string]*claim{},
		open: map[string]*claim{}, ends: map[turn]*claim{}, next: map[string]*claim{},
	}
	if in.OldestFirst || in.Tracker.apart || !in.inherits() {
		k.off, k.survey = true, new(survey) // no log has a parent
		return k
	}
	awaited := awaited(v.claims)
	for _, c := range slices.SortedFunc(slices.Values(v.claims), func(a, b *claim) int {
		return cmp.Or(cmp.Compare(a.file.Nth, b.file.Nth), cmp.Compare(a.file.Modified, b.file.Modified))
	}) {
		if k.meet(c); c.of.of == in && !c.ended {
			k.queue(c, !awaited[c.name] && !(c.continues() && (c.live() || c.idle())))
		}
	}
	return k
}

// parent returns the log whose name with numbers a base has, beside it or up to two levels above.
func (k *families) parent(base string) string {
	parent, known := k.parents[base]
	if known {
		return parent
	}
	names := withoutNumbers(filepath.Base(base))
	for dir, level := filepath.Dir(base), 0; level <= 2 && parent == ""; dir, level = filepath.Dir(dir), level+1 {
		if i := slices.IndexFunc(names, func(name string) bool { return k.logs[filepath.Join(dir, name)].wanted }); i >= 0 {
			parent = filepath.Join(dir, names[i])
		}
	}
	k.parents[base] = parent
	return parent
}

// meet adds a generation of any task, after the earlier ones of its log.
func (k *families) meet(c *claim) {
	base := string(c.file.Base)
	k.newest[base] = c
	if parent := k.parent(base); parent != "" && c.file.Skip < c.file.Size && (k.byPath[parent] == nil || k.precedes(c.file.Modified, parent)) {
		k.children[parent] = append(k.children[parent], c)
	}
}

// queue adds a partition of this task that has not ended.
func (k *families) queue(c *claim, isEnd bool) {
	base := string(c.file.Base)
	if k.next[string(c.file.After)] = c; !c.live() {
		k.open[base] = c
	}
	if isEnd {
		k.ends[turn{base, c.file.series()}], k.ends[turn{k.parent(base), c.file.series()}] = c, c
	}
}

// precedes reports whether a time is not after the making of a log's live file. Times of files are coarse.
func (k *families) precedes(modified int64, base string) bool {
	live := k.byPath[base]
	return live != nil && modified <= cmp.Or(live.Born, live.Modified)+int64(time.Second)
}

// head returns the log among whose generations a new file belongs: its parent, or else its own.
func (k *families) head(f *LogFile) string {
	parent := k.parent(f.base)
	if c := k.newest[parent]; parent != "" && (c != nil && !c.live() || c == nil && k.precedes(f.Modified, parent)) {
		return parent
	}
	return f.base
}

// ready leaves out the new files of a family of which some have to wait for another listing.
func (k *families) ready(v *verdict, files []*LogFile) []*LogFile {
	listed, waits := map[string]bool{}, map[string]bool{}
	for _, f := range files {
		listed[f.log] = true
	}
	for _, f := range v.fresh {
		if c := k.newest[k.parent(f.base)]; !listed[f.log] || c != nil && !v.sure(string(c.file.Log)) {
			waits[k.head(f)] = true
		}
	}
	held := map[string]bool{}
	for _, f := range files {
		held[f.log] = held[f.log] || waits[k.head(f)]
	}
	return slices.DeleteFunc(files, func(f *LogFile) bool { return held[f.log] })
}

// series returns that of a new file's family; "" if it has none.
func (k *families) series(f *LogFile) string {
	head := k.head(f)
	if c := k.newest[head]; c != nil {
		return c.file.series()
	}
	if all := k.children[head]; len(all) > 0 {
		return all[len(all)-1].file.series()
	}
	return ""
}

// before returns the partition for which a new file waits, or nil. Last is that of its log alone.
func (k *families) before(f *LogFile, series string, last *claim) *claim {
	own := k.open[f.base]
	end := k.ends[turn{k.head(f), series}]
	if own != nil && !(own.continues() && own.idle() && end != nil) {
		for end = own; k.next[end.name] != nil; {
			end = k.next[end.name]
		}
	}
	if k.off || end == nil || end.file.Log == anyText(f.log) && (end.live() || k.head(f) == f.base) {
		return last
	}
	return end
}

// continues reports whether the partition is not the first one of its generation.
func (c *claim) continues() bool { _, part := SplitPartition(c.name); return part > 0 }

// idle reports whether no text was seen behind the offset at which the partition has begun or resumed.
func (c *claim) idle() bool {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	return max(c.file.Size, c.of.home.length) <= c.of.offset
}

// yielding returns the partitions for whose end one of another log waits, or has waited.
func (t *tracker) yielding(claims []*claim) map[string]bool {
	names, waiting := map[string]bool{}, map[string]anyText{}
	for _, c := range claims {
		if c.file.After != "" && !t.OldestFirst {
			waiting[string(c.file.After)] = c.file.Log
		}
	}
	for _, c := range claims {
		if log, is := waiting[c.name]; is && log != c.file.Log {
			names[c.name] = true
		}
	}
	return names
}
