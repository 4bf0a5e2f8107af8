package filesink

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

func publishAll[T any](t *testing.T, w *writer[T], values ...T) {
	t.Helper()
	for _, v := range values {
		must.Do(t, w.Write(t.Context(), v))
	}
	must.Get(w.Snapshot())
	must.Do(t, w.Commit())
}

// wantTree expects exactly some files, each given as its path, a space and its content.
func wantTree(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	for _, name := range filesBelow(t, dir) {
		got = append(got, name+" "+string(must.Get(os.ReadFile(filepath.Join(dir, name)))))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the files are\n%q, want\n%q", got, want)
	}
}

func unsynced(o *Options) { o.fsync = noSync }

var byHour = FolderByTime("dt=2006-01-02/hour=15", time.FixedZone("", 3600), func(r wordRow) time.Time { return time.Unix(int64(r.N)*3600, 0) })

type noExtension struct{ format.Format[wordRow] }

func TestExtensions(t *testing.T) {
	own := Format(func(dst []byte, _ wordRow) []byte { return dst })
	for want, sink := range map[string]func(path string) stream.Sink[wordRow]{
		"out.00000001":        func(p string) stream.Sink[wordRow] { return Write(format.CSV[wordRow](), p, RollEvery(time.Hour)) },
		"out.00000001.csv":    func(p string) stream.Sink[wordRow] { return Write(format.CSV[wordRow](), p, FormatExtension()) },
		"out.00000001.jsonl":  func(p string) stream.Sink[wordRow] { return Write(format.JSON[wordRow](), p, FormatExtension()) },
		"out.00000001.ndjson": func(p string) stream.Sink[wordRow] { return Sink[wordRow](p, JSON(), Extension(".ndjson")) },
		"out.00000001.tsv":    func(p string) stream.Sink[wordRow] { return Sink[wordRow](p, FormatExtension()) },
		"out.txt":             func(p string) stream.Sink[wordRow] { return Sink[wordRow](p, own, FormatExtension(), Single()) },
		"out.jsonl": func(p string) stream.Sink[wordRow] {
			return Sink[wordRow](p+".jsonl", JSON(), FormatExtension(), Single())
		},
		"n=1/out.00000001": func(p string) stream.Sink[wordRow] { return Sink[wordRow](p, byRow, Extension("")) },
		"n=1/out.00000001.tsv": func(p string) stream.Sink[wordRow] {
			return Write(format.CSV[wordRow](format.Separator('\t')), p, byRow)
		},
	} {
		dir := t.TempDir()
		w := startWriter(t, sink(filepath.Join(dir, "out")), 1)
		must.Do(t, errors.Join(w.Write(t.Context(), wordRow{"a", 1}), w.Finish(t.Context(), nil)))
		if publishAll(t, w); !slices.Equal(filesBelow(t, dir), []string{want}) {
			t.Errorf("%q, want %s", filesBelow(t, dir), want)
		}
	}
}

func TestLayoutIsRefused(t *testing.T) {
	at := func(wordRow) time.Time { return time.Time{} }
	for _, layout := range []string{"", "%Y/%m/%d", "yyyy-MM-dd", "/2006", "../2006", "2006//01", "2006/", "_dt=2006", "2006/../01"} {
		refused(t, Sink[wordRow]("x", FolderByTime(layout, time.UTC, at)), "the layout is")
	}
	for _, ext := range []string{"csv", ".", ".a/b", ".tmp", ".csv.tmp", "/../x"} {
		refused(t, Sink[wordRow]("x", Extension(ext)), "the extension is")
	}
	refused(t, Sink[wordRow]("x", FolderByTime("2006", time.Local, at)), "time.Local")
	refused(t, Sink[wordRow]("x", FolderByTime("2006", nil, at)), "the zone is nil")
	refused(t, Sink[wordRow]("x", FolderByTime[wordRow]("2006", time.UTC, nil)), "function is nil")
	refused(t, Sink[wordRow]("x", FolderBy("../a", func(r wordRow) string { return r.Word })), "the key is")
	refused(t, Sink[string]("x", byHour), "FolderByTime was given a function of filesink.wordRow")
	refused(t, Sink[wordRow]("x", byHour, Single()), "leave it out")
	refused(t, Sink[wordRow]("x", RollEvery(time.Second), Single()), "leave it out")
	refused(t, Sink[wordRow]("x", RollEvery(-1)), "a positive time")
	refused(t, Write[wordRow](noExtension{format.CSV[wordRow]()}, "x", FormatExtension()), "files.Extension")
}

