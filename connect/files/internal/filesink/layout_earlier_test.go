package filesink

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// sinkLog collects the warnings of sinks that run without a task.
func sinkLog(t *testing.T) *bytes.Buffer {
	text, before := new(bytes.Buffer), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(text, nil)))
	t.Cleanup(func() { slog.SetDefault(before) })
	return text
}

type ownFormat struct{ format.Format[wordRow] }

func TestAnotherProgramEndsTheOpenPart(t *testing.T) {
	real := build.Program
	t.Cleanup(func() { build.Program = real })
	type sinkAt = func(path string, roll Option) stream.Sink[wordRow]
	lower := func(dst []byte, w wordRow) []byte { return append(dst, w.Word...) }
	upper := func(dst []byte, w wordRow) []byte { return append(dst, strings.ToUpper(w.Word)...) }
	by := func(f func([]byte, wordRow) []byte) sinkAt {
		return func(p string, roll Option) stream.Sink[wordRow] { return Sink[wordRow](p, roll, unsynced, Format(f)) }
	}
	as := func(f format.Format[wordRow]) sinkAt {
		return func(p string, roll Option) stream.Sink[wordRow] { return Write(f, p, roll, unsynced) }
	}
	small := format.Func(nil, func(dst []byte, w wordRow) ([]byte, error) { return lower(dst, w), nil })
	large := format.Func(nil, func(dst []byte, w wordRow) ([]byte, error) { return upper(dst, w), nil })
	json, csv := as(format.JSON[wordRow]()), as(format.CSV[wordRow]())
	for name, c := range map[string]struct {
		old, next             sinkAt
		rebuilt, release, end bool
	}{
		"the same program":          {old: by(lower), next: by(lower)},
		"another function":          {old: by(lower), next: by(upper), end: true},
		"another format.Func":       {old: as(small), next: as(large), end: true},
		"Format, rebuilt":           {old: by(lower), next: by(lower), rebuilt: true, end: true},
		"an own format, rebuilt":    {old: as(ownFormat{small}), next: as(&ownFormat{small}), rebuilt: true, end: true},
		"JSON, rebuilt":             {old: json, next: json, rebuilt: true},
		"release 0.2":               {old: by(lower), next: json, release: true, end: true},
		"release 0.2 with a header": {old: csv, next: csv, release: true},
	} {
		for _, single := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", single), func(t *testing.T) {
				dir, log, roll := t.TempDir(), sinkLog(t), Roll(1000)
				if build.Program = real; single {
					roll = Single()
				}
				w := startWriter(t, c.old(filepath.Join(dir, "out"), roll), 1)
				must.Do(t, w.Write(t.Context(), wordRow{"old", 1}))
				snapshot := must.Get(w.Snapshot())
				if c.release {
					snapshot = regexp.MustCompile(`"(spelling|code)":`).ReplaceAllFunc(snapshot, func(key []byte) []byte { return append([]byte(`"x`), key[2:]...) })
				} else if c.rebuilt {
					build.Program = func() string { return "another" }
				}
				for incarnation := range msgid.Incarnation(2) { // the first one is killed before its snapshot counts
					w = startWriter(t, c.next(filepath.Join(dir, "out"), roll), 2+incarnation)
					must.Do(t, errors.Join(w.Restore(snapshot), w.Commit(), w.Write(t.Context(), wordRow{"new", 1}), w.Finish(t.Context(), nil)))
					must.Get(w.Snapshot())
				}
				must.Do(t, w.Commit())
				var words []string
				for _, file := range filesBelow(t, dir) {
					text := bytes.ToLower(must.Get(os.ReadFile(filepath.Join(dir, file))))
					words = append(words, string(bytes.Join(regexp.MustCompile("old|new").FindAll(text, -1), nil)))
				}
				want := "oldnew"
				if c.end && !single {
					want = "old new"
				}
				if got := strings.Join(words, " "); got != want || log.Len() > 0 {
					t.Errorf("the files have %q, want %q; the log is %q", got, want, log)
				}
			})
		}
	}
}

func TestFreshRunBesideEarlierParts(t *testing.T) {
	for name, c := range map[string]struct {
		file string // "": a run with folders has been there
		opts []Option
		want string
	}{
		"an extension":        {"out.00000001.csv", nil, "out.00000001.csv"},
		"folders by text":     {"n=1/out.00000001.csv", []Option{FormatExtension()}, "n=1/out"},
		"another job":         {"2026/03/out.00000001", nil, ""},
		"folders of any name": {"", nil, "March/out.00000001.tsv"},
		"more tasks":          {"out.sink.1.00000001", nil, "out.sink.1"},
		"another sink":        {"out.errors.00000001", nil, ""},
		"another directory":   {"old/out.00000001", nil, ""},
	} {
		dir := t.TempDir()
		if path := filepath.Join(dir, c.file); c.file != "" {
			must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, nil, 0o666)))
		} else {
			march := FolderByTime("January", time.UTC, func(wordRow) time.Time { return time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC) })
			publishAll(t, startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), march), 1), wordRow{"old", 1})
		}
		err := startWriter(t, Sink[wordRow](filepath.Join(dir, "out"), c.opts...), 1).Finish(t.Context(), nil)
		refused := errors.Is(err, bolt.ErrOutputExists) && strings.Contains(err.Error(), filepath.Join(dir, c.want))
		if refused != (c.want != "") || !refused && err != nil {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
	dir, log := t.TempDir(), sinkLog(t)
	for _, task := range []int{1, 0} {
		s := sinkOf(t, filepath.Join(dir, "out"), task, 2)
		must.Do(t, errors.Join(s.Execute(t.Context(), fileTuple(t, 1), nil), commit(s)))
	}
	if log.Len() > 0 {
		t.Errorf("beside another task of its run: %q", log)
	}
}
