package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
)

const (
	maxSurveys = 5                // in a row, until two agree
	calmFor    = 15 * time.Second // some changes send no event, such as a mount
	damagedFor = time.Minute      // until then an archive may still be written
)

type followedEnd = recordEnd[followedFile]

// A tracker knows where the generations of one task are. It alone decides that, for the listing and
// for the readers: if they disagreed, a copy would be read both as a new file and as the old one.
type tracker struct {
	*followOptions
	topology string
	watcher

	mu          sync.Mutex // is not held during I/O
	generations map[string]*generation
	surveys     atomic.Uint64 // how many have begun

	surveying sync.Mutex // for the rest
	last      *survey
	digest    map[string]uint64
	calm      calm
	leave     func() // see reads.enter
}

func newTracker(o *followOptions, topology string, groupOf func([]byte) (string, bool)) *tracker {
	t := &tracker{followOptions: o, topology: topology, generations: map[string]*generation{}, last: &survey{of: o.selection, groupOf: groupOf}}
	t.news = make(chan struct{}, 1)
	return t
}

// generation returns that of a partition; nil if a later partition continues it.
func (t *tracker) generation(name string, at followedEnd, ended bool) *generation {
	key, part := splitPartition(name)
	t.mu.Lock()
	g := t.generations[key]
	if g == nil {
		g = &generation{key: key, part: -1, wake: make(chan struct{}, 1)}
		t.generations[key] = g
	}
	t.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if part < g.part {
		return nil
	}
	if part > g.part || ended {
		g.part, g.file, g.offset, g.ended = part, at.File, at.Offset, ended
	}
	return g
}

// A verdict is the outcome of surveys.
type verdict struct {
	claims []*claim
	fresh  []*logFile
	sure   func(log string) bool
	all    bool // it is sure of all logs
}

// judge takes surveys until two agree, and tells the generations their homes. Fresh may be nil. The
// caller holds surveying.
func (t *tracker) judge(ctx context.Context, fresh func(*survey) []*logFile) (v verdict, err error) {
	for i := 0; i < maxSurveys && !v.all; i++ {
		number := t.surveys.Add(1)
		t.mu.Lock()
		all := slices.Collect(maps.Values(t.generations))
		t.mu.Unlock()
		v = verdict{all: true}
		for _, g := range all {
			if c := g.claim(); c.file != nil {
				v.claims = append(v.claims, c)
			}
		}
		s, err := t.last.next(ctx, v.claims)
		if err != nil {
			return v, err
		}
		if t.oldestFirst {
			s.keepNewest()
		}
		if s.match(ctx, v.claims); fresh != nil {
			v.fresh = fresh(s)
		}
		before, now := t.digest, s.digest(v.claims, v.fresh)
		if t.last, t.digest = s, now; ctx.Err() != nil {
			t.digest = nil
			return v, ctx.Err()
		}
		v.sure = func(log string) bool { sum, ok := now[log]; return ok && sum == before[log] }
		for log := range now {
			v.all = v.all && v.sure(log)
		}
		v.all = v.all && len(s.shaken) == 0
		t.settle(v, number)
	}
	return v, nil
}

// keepNewest makes all files but the one that was written last count as rotated.
func (s *survey) keepNewest() {
	var newest *logFile
	for _, f := range s.files {
		if f.role == roleLive && f.content != nil && !f.partial {
			if f.role = roleRotated; newest == nil || olderFirst(newest, f) < 0 {
				newest = f
			}
		}
	}
	if newest != nil {
		newest.role = roleLive
	}
}

func olderFirst(a, b *logFile) int {
	return cmp.Or(cmp.Compare(a.modified, b.modified), cmp.Compare(a.born, b.born), strings.Compare(a.path, b.path))
}

// awaited returns the partitions for whose end another one waits.
func awaited(claims []*claim) map[string]bool {
	names := map[string]bool{}
	for _, c := range claims {
		if !c.ended && c.file.After != "" {
			names[string(c.file.After)] = true
		}
	}
	return names
}