func TestFoldersByTime(t *testing.T) {
	dir := t.TempDir()
	w := startWriter(t, Write(format.CSV[wordRow](), filepath.Join(dir, "out"), byHour), 1)
	publishAll(t, w, wordRow{"a", 22}, wordRow{"b", 23}, wordRow{"c", 22})
	publishAll(t, w, wordRow{"late", 22})
	wantTree(t, dir, "dt=1970-01-01/hour=23/out.00000001.csv Word,N\na,22\nc,22\n", "dt=1970-01-01/hour=23/out.00000002.csv Word,N\nlate,22\n",
		"dt=1970-01-02/hour=00/out.00000001.csv Word,N\nb,23\n")

	fresh := startWriter(t, Write(format.JSON[wordRow](), filepath.Join(dir, "out"), byRow), 1)
	if err := fresh.Write(t.Context(), wordRow{}); !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "hour=23/out.00000002.csv") {
		t.Errorf("a fresh run: %v", err)
	}
}

func TestFoldersOfTuples(t *testing.T) {
	dir := t.TempDir()
	s := sinkOf(t, filepath.Join(dir, "out"), 0, 1, FolderByTime("2006", time.UTC, func(t tuple.Tuple) time.Time { return t.Time(1) }))
	for _, bad := range []any{time.Time{}, time.UnixMilli(1.7e15), "no time"} {
		if err := s.Execute(t.Context(), fileTuple(t, bad), nil); err == nil || bolt.IsOutage(err) || bolt.IsPermanent(err) {
			t.Errorf("%v: %v, want an error of the value", bad, err)
		}
	}
	must.Do(t, errors.Join(s.Execute(t.Context(), fileTuple(t, time.Unix(0, 0)), nil), commit(s)))
	wantTree(t, dir, "1970/out.00000001.tsv row\t1970-01-01T00:00:00Z\n")
}

func TestTextStaysInItsFolder(t *testing.T) {
	for text, want := range map[string]string{
		"../../x": "..%2F..%2Fx", "..": "..", "/etc": "%2Fetc", `a\b`: "a%5Cb", "": "__HIVE_DEFAULT_PARTITION__",
		"a%2Fb": "a%252Fb", "a=b\x00\n": "a%3Db%00%0A", "Köln am Rhein": "Köln am Rhein", "\xff": "%FF",
	} {
		dir := t.TempDir()
		w := startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), FormatExtension(), unsynced,
			FolderBy("w", func(r wordRow) string { return r.Word }), byRow), 1)
		if err := w.Write(t.Context(), wordRow{Word: strings.Repeat("/", 85)}); !strings.Contains(fmt.Sprint(err), "shorten") || bolt.IsPermanent(err) {
			t.Errorf("a long text: %v", err)
		}
		publishAll(t, w, wordRow{Word: text})
		got := must.Get(filepath.Glob(filepath.Join(dir, "*", "*", "*")))
		if len(got) != 1 || got[0] != dir+"/w="+want+"/n=0/out.00000001.tsv" {
			t.Errorf("%q goes to %q, want w=%s", text, got, want)
		}
	}
}

