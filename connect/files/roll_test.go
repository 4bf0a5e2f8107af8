package files_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

const hourly = "dt=2006-01-02/hour=15"

var everyThird = files.FolderByTime(hourly, time.UTC, func(m moved) time.Time { return time.Unix(int64(m.N%3)*3600, 0) })

var snapshotting = []strategy.Strategy{strategy.Backtrack, strategy.Barrier, strategy.Ack}

// inTree returns the numbers in all parts below a directory. In each folder, the order of the parts'
// numbers must be that of the hundreds.
func inTree(t *testing.T, dir string) (numbers []int) {
	hundreds := map[string][][2]int{} // by folder: part and hundred
	must.Do(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, ".tmp") {
			return err
		}
		part := must.Get(strconv.Atoi(filepath.Ext(strings.TrimSuffix(path, ".csv"))[1:]))
		for _, line := range strings.Fields(string(must.Get(os.ReadFile(path))))[1:] {
			n, folder := must.Get(strconv.Atoi(line)), filepath.Dir(path)
			if folder != dir && !strings.HasSuffix(folder, fmt.Sprint("hour=0", n%3)) {
				t.Errorf("%s has %d", path, n)
			}
			numbers, hundreds[folder] = append(numbers, n), append(hundreds[folder], [2]int{part, n / 100})
		}
		return nil
	}))
	for folder, all := range hundreds {
		slices.SortStableFunc(all, func(a, b [2]int) int { return a[0] - b[0] })
		if !slices.IsSortedFunc(all, func(a, b [2]int) int { return a[1] - b[1] }) {
			t.Errorf("%s has the parts and hundreds %v", folder, slices.Compact(all))
		}
	}
	slices.Sort(numbers)
	return numbers
}

func wantInTree(t *testing.T, dir string, n int) {
	t.Helper()
	if got := inTree(t, dir); len(got) != n || len(slices.Compact(got)) != n {
		t.Errorf("%d numbers, want %d different ones", len(got), n)
	}
}

// silent runs a job whose input stops after ten values, until a condition holds.
func silent(t *testing.T, sink stream.Sink[moved], until func() bool, options ...askback.Option) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	top := stream.New("silent")
	stream.To(stream.From(top, "in", upTo{limit: 10, end: new(atomic.Int64), reached: func() {}}), "out", sink)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil && !until() {
			time.Sleep(2 * time.Millisecond)
		}
		stop()
	})
	_, err := askback.Run(ctx, top, append(options, askback.WithSnapshotEvery(10*time.Millisecond))...)
	stop()
	if watching.Wait(); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

func TestSilentStreamRolls(t *testing.T) {
	const every = 500 * time.Millisecond
	for _, s := range snapshotting {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			t.Parallel()
			dir, began := t.TempDir(), time.Now()
			sink := files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Roll(1<<20), files.RollEvery(every))
			if silent(t, sink, func() bool { return len(inTree(t, dir)) == 10 }, askback.WithStrategy(s)); time.Since(began) < every {
				t.Errorf("the part is there after %v", time.Since(began))
			}
		})
	}
}

// No run lasts as long as the part may stay open.
func TestTimeCountsAcrossRestarts(t *testing.T) {
	t.Parallel()
	const every = 1500 * time.Millisecond
	dir, log := t.TempDir(), t.TempDir()
	sink := files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.RollEvery(every))
	for began := time.Now(); len(inTree(t, dir)) < 10; {
		if time.Since(began) > time.Minute {
			t.Fatal("no part appears")
		}
		end := time.Now().Add(every / 2)
		silent(t, sink, func() bool { return time.Now().After(end) }, askback.WithDir(log))
	}
	wantInTree(t, dir, 10)
}

// The drain begins when a snapshot has left the part open.
func TestDrainEndsATimedPart(t *testing.T) {
	for _, s := range snapshotting {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			t.Parallel()
			dir, drain := t.TempDir(), make(chan struct{})
			begin := sync.OnceFunc(func() { close(drain) })
			top := stream.New("drained")
			in := upTo{limit: 10, end: new(atomic.Int64), reached: func() {
				if staged := must.Get(filepath.Glob(filepath.Join(dir, "*.tmp"))); len(staged) > 0 { // by a snapshot
					begin()
				}
			}}
			stream.To(stream.From(top, "in", in), "out", files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.RollEvery(time.Hour)))
			must.Get(askback.Run(t.Context(), top, askback.WithStrategy(s), askback.WithDir(t.TempDir()), askback.WithSnapshotEvery(50*time.Millisecond), askback.WithDrain(drain, 0)))
			wantInTree(t, dir, 10)
		})
	}
}