// settle tells the generations what is sure, and wakes the readers that have news. On a file system
// without events, that is how they learn of new records.
func (t *tracker) settle(v verdict, survey uint64) {
	awaited := awaited(v.claims)
	for _, c := range v.claims {
		g, f, log := c.of, c.home, string(c.file.Log)
		g.mu.Lock()
		g.missed = f == nil || c.sought && !v.sure(log)
		if was := g.home; v.sure(log) && (f != nil || t.last.unreadable(log) == nil) {
			h := home{logFile: f, text: c.file.fingerprint, length: was.length}
			if f != nil {
				if c.fit != fitExact {
					h.text = f.fingerprint
				}
				h.length, h.live, g.missing = h.text.Size, f.role == roleLive && !awaited[c.name], time.Time{}
			} else if !c.gone {
				g.missing = time.Now()
			}
			g.home, g.judged = h, survey
			if h.live != was.live || h.text != was.text || f != nil && (was.logFile == nil || f.fileStat != was.fileStat || f.base != was.base) {
				routine.Wake(g.wake)
			}
		}
		g.mu.Unlock()
	}
}

// unreadable returns why a file of a log cannot be looked at; of any log if that is "".
func (s *survey) unreadable(log string) error {
	for _, f := range s.files {
		switch {
		case log != "" && f.log != log:
		case errors.Is(f.err, syscall.EMFILE) || errors.Is(f.err, syscall.ENFILE): // any file may be a home
			return fmt.Errorf("%w: each live file stays open, so raise the limit (ulimit -Hn, fs.file-max), or follow fewer files", outage(f.err))
		case f.role == roleStray && !f.needed:
		case errors.Is(f.err, fs.ErrPermission):
			return fmt.Errorf("%w: allow it, or leave the file out with Exclude", outage(f.err))
		case f.err != nil && f.err != errMoved:
			return outage(f.err)
		case f.content != nil && f.damage != nil && !f.taken && time.Since(f.since) > damagedFor && s.twin(f) == nil:
			return bolt.Outage(fmt.Errorf("%w: %s: %v: replace it with a sound copy, remove it, or leave it out with Exclude", ErrContent, f.path, f.damage))
		}
	}
	return nil
}

// locate returns the home of a generation by a survey that begins after the call. Readers that ask
// together share one.
func (t *tracker) locate(ctx context.Context, g *generation) (home, error) {
	asked := t.surveys.Load()
	for pause := (retry.Backoff{Min: time.Millisecond, Max: time.Second}); ; {
		var err error
		t.surveying.Lock()
		if _, _, judged := g.state(); judged <= asked {
			_, err = t.judge(ctx, nil)
		}
		file, h, judged := g.state()
		if err == nil && judged <= asked {
			err = t.last.unreadable(string(file.Log))
		}
		t.surveying.Unlock()
		if err != nil || judged > asked {
			return h, err
		}
		if err := pause.Wait(ctx); err != nil {
			return h, err
		}
	}
}

func (g *generation) state() (file *followedFile, h home, judged uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.file, g.home, g.judged
}

// List implements connect.Input.
func (t *tracker) List(ctx context.Context, known connect.Known[followedEnd]) (l connect.Listing[followedEnd], err error) {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	if t.calm.holds(known) && !t.stirred.Load() {
		l.Partitions = t.calm.listed
		return l, nil
	}
	t.calm = calm{}
	t.stirred.Store(false)
	t.learn(known)
	old := func(f *logFile) bool { return known.First && (t.fromEnd || f.role == roleSibling) }
	v, err := t.judge(ctx, func(s *survey) []*logFile { return s.fresh(ctx, t.grace, known.Mine, old) })
	if err == nil {
		err = cmp.Or(t.last.unreadable(""), t.refuseOutput(v.fresh))
	}
	if err == nil && known.First && !v.all { // what is left out now would be read from its beginning
		err = bolt.Outage(errors.New("the files keep being renamed while they are listed"))
	}
	if err != nil {
		return l, final(err)
	}
	l.Partitions = slices.Concat(t.listKnown(v, known), t.listFresh(v, old))
	if !t.poll && t.watch(t.last, v.claims) && v.all && len(v.fresh) == 0 {
		t.calm = calm{l.Partitions, len(known.Ended), time.Now().Add(calmFor)}
	}
	return l, nil
}