// A backlog over many folders costs neither descriptors nor room in the snapshot, and shows no file too early.
func TestThousandsOfFolders(t *testing.T) {
	inMemory(t)
	const folders = 3000
	descriptors := func() int { open, _ := os.ReadDir("/proc/self/fd"); return len(open) }
	dir, before, most, steps := t.TempDir(), descriptors(), 0, 0
	sink := Write(format.CSV[wordRow](), filepath.Join(dir, "out"), byHour, unsynced, func(o *Options) {
		o.buffer, o.step = 100, func(string) error {
			if steps++; steps%100 == 0 {
				most = max(most, descriptors()-before)
			}
			return nil
		}
	})
	w := startWriter(t, sink, 1)
	for i := range 3 * folders {
		must.Do(t, w.Write(t.Context(), wordRow{fmt.Sprint(i / folders), i % folders}))
	}
	snapshot := must.Get(w.Snapshot())
	for _, name := range filesBelow(t, dir) {
		if !parts.Hidden(name) || !fsys.IsStaged(name) {
			t.Fatalf("%s is there before the commit", name)
		}
	}
	w = startWriter(t, sink, 2)
	must.Do(t, errors.Join(w.Restore(snapshot), w.Commit()))
	var want []string
	for n := range folders {
		want = append(want, fmt.Sprintf("%s/out.00000001.csv Word,N\n0,%d\n1,%[2]d\n2,%[2]d\n", time.Unix(int64(n+1)*3600, 0).UTC().Format("dt=2006-01-02/hour=15"), n))
	}
	if wantTree(t, dir, want...); len(snapshot) > 500 || most > 10 {
		t.Errorf("the snapshot has %d bytes, and %d files were open", len(snapshot), most)
	}
}

func TestAnyLostFileOfAPartIsNamed(t *testing.T) {
	for lost := range 4 { // the list and three pieces
		for _, damage := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 1) }} {
			dir := t.TempDir()
			sink := Sink[wordRow](filepath.Join(dir, "out"), byRow, unsynced)
			w := startWriter(t, sink, 1)
			for n := range 3 {
				must.Do(t, w.Write(t.Context(), wordRow{"a", n}))
			}
			snapshot, first := must.Get(w.Snapshot()), w.out.state.Closed[0]
			name := first.piece(lost, "", 0).Name
			if lost == 3 {
				name = first.Name
			}
			must.Do(t, damage(filepath.Join(dir, name)))
			w = startWriter(t, sink, 2)
			if err := errors.Join(w.Restore(snapshot), w.Commit()); !errors.Is(err, fsys.ErrLost) || !strings.Contains(err.Error(), name) {
				t.Errorf("without %s: %v", name, err)
			}
		}
	}
}

// A part keeps the names and the content of the program that began it, whether it is open or closed.
func TestOptionsChangeAtARestart(t *testing.T) {
	type program struct {
		sink func(path string, roll Option) stream.Sink[wordRow]
		file string // with the number of the part and the word
	}
	written := func(options ...format.CSVOption) func(string, Option) stream.Sink[wordRow] {
		return func(p string, roll Option) stream.Sink[wordRow] {
			return Write(format.CSV[wordRow](options...), p, roll, unsynced)
		}
	}
	programs := []program{
		{func(p string, roll Option) stream.Sink[wordRow] { return Sink[wordRow](p, roll, unsynced) }, "out.%08d %s\t1\n"},
		{func(p string, roll Option) stream.Sink[wordRow] {
			return Write(format.CSV[wordRow](), p, roll, unsynced, FormatExtension())
		}, "out.%08d.csv Word,N\n%s,1\n"},
		{func(p string, roll Option) stream.Sink[wordRow] {
			return Write(format.CSV[wordRow](), p, roll, unsynced, byRow)
		}, "n=1/out.%08d.csv Word,N\n%s,1\n"},
		{func(p string, roll Option) stream.Sink[wordRow] { return Sink[wordRow](p, roll, unsynced, JSON()) }, "out.%08d {\"Word\":\"%s\",\"N\":1}\n"},
		{written(), "out.%08d Word,N\n%s,1\n"},
		{written(format.Columns("Word", "N")), "out.%08d %s,1\n"},
		{written(format.Columns("N", "Word")), "out.%08d 1,%s\n"},
		{written(format.Columns("N", "Word"), format.Separator(';')), "out.%08d 1;%s\n"},
		{func(p string, roll Option) stream.Sink[wordRow] { return Sink[wordRow](p, roll, unsynced, byRow) }, "n=1/out.%08d.tsv %s\t1\n"},
	}
	for i, old := range programs {
		for _, next := range slices.Delete(slices.Clone(programs), i, i+1) {
			for _, roll := range []Option{Roll(0), Roll(1000)} {
				dir := t.TempDir()
				w := startWriter(t, old.sink(filepath.Join(dir, "out"), roll), 1)
				must.Do(t, w.Write(t.Context(), wordRow{"old", 1}))
				snapshot := must.Get(w.Snapshot())
				w = startWriter(t, next.sink(filepath.Join(dir, "out"), Roll(0)), 2)
				must.Do(t, errors.Join(w.Restore(snapshot), w.Commit()))
				publishAll(t, w, wordRow{"new", 1})
				wantTree(t, dir, slices.Sorted(slices.Values([]string{fmt.Sprintf(old.file, 1, "old"), fmt.Sprintf(next.file, 2, "new")}))...)
			}
		}
	}
}

