//go:build unix

package files

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

var (
	histories    = flag.Int("histories", 0, "how many histories TestRotationHistories makes")
	firstHistory = flag.Uint64("history", 0, "the seed of its first one; 0: any")
)

// A history is logs in real files, and the tasks of a source that follows them. The seed decides when
// these run, are killed, stop and change their number. They log ahead: output counts with a snapshot.
type history struct {
	t      *testing.T
	ctx    context.Context // it ends if the source hangs
	random *rand.Rand
	root   string
	source *FollowSource[string]
	logs   []*modelLog
	busy   int  // of 100 steps of a writer, how many a step of the source follows
	racing bool // the source runs beside the writers instead
	lossy  bool // files are deleted

	inCluster bool // its tasks share nothing
	rules     rules.Rules

	run   *localrun.Run // nil while it stands
	tasks []*modelTask
	out   []string

	removed atomic.Bool // some file has been deleted for good

	mu      sync.Mutex
	reports []string
	trace   []string
}

type modelTask struct {
	reading.Task
	of       *history
	now      time.Duration
	reader   stream.Reader[string]
	snapshot []byte
	pending  []string
}

func (t *modelTask) Now() time.Duration { return t.now }

func (t *modelTask) Warn(_ string, cause error) { t.of.report(cause.Error()) }

type modelContext struct {
	bolt.Context
	task bolt.Task
}

func (c modelContext) Task() bolt.Task { return c.task }

func (h *history) note(what ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trace = append(h.trace, strings.ReplaceAll(fmt.Sprintln(what...), h.root, ""))
}

func (h *history) report(text string) {
	h.note("REPORT", text)
	h.mu.Lock()
	defer h.mu.Unlock()
	if isReport(text, follow.SaySole) && h.inCluster && len(h.tasks) > 1 {
		return
	}
	if !h.removed.Load() {
		h.t.Errorf("no file was deleted, and the source says: %s", text)
	}
	h.reports = append(h.reports, text)
}

func (h *history) said() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.reports
}

func (h *history) open(index, tasks int) stream.Reader[string] {
	task := bolt.Task{Parallel: tasks, Rules: int(h.rules)}
	task.Alias.Index, task.Strategy.InCluster = index, h.inCluster
	r := h.source.New()
	must.Do(h.t, r.(spout.Opener).Open(modelContext{task: task}))
	return r
}

func (h *history) restore(i int) {
	t := h.tasks[i]
	if t.reader, t.pending = h.open(i, len(h.tasks)), nil; t.snapshot != nil {
		must.Do(h.t, t.reader.Seek(t.snapshot))
	}
}

func (h *history) start() {
	if h.run != nil {
		return
	}
	h.note("START", len(h.tasks), h.inCluster)
	h.run = new(localrun.Run)
	for i := range h.tasks {
		h.restore(i)
	}
}

func (h *history) kill() {
	if h.run == nil {
		return
	}
	h.note("KILL")
	for _, t := range h.tasks {
		must.Do(h.t, t.reader.(io.Closer).Close())
	}
	h.run.Close()
	h.run = nil
}

func (h *history) snapshot(i int) {
	t := h.tasks[i]
	h.note("SNAPSHOT", i, len(t.pending))
	t.snapshot, h.out, t.pending = t.reader.Position(nil), append(h.out, t.pending...), nil
}

func (h *history) rescale(tasks int, inCluster bool) {
	var left [][]byte
	for i, t := range h.tasks {
		h.snapshot(i)
		left = append(left, must.Get(t.reader.(savepoint.Carrier).Leave()))
	}
	h.kill()
	h.tasks, h.inCluster = nil, inCluster
	for i := range tasks {
		r := h.open(i, tasks)
		must.Do(h.t, r.(savepoint.Carrier).Enter(left, false))
		h.tasks = append(h.tasks, &modelTask{Task: reading.TaskOf(h.t.Context()), of: h, snapshot: r.Position(nil)})
		must.Do(h.t, r.(io.Closer).Close())
	}
}

// poll calls a task once. It answers a failure as a user would, and reports whether there was news.
func (h *history) poll(i int, lists bool) bool {
	t, before := h.tasks[i], len(h.tasks[i].pending)
	if lists {
		t.now += time.Second
	}
	ctx := reading.WithTask(localrun.With(h.ctx, h.run), t)
	err := t.reader.Next(ctx, func(line string) { t.pending = append(t.pending, line) })
	if err == nil || errors.Is(err, spout.ErrIdle) {
		err = cmp.Or(h.ctx.Err(), err)
	}
	if h.note("POLL", i, lists, len(t.pending)-before); err == nil || errors.Is(err, spout.ErrIdle) {
		return err == nil
	}
	if !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "SkipLost") || h.source.set.SkipLost {
		h.t.Errorf("the source has failed: %v", err)
		return false
	}
	h.report(err.Error())
	h.kill()
	h.source.SkipLost()
	h.start()
	return true
}