// A calm is a listing that is repeated without a survey, for as long as there is no event.
type calm struct {
	listed []connect.Partition[followedEnd]
	ended  int
	until  time.Time
}

// holds reports whether the task has just these partitions, and no further one has ended.
func (c *calm) holds(known connect.Known[followedEnd]) bool {
	unknown := func(p connect.Partition[followedEnd]) bool { _, ok := known.Positions[p.Name]; return !ok }
	return time.Now().Before(c.until) && len(known.Ended) == c.ended && len(known.Positions) == len(c.listed) && !slices.ContainsFunc(c.listed, unknown)
}

// learn brings the generations up to date with the task's partitions.
func (t *tracker) learn(known connect.Known[followedEnd]) {
	kept := make(map[string]*generation, len(known.Positions))
	for name, at := range known.Positions {
		if g := t.generation(name, at, known.Ended[name]); g != nil {
			kept[g.key] = g
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.generations = kept
}

// refuseOutput refuses new files that a sink of the topology has written.
func (t *tracker) refuseOutput(fresh []*logFile) error {
	if t.topology == "" || len(fresh) == 0 {
		return nil
	}
	list := new(fileList)
	for _, f := range fresh {
		list.files = append(list.files, inputFile{path: f.path})
	}
	leave, err := reads{t.topology, list, &t.selection}.enter()
	if t.leave == nil { // a sink may open after the first listing
		t.leave = leave
	} else if err == nil {
		leave()
	}
	return err
}

// listKnown returns the known generations, but for those that have long been gone. Of one that has
// grown after its end, it returns the next partition.
func (t *tracker) listKnown(v verdict, known connect.Known[followedEnd]) (listed []connect.Partition[followedEnd]) {
	gone, inUse := 0, sync.OnceValue(t.last.dirsInUse)
	for _, c := range v.claims {
		g := c.of
		g.mu.Lock()
		h, missing, part, done := g.home, g.missing, g.part, max(g.offset, c.file.Skip)
		g.mu.Unlock()
		p := connect.Partition[followedEnd]{Name: c.name, End: h.length}
		switch {
		case !c.ended || !v.sure(string(c.file.Log)):
		case !missing.IsZero():
			// A mount point without its file system is an empty directory, so other files must show
			// that this one was deleted.
			if gone++; time.Since(missing) > t.rememberFor && inUse()[filepath.Dir(string(c.file.Base))] ||
				gone > t.rememberMax && inUse()[t.rootFor(c.file)] {
				continue
			}
		case h.length > done && !t.leavesOut(g, c.file):
			file := *c.file
			file.After = ""
			p.Name, p.Group, p.Start = fmt.Sprint(g.key, "+", part+1), file.Group, known.Positions[c.name]
			p.Start.File = &file
		}
		listed = append(listed, p)
	}
	return listed
}

// listFresh returns the new generations: the oldest first, and each behind the one before in its log.
func (t *tracker) listFresh(v verdict, old func(*logFile) bool) (listed []connect.Partition[followedEnd]) {
	fresh := slices.DeleteFunc(slices.Clone(v.fresh), func(f *logFile) bool { return !v.sure(f.log) })
	if len(fresh) == 0 {
		return nil
	}
	series := func(log string) string {
		if t.oldestFirst {
			return ""
		}
		return log
	}
	last, awaited := map[string]*claim{}, awaited(v.claims)
	for _, c := range v.claims {
		log := series(string(c.file.Log))
		rotated := c.home == nil || c.home.role != roleLive
		if !c.ended && !awaited[c.name] && rotated && (last[log] == nil || c.file.After != "") {
			last[log] = c
		}
	}
	t.last.sortByAge(fresh)
	for _, f := range fresh {
		file := &followedFile{
			fingerprint: f.fingerprint, Inode: f.inode.number, Born: f.born,
			Log: anyText(f.log), Base: anyText(f.base), Group: f.group, Partial: f.partial && f.packed,
		}
		if !f.measured {
			file.Size = int64(f.stated)
		}
		if old(f) {
			file.Skip = file.Size
		}
		if before := last[series(f.log)]; before != nil {
			file.After = anyText(before.name)
		}
		name := t.newName(f)
		if f.role != roleLive {
			last[series(f.log)] = &claim{name: name}
		}
		start := followedEnd{File: file}
		g := t.generation(name, start, false)
		g.mu.Lock()
		g.home, g.judged = home{f, file.fingerprint, file.Size, f.role == roleLive}, t.surveys.Load()
		g.mu.Unlock()
		listed = append(listed, connect.Partition[followedEnd]{Name: name, End: file.Size, Start: start, Group: f.group, After: string(file.After)})
	}
	return listed
}

// sortByAge sorts by the time of modification. Within a log the names say more, since a copy or an
// archive may have a later time than its successor: the live file is last, and a.2 before a.1.
func (s *survey) sortByAge(files []*logFile) {
	slices.SortFunc(files, olderFirst)
	logs := map[string][]*logFile{}
	for _, f := range files {
		logs[f.log] = append(logs[f.log], f)
	}
	rank := func(f *logFile) int {
		if f.role == roleLive {
			return 1
		}
		return -s.origins[filepath.Base(f.real)].number
	}
	for _, log := range logs {
		slices.SortStableFunc(log, func(a, b *logFile) int { return cmp.Compare(rank(a), rank(b)) })
	}
	for i, f := range files {
		files[i], logs[f.log] = logs[f.log][0], logs[f.log][1:]
	}
}

func (t *tracker) newName(f *logFile) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := sumOf(fmt.Append(nil, f.fileStat, f.group)); ; id++ {
		if name := fmt.Sprintf("%s#%08x", f.path, id); t.generations[name] == nil {
			return name
		}
	}
}

// leavesOut reports whether Exclude names a generation.
func (t *tracker) leavesOut(g *generation, file *followedFile) bool {
	return t.excludes(g.found()) || t.excludes(string(file.Log))
}

// rootOf returns the directory before the first wildcard of a pattern, or before its last name.
func rootOf(pattern string) string {
	if info, err := os.Stat(pattern); err == nil && info.IsDir() {
		return filepath.Clean(pattern)
	}
	root, _ := doublestar.SplitPattern(filepath.ToSlash(filepath.Clean(pattern)))
	return filepath.FromSlash(root)
}

// rootFor returns the nearest directory of a pattern above a generation's log, or else the log's own.
func (t *tracker) rootFor(file *followedFile) (nearest string) {
	for _, root := range t.last.roots {
		if len(root) > len(nearest) && (root == "." || strings.HasPrefix(string(file.Log), root+string(filepath.Separator))) {
			nearest = root
		}
	}
	return cmp.Or(nearest, filepath.Dir(string(file.Log)))
}

// dirsInUse returns the directories that have a file of the survey in or below them.
func (s *survey) dirsInUse() map[string]bool {
	dirs := map[string]bool{}
	for _, f := range s.files {
		for _, path := range []string{f.path, f.real} {
			for dir := filepath.Dir(path); !dirs[dir]; dir = filepath.Dir(dir) {
				dirs[dir] = true
			}
		}
	}
	return dirs
}

// unmounted returns an outage if the directory of a generation's pattern is missing. Its files then
// do not count as deleted: they would be read anew when a file system is mounted late.
func (t *tracker) unmounted(file *followedFile) error {
	for _, pattern := range t.patterns {
		if root := rootOf(pattern); strings.HasPrefix(string(file.Log), root+string(filepath.Separator)) {
			if _, err := os.Stat(root); absent(err) {
				return bolt.Outage(fmt.Errorf("the directory %s is missing: mount it, or make it again if its files are gone for good", root))
			}
		}
	}
	return nil
}

// Close implements io.Closer.
func (t *tracker) Close() error {
	if t.leave != nil {
		t.leave()
	}
	return t.stopWatching()
}
