package follow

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
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/connector/scan"
)

const (
	maxSurveys = 5                // in a row, until two agree
	calmFor    = 15 * time.Second // some changes send no event, such as a write through a hard link
	calmShare  = 300              // that long for each unit of time that the last listing took, if that is longer
	damagedFor = time.Minute      // until then an archive may still be written
)

// End is a position of Follow.
type End = scan.End[Evidence]

// A tracker knows where the generations of a source are. It alone decides that, for the listings and
// for the readers: if they disagreed, a copy would be read both as a new file and as the old one.
//
// The tasks of a local run share one. Then a new generation goes to the task that has its log. On a
// cluster one task has all. Tasks that are apart, as release 0.2 has left them, have one each, and a
// generation goes to the task of its first record, which is the same in all its forms (docs/design/sources.md).
type tracker struct {
	*Options
	task   bolt.Task // any of them
	apart  bool
	binary bool
	watcher

	mu      sync.Mutex // is not held during I/O
	inputs  []*Input   // of each task; nil until it has come
	said    map[string]bool
	ended   []*endedFile  // see linger
	surveys atomic.Uint64 // how many have begun

	surveying sync.Mutex // for the rest
	last      *survey
	digest    map[string]uint64
	verdict   *verdict             // of the last survey, if it was for a listing and the generations are as then
	CalmUntil time.Time            // until then it holds, unless there is an event
	wokeAt    time.Time            // all readers, since listings fail
	holes     map[string]time.Time // by log: since when a number is missing among its new files
	orphaned  []*endedFile         // see checkEnded
	leave     func()               // see fsys.Reads.Enter
}

// A verdict is the outcome of surveys.
type verdict struct {
	claims []*claim
	fresh  []*LogFile
	sure   func(log string) bool
	all    bool // it is sure of all logs
}

// all returns the generations of all tasks.
func (t *tracker) all() (all []*generation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, in := range t.inputs {
		if in != nil {
			all = slices.AppendSeq(all, maps.Values(in.generations))
		}
	}
	return all
}

// judge takes surveys until two agree, and tells the generations their homes. Fresh may be nil. The
// caller holds surveying.
func (t *tracker) judge(ctx context.Context, fresh func(*survey) []*LogFile) (v verdict, err error) {
	t.verdict = nil
	for i := 0; i < maxSurveys && !v.all; i++ {
		number := t.surveys.Add(1)
		v = verdict{all: true}
		for _, g := range t.all() {
			if c := g.claim(); c.file != nil {
				v.claims = append(v.claims, c)
			}
		}
		s, err := t.last.next(ctx, v.claims)
		if err != nil {
			return v, err
		}
		if t.OldestFirst {
			s.keepNewest()
		}
		s.match(ctx, v.claims)
		for _, c := range v.claims {
			if c.changed != nil && !c.ended && !t.RereadChanged && !t.SkipChanged { // its reader fails
				c.changed.taken = true
			}
		}
		if fresh != nil {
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
	var newest *LogFile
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

func olderFirst(a, b *LogFile) int {
	return cmp.Or(cmp.Compare(a.Modified, b.Modified), cmp.Compare(a.Born, b.Born), strings.Compare(a.path, b.path))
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
	awaited, yielding := awaited(v.claims), t.yielding(v.claims)
	for _, c := range v.claims {
		g, f, log := c.of, c.home, string(c.file.Log)
		g.mu.Lock()
		g.missed = f == nil || c.sought && !v.sure(log)
		if was := g.home; v.sure(log) && (f != nil || t.last.unreadable(log) == nil) {
			h := home{LogFile: f, text: c.file.Fingerprint, length: was.length}
			if f != nil {
				if c.fit != fitExact {
					h.text = f.Fingerprint
				}
				g.noteGrowth(c)
				h.length, h.live, g.missing = h.text.Size, f.role == roleLive && !awaited[c.name], time.Time{}
				if f.role == roleLive && yielding[c.name] {
					h.live, h.yields = true, c.name
				}
			} else if !c.gone {
				g.missing = time.Now()
			}
			h.shape = t.last.shapeAfter(c)
			if c.changed != nil {
				h.Changed = c.changed.path
			}
			g.home, g.judged = h, survey
			if h.live != was.live || h.yields != was.yields || h.text != was.text || f != nil && (was.LogFile == nil || f.Stat != was.Stat || f.base != was.base) {
				g.wake()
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
			return fmt.Errorf("%w: each live file stays open, so raise the limit (ulimit -Hn, fs.file-max), or follow fewer files", fsys.Outage(f.err))
		case f.role == roleStray && !f.needed:
		case errors.Is(f.err, fs.ErrPermission):
			return fmt.Errorf("%w: allow it, or leave the file out with Exclude", fsys.Outage(f.err))
		case f.err != nil && f.err != errMoved:
			return fsys.Outage(f.err)
		case f.content != nil && f.damage != nil && !f.taken && time.Since(f.since) > damagedFor && s.twin(f) == nil:
			return bolt.Outage(fmt.Errorf("%w: %s: %v: replace it with a sound copy, remove it, or leave it out with Exclude", fsys.ErrContent, f.path, f.damage))
		}
	}
	return nil
}

// Locate returns the home of a generation by a survey that begins after the call. Readers that ask
// together share one.
func (t *tracker) Locate(ctx context.Context, g *generation) (home, error) {
	asked := t.surveys.Load()
	for pause := (retry.Backoff{Min: time.Millisecond, Max: time.Second}); ; {
		h, sure, err := t.tryLocate(ctx, g, asked)
		if err != nil || sure {
			return h, err
		}
		if err := pause.Wait(ctx); err != nil {
			return h, err
		}
	}
}

func (t *tracker) tryLocate(ctx context.Context, g *generation, asked uint64) (h home, sure bool, err error) {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	if _, _, judged := g.state(); judged <= asked {
		_, err = t.judge(ctx, nil)
	}
	file, h, judged := g.state()
	if err == nil && judged <= asked {
		err = t.last.unreadable(string(file.Log))
	}
	return h, judged > asked, err
}

// leavesOut reports whether Exclude names a generation.
func (t *tracker) leavesOut(g *generation, file *Evidence) bool {
	return t.Excludes(g.found()) || t.Excludes(string(file.Log))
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
func (t *tracker) rootFor(file *Evidence) (nearest string) {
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
func (t *tracker) unmounted(file *Evidence) error {
	for _, pattern := range t.Patterns {
		if root := rootOf(pattern); strings.HasPrefix(string(file.Log), root+string(filepath.Separator)) {
			if _, err := os.Stat(root); fsys.Absent(err) {
				return bolt.Outage(fmt.Errorf("the directory %s is missing: mount it, or make it again if its files are gone for good", root))
			}
		}
	}
	return nil
}

// Close implements localrun.Service.
func (t *tracker) Close() {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	if t.leave != nil {
		t.leave()
	}
	t.stopWatching()
	t.stopLingering()
}