func TestRollCountsPublishedBytes(t *testing.T) {
	dir := t.TempDir()
	w := startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), byHour, Roll(12), RollEvery(time.Hour)), 1)
	for range 3 {
		publishAll(t, w, wordRow{"a", 1})
	}
	wantTree(t, dir, "dt=1970-01-01/hour=02/out.00000001.tsv a\t1\na\t1\na\t1\n")
}

func TestOutputInFoldersIsNoInput(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		file   string
		opts   []Option
		output bool
	}{
		{"a/b/out.00000001.tsv", []Option{byHour}, true},
		{"out.sink.1.00000001.x", []Option{Extension(".x")}, true},
		{"out.tsv", []Option{Single(), FormatExtension()}, true},
		{"out.00000001.tsv", nil, false},
		{"a/out.00000001", nil, false},
	} {
		path := filepath.Join(dir, c.file)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o777))
		o := startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), c.opts...), 1).out
		in := fsys.Reads{List: &fsys.Listing{Files: []fsys.File{{Path: path}}}, Of: new(fsys.Selection)}
		if err := fsys.Overlap(in, o.writes("", "sink")); (err != nil) != c.output {
			t.Errorf("%s: %v", c.file, err)
		}
	}
}

// A predecessor is paused among the pieces of a part, and comes back when later parts have appeared.
func TestPausedCommitLeavesTheReceipt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	old, next := startWriter(t, Sink[wordRow](path, byRow), 1), startWriter(t, Sink[wordRow](path, byRow), 2)
	must.Do(t, errors.Join(old.Write(t.Context(), wordRow{"a", 0}), old.Write(t.Context(), wordRow{"a", 1})))
	snapshot := must.Get(old.Snapshot())
	old.out.step = func(doing string) error {
		if doing == "mark piece" {
			must.Do(t, errors.Join(next.Restore(snapshot), next.Commit()))
			publishAll(t, next, wordRow{"b", 0})
		}
		return nil
	}
	must.Do(t, old.Commit())
	if name, _, err := next.out.receipt(); err != nil || !strings.Contains(name, ".00000002.") {
		t.Errorf("the receipt is %q, %v", name, err)
	}
}

func TestOtherFieldsEndAPart(t *testing.T) {
	dir := t.TempDir()
	old := startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), Roll(1000), unsynced), 1)
	must.Do(t, old.Write(t.Context(), wordRow{"old", 1}))
	type swapped struct {
		N    int
		Word string
	}
	w := startWriter(t, Sink[swapped](filepath.Join(dir, "out"), unsynced), 2)
	must.Do(t, errors.Join(w.Restore(must.Get(old.Snapshot())), w.Commit()))
	publishAll(t, w, swapped{2, "new"})
	wantTree(t, dir, "out.00000001 old\t1\n", "out.00000002 2\tnew\n")
}