// Each plan leaves its parts open for the next one, which has other options or other tasks.
func TestOptionsChangeBetweenPlans(t *testing.T) {
	large := files.Roll(1 << 20)
	plans := []struct {
		tasks int
		opts  []files.Option
	}{
		{2, []files.Option{large}},
		{1, []files.Option{large, everyThird}},
		{3, []files.Option{large, everyThird}},
		{1, []files.Option{large, everyThird}},
		{1, []files.Option{large, files.FormatExtension()}},
		{2, []files.Option{files.RollEvery(time.Hour), everyThird}},
		{2, []files.Option{large, everyThird}},
		{1, nil},
	}
	for _, by := range []string{"savepoint", "drain"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			dir, log, from := t.TempDir(), t.TempDir(), ""
			for i, c := range plans {
				p := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), c.opts...), tasks: c.tasks, limit: 100 * (i + 1), from: from, last: i == len(plans)-1}
				if by == "drain" {
					must.Do(t, p.resume(t, log, p.limit))
				} else {
					from = must.Get(p.run(t))
				}
			}
			wantInTree(t, dir, 100*len(plans))
			if staged := must.Get(filepath.Glob(filepath.Join(dir, "*-*.tmp"))); len(staged) > 0 {
				t.Errorf("left are %q", staged)
			}
		})
	}
}

func TestOpenPartWasPublishedIntoFolders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Roll(1<<20), everyThird), tasks: 1, limit: 100, end: 150}
	p.from = must.Get(p.run(t))
	p.limit, p.last = 200, true
	_, err := p.run(t)
	says(t, err, "do not remove the files named out.00000001.csv from any folder", "--write-again out", "!lost")
	must.Get(p.run(t, askback.WithWriteAgain("out")))
	if got := inTree(t, dir); len(got) != 250 || len(slices.Compact(got)) != 200 {
		t.Errorf("%d numbers, want 200, and 50 of them again", len(got))
	}
}

func TestSecondRunBlamesNoValue(t *testing.T) {
	for _, fused := range []bool{false, true} {
		dir := t.TempDir()
		var err error
		for range 2 {
			top := stream.New("twice")
			values := stream.From(top, "in", stream.Slice(1, 2, 3)).Rebalance()
			if fused {
				values = stream.Map(values, "same", func(n int) int { return n })
			}
			stream.To(values, "out", files.Sink[int](filepath.Join(dir, "out")))
			_, err = askback.Run(t.Context(), top, askback.WithSnapshotEvery(time.Hour))
		}
		says(t, err, "take the parts of all tasks away", "!tuple", "!skip")
		if _, blames := errors.AsType[*bolt.TupleError](err); blames || !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("error %#v", err)
		}
	}
}

// linesOf returns what the default format makes of a value.
func linesOf[T any](t *testing.T, v T, options ...files.Option) (string, error) {
	top, path := stream.New("tabs"), filepath.Join(t.TempDir(), "out")
	stream.To(stream.From(top, "in", stream.Slice(v)), "out", files.Sink[T](path, append(options, files.Single())...))
	_, err := askback.Run(t.Context(), top)
	lines, _ := os.ReadFile(path)
	return string(lines), err
}

func TestDefaultFormatKeepsValuesApart(t *testing.T) {
	type pair struct{ A, B string }
	if got := must.Get(linesOf(t, pair{`C:\n`, "a\tb\r\nc"})); got != `C:\\n`+"\t"+`a\tb\r\nc`+"\n" {
		t.Errorf("the fields are written as %q", got)
	}
	const line = "a line\tof the user's \\"
	if got := must.Get(linesOf(t, line)); got != line+"\n" {
		t.Errorf("a lone value is written as %q", got)
	}
	_, err := linesOf(t, "a\nb")
	says(t, err, "line break")
	_, err = linesOf(t, pair{A: "\xff"}, files.JSON())
	says(t, err, "field A", "UTF-8")
}

func TestJSONRefusesLostFields(t *testing.T) {
	type row struct {
		Lost struct {
			at time.Time `askback:"-"`
		}
		Kept time.Time
	}
	for _, sink := range []stream.Sink[row]{
		files.Sink[row](filepath.Join(t.TempDir(), "out"), files.JSON()),
		files.Write(format.JSON[row](), filepath.Join(t.TempDir(), "out")),
	} {
		top := stream.New("lossy")
		stream.To(stream.From(top, "in", stream.Slice(row{}, row{})), "out", sink).Parallel(1)
		_, err := askback.Run(t.Context(), top)
		says(t, err, "field Lost ", "!field Kept")
	}
}