// step is one of the source.
func (h *history) step() {
	switch n, i := h.random.IntN(100), h.random.IntN(len(h.tasks)); {
	case h.run == nil:
		if n < 6 {
			h.start()
		}
	case n < 2:
		h.kill()
	case n < 4:
		h.note("KILL TASK", i)
		must.Do(h.t, h.tasks[i].reader.(io.Closer).Close())
		h.restore(i)
	case n < 5:
		h.rescale(1+h.random.IntN(3), h.random.IntN(3) == 0)
	case n < 25:
		h.snapshot(i)
	default:
		h.poll(i, n < 60)
	}
}

// between follows each step of a writer.
func (h *history) between(what ...any) {
	h.note(what...)
	for !h.racing && !h.t.Failed() && h.random.IntN(100) < h.busy {
		h.step()
	}
}

// catchUp runs the source until it has each log's last line, and has been quiet for some rounds.
func (h *history) catchUp() {
	h.start()
	for quiet, end := 0, time.Now().Add(10*time.Second); quiet < 4 && !h.t.Failed(); {
		quiet++
		for i := range h.tasks {
			if h.poll(i, true) {
				quiet = 0
			}
			h.snapshot(i)
		}
		for _, l := range h.logs {
			last := fmt.Sprintf("%s %d ", filepath.Join(filepath.Base(l.dir), l.name), len(l.lines)-1)
			if quiet == 4 && !slices.ContainsFunc(h.out, func(line string) bool { return strings.HasPrefix(line, last) }) {
				if quiet = 0; time.Now().After(end) || h.source.set.Poll {
					h.t.Errorf("the line %q does not come", last)
				}
				time.Sleep(time.Millisecond) // for an event
			}
		}
	}
}

// replace replaces a directory: by a copy, or by an empty one.
func (h *history) replace(random *rand.Rand, dir string) {
	next, away := filepath.Join(h.root, "next"), must.Get(os.MkdirTemp(h.root, "away"))
	must.Do(h.t, os.Mkdir(next, 0o777))
	if how := random.IntN(3); how == 0 || !h.lossy {
		must.Do(h.t, os.CopyFS(next, os.DirFS(dir)))
		must.Do(h.t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, _ error) error {
			return os.Chtimes(filepath.Join(next, name), time.Time{}, must.Get(d.Info()).ModTime())
		}))
	} else {
		for _, l := range h.logs {
			if l.dir == dir {
				l.drop(true)
			}
		}
	}
	must.Do(h.t, errors.Join(os.Rename(dir, filepath.Join(away, "was")), os.Rename(next, dir)))
	if random.IntN(2) == 0 {
		must.Do(h.t, os.RemoveAll(away))
	}
	h.between("replace", dir)
}

func (h *history) act(random *rand.Rand) {
	for range 10 + random.IntN(40) {
		switch l, n := h.logs[random.IntN(len(h.logs))], random.IntN(100); {
		case n < 30:
			l.rotate()
		case n < 33 && h.lossy:
			l.remove(n > 30)
		case n < 35 && h.lossy && len(l.rotated) > 0:
			l.expire(len(l.rotated) - 1)
		case n == 35 && (h.lossy || !h.racing): // a race could see no directory
			h.replace(random, l.dir)
		default:
			l.write()
		}
	}
	for _, l := range h.logs {
		l.write()
	}
}

func runHistory(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	h := &history{t: t, random: rand.New(rand.NewPCG(seed, 1)), root: must.Get(filepath.EvalSymlinks(t.TempDir())), lossy: random.IntN(2) == 0}
	h.inCluster = h.random.IntN(4) == 0
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	h.ctx = ctx
	defer func() {
		if h.kill(); t.Failed() {
			for i, task := range h.tasks {
				source.Inspect(append([]byte{0}, task.snapshot...), func(name string, at json.RawMessage, ended bool) { h.note("TASK", i, name, ended, string(at)) })
			}
			t.Logf("repeat it with -history %d -histories 1\n%s", seed, strings.Join(slices.Compact(h.trace), ""))
		}
	}()
	pattern := []string{"*/*.log", "*/*.log", "*/*.log*", "**/*.log", "."}[random.IntN(5)]
	h.source = Follow(format.Text(), filepath.Join(h.root, "logs", pattern)).Grace(time.Nanosecond)
	h.source.set.Poll = random.IntN(8) > 0
	h.note("pattern", pattern, "poll", h.source.set.Poll)
	for range 1 + random.IntN(3) {
		h.tasks = append(h.tasks, &modelTask{Task: reading.TaskOf(t.Context()), of: h})
	}
	for i := range 1 + random.IntN(3) {
		l := &modelLog{
			history: h, random: random, name: []string{"api.log", "0.log", "db-2.log"}[i], dir: filepath.Join(h.root, "logs", fmt.Sprint("host", random.IntN(2))),
			rotator: rotators[random.IntN(len(rotators))], packing: []string{"", "", ".gz", ".gz", ".gz", ".zst", ".xz", ".zip"}[random.IntN(8)],
			banner: random.IntN(3) == 0,
		}
		if h.lossy {
			l.keep = random.IntN(4)
		}
		h.note("log", l.dir, l.name, l.rotator.name, l.packing, "keep", l.keep)
		must.Do(t, os.MkdirAll(l.dir, 0o777))
		l.write()
		h.logs = append(h.logs, l)
	}
	h.catchUp()
	if h.busy, h.racing = []int{5, 30, 60, 80}[random.IntN(4)], random.IntN(8) == 0; h.racing {
		h.note("racing")
		done := make(chan struct{})
		go func() {
			defer close(done)
			h.act(random)
		}()
		for running := true; running && !h.t.Failed(); h.step() {
			select {
			case <-done:
				running = false
			default:
			}
		}
		<-done
	} else {
		h.act(random)
	}
	h.catchUp()
	h.check()
}

func isReport(text string, formats ...string) bool {
	return slices.ContainsFunc(formats, func(format string) bool {
		parts := strings.Split(strings.ReplaceAll(format, "%d", "%s"), "%s")
		return strings.Contains(text, slices.MaxFunc(parts, func(a, b string) int { return len(a) - len(b) }))
	})
}

// check compares the output with what was written.
func (h *history) check() {
	got := map[string][]int{}
	for _, line := range h.out {
		var name string
		var n int
		if _, err := fmt.Sscan(line, &name, &n); err == nil {
			got[name] = append(got[name], n)
		} else if line != "banner" {
			h.t.Errorf("the line %q was never written", line)
		}
	}
	kept := h.keptLines()
	for _, l := range h.logs {
		name := filepath.Join(filepath.Base(l.dir), l.name)
		h.checkLog(l, got[name], kept[name])
	}
}

// keptLines returns the numbers of the lines that the files of each log still have.
func (h *history) keptLines() map[string]map[int]bool {
	kept := map[string]map[int]bool{}
	for _, l := range h.logs {
		numbers := map[int]bool{}
		for _, file := range append(slices.Clone(l.rotated), l.name) {
			text := must.Get(io.ReadAll(must.Get(plaintext.Decompress(bytes.NewReader(l.text(file))))))
			for line := range strings.Lines(string(text)) {
				var name string
				var n int
				if _, err := fmt.Sscan(line, &name, &n); err == nil {
					numbers[n] = true
				}
			}
		}
		kept[filepath.Join(filepath.Base(l.dir), l.name)] = numbers
	}
	return kept
}

// checkLog wants each line once. Only the end of a deleted file may be missing, and only a line that was written to a
// rotated file may come late.
func (h *history) checkLog(l *modelLog, got []int, kept map[int]bool) {
	punctual := slices.DeleteFunc(slices.Clone(got), func(n int) bool { return l.lines[n].late })
	if !slices.IsSorted(punctual) && !(l.banner && h.removed.Load()) { // a later file may pass for a deleted one
		h.t.Errorf("%s is out of order: %v", l.name, got)
	}
	times, cut := make([]int, len(l.lines)), map[int]bool{}
	for _, n := range got {
		times[n]++
	}
	for n, line := range l.lines {
		switch {
		case times[n] > 1:
			h.t.Errorf("line %d of %s has come %d times", n, l.name, times[n])
		case times[n] == 0 && (kept[n] || !h.removed.Load()):
			h.t.Errorf("line %d of %s is lost, and its file was not deleted", n, l.name)
		case times[n] == 1 && cut[line.generation]:
			h.t.Errorf("line %d of %s has come, and one before it in its file is lost", n, l.name)
		default:
			cut[line.generation] = times[n] == 0
			continue
		}
		return
	}
}

// These have failed once.
func TestKnownHistories(t *testing.T) {
	for _, seed := range []uint64{
		586647019,  // log4j2's 0-1.log is first seen while there is no 0.log
		2623934608, // only a banner was seen, its archive expires, and the live file has the same banner
		700779241,  // likewise under copytruncate, where it has the same inode too
		2026317548, // a file is rotated before its turn, and the next one has its banner and its inode
		2016819,    // a short file is taken for a log of its own, copied with its directory, and renumbered
		77006223,   // a position has only a banner, and the log is truncated until that generation has expired
		500006339,  // a truncated file with a banner has a second gap
	} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			runHistory(t, seed)
		})
	}
}

// Each line comes once and in order, unless its file is deleted. Only a deletion justifies a failure or a warning.
func TestRotationHistories(t *testing.T) {
	first, n := *firstHistory, *histories
	if first == 0 {
		first = uint64(rand.Uint32())
	}
	if n == 0 && testing.Short() {
		n = 10
	} else if n == 0 {
		n = nightly.Seeds(100, 5000)
	}
	for seed := first; seed < first+uint64(n); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			runHistory(t, seed)
		})
	}
}