// The open parts end where the format changes, also if one task takes over several.
func TestFormatChangesBetweenPlans(t *testing.T) {
	for _, by := range []string{"savepoint", "drain"} {
		for _, tasks := range []int{1, 2} {
			dir, log, from := t.TempDir(), t.TempDir(), ""
			for i, f := range []format.Format[moved]{format.CSV[moved](), format.JSON[moved]()} {
				p := plan{sink: files.Write(f, filepath.Join(dir, "out"), files.Roll(1<<20)), tasks: []int{2, tasks}[i], limit: 100 * (i + 1), from: from, last: i == 1}
				if by == "drain" {
					must.Do(t, p.resume(t, log, p.limit))
				} else {
					from = must.Get(p.run(t))
				}
			}
			var rows, objects int
			for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "out*[0-9]"))) {
				text := string(must.Get(os.ReadFile(path)))
				switch lines, n := strings.Count(text, "\n"), strings.Count(text, "}\n"); n {
				case 0:
					rows += lines - 1
				case lines:
					objects += n
				default:
					t.Errorf("%s, %d tasks: %s has both formats", by, tasks, path)
				}
			}
			if rows != 100 || objects != 100 {
				t.Errorf("%s, %d tasks: %d rows and %d objects, want 100 of each", by, tasks, rows, objects)
			}
		}
	}
}

func TestFunctionChangesBetweenPlans(t *testing.T) {
	lines := []func([]byte, moved) []byte{
		func(dst []byte, _ moved) []byte { return append(dst, "old"...) },
		func(dst []byte, _ moved) []byte { return append(dst, "new"...) },
	}
	for _, by := range []string{"savepoint", "drain"} {
		for _, tasks := range []int{1, 2} {
			dir, log, from := t.TempDir(), t.TempDir(), ""
			for i, f := range lines {
				p := plan{sink: files.Sink[moved](filepath.Join(dir, "out"), files.Format(f), files.Roll(1<<20)), tasks: []int{2, tasks}[i], limit: 100 * (i + 1), from: from, last: i == 1}
				if by == "drain" {
					must.Do(t, p.resume(t, log, p.limit))
				} else {
					from = must.Get(p.run(t))
				}
			}
			all := ""
			for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "out*[0-9]"))) {
				text := string(must.Get(os.ReadFile(path)))
				if all += text; strings.Contains(text, "old") && strings.Contains(text, "new") {
					t.Errorf("%s, %d tasks: %s has both kinds", by, tasks, path)
				}
			}
			if old, next := strings.Count(all, "old"), strings.Count(all, "new"); old != 100 || next != 100 {
				t.Errorf("%s, %d tasks: %d old lines and %d new ones, want 100 of each", by, tasks, old, next)
			}
		}
	}
}

// A single file cannot end where the format changes, so the sink fails; and only then.
func TestSingleRefusesAnotherFormat(t *testing.T) {
	own := files.Format(func(dst []byte, _ moved) []byte { return append(dst, "own"...) })
	forms := map[string][]files.Option{"tabs": nil, "JSON": {files.JSON()}, "own": {own}}
	for _, change := range [][2]string{{"tabs", "JSON"}, {"JSON", "own"}, {"own", "tabs"}, {"own", "own"}} {
		t.Run(change[0]+" to "+change[1], func(t *testing.T) {
			t.Parallel()
			path, log := filepath.Join(t.TempDir(), "out"), t.TempDir()
			resume := func(form string, limit int, options ...askback.Option) error {
				sink := files.Sink[moved](path, append([]files.Option{files.Single()}, forms[form]...)...)
				return plan{sink: sink, tasks: 1, limit: limit, last: limit == 200}.resume(t, log, limit, options...)
			}
			must.Do(t, resume(change[0], 100))
			err := resume(change[1], 200)
			if change[0] != change[1] {
				if err == nil || !strings.Contains(err.Error(), "would get lines of both") {
					t.Fatalf("the error is %v", err)
				}
				if change[0] == "tabs" {
					err = resume(change[0], 200)
				} else {
					err = resume(change[1], 200, askback.WithWriteAgain("out"))
				}
			}
			must.Do(t, err)
			if lines := strings.Count(string(must.Get(os.ReadFile(path))), "\n"); lines != 200 {
				t.Errorf("the file has %d lines", lines)
			}
		})
	}
}
