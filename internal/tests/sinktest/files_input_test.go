package sinktest_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// linesTo writes each line of a source, after the name of its file.
func linesTo(source stream.Source[files.Line], tasks int, out string, options ...files.Option) topology.Topology {
	t := stream.New("copy")
	named := stream.Map(stream.From(t, "lines", source).Parallel(tasks), "name", func(l files.Line) string {
		return filepath.Base(l.File) + " " + string(l.Text)
	})
	stream.To(named.Global(), "out", files.Sink[string](out, options...))
	return t
}

// takeParts removes the parts that have appeared, and returns their lines.
func takeParts(t *testing.T, out string) (lines []string) {
	for _, part := range must.Get(filepath.Glob(out + ".0*")) {
		lines = slices.AppendSeq(lines, strings.Lines(string(must.Get(os.ReadFile(part)))))
		if err := os.Remove(part); err != nil {
			t.Error(err)
		}
	}
	return lines
}

// A text saved in every way is read by three tasks. Whenever a part has appeared, a consumer takes it away, and the sink or a
// task of the source is killed.
func TestSavedFilesUnderKills(t *testing.T) {
	in, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
	var want, got []string
	for _, f := range savedtest.Files() {
		must.Do(t, os.WriteFile(filepath.Join(in, f.Name), f.Content, 0o666))
		for _, line := range savedtest.Lines() {
			want = append(want, f.Name+" "+line+"\n")
		}
	}
	var allowed atomic.Int64
	source := rationed{files.Lines(in), &allowed}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	controller, ended := make(chan *faults.Controller, 1), make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, linesTo(source, 3, out), askback.WithSnapshotEvery(20*time.Millisecond),
			faults.Control(func(c *faults.Controller) { controller <- c }))
		ended <- err
	}()
	var c *faults.Controller
	tick, more := time.NewTicker(2*time.Millisecond), time.NewTicker(500*time.Millisecond)
	defer more.Stop()
	defer tick.Stop()
	for kills, running := 0, true; running; {
		select {
		case c = <-controller:
		case err := <-ended:
			must.Do(t, err)
			running = false
		case <-tick.C:
		case <-more.C: // a ration may have had no line
			allowed.Add(1)
		}
		if c == nil {
			continue
		}
		if lines := takeParts(t, out); len(lines) > 0 {
			got = append(got, lines...)
			if kills++; kills <= 3 && running {
				c.Kill(msgid.Alias{Operator: "out"})
				c.Kill(msgid.Alias{Operator: "lines", Index: kills % 3})
			}
			allowed.Add(1)
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("%d lines, want %d", len(got), len(want))
	}
	if left := must.Get(os.ReadDir(filepath.Dir(out))); slices.ContainsFunc(left, func(e os.DirEntry) bool { return !strings.HasSuffix(e.Name(), "published.tmp") }) {
		t.Errorf("left are %v", left)
	}
}

// A second run would read the output of the first.
func TestOutputAmongInput(t *testing.T) {
	for _, options := range [][]files.Option{{files.Single()}, nil} {
		dir := t.TempDir()
		out := filepath.Join(dir, "app")
		must.Do(t, os.WriteFile(filepath.Join(dir, "app.log.1"), []byte("a\n"), 0o666))
		run := func(source stream.Source[files.Line], out string) error {
			_, err := askback.Run(t.Context(), linesTo(source, 1, out, options...))
			return err
		}
		must.Do(t, run(files.Lines(dir), out))
		if err := run(files.Lines(dir), out); err == nil || !strings.Contains(err.Error(), "is output of the topology's own sink") && !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("the second run: %v", err)
		}
		must.Do(t, run(files.Lines(dir), filepath.Join(t.TempDir(), "app"))) // another topology may read it
		if options == nil {
			continue
		}
		must.Do(t, run(files.Lines(dir).Exclude("app"), out))
		must.Do(t, run(files.Lines(out), out)) // by its own name it is meant
		if got := string(must.Get(os.ReadFile(out))); got != "app app.log.1 a\n" {
			t.Errorf("the output is %q", got)
		}
	}
}

// rationed is a source whose tasks stay within so many sixths of their files.
type rationed struct {
	files   stream.Source[files.Line]
	allowed *atomic.Int64
}

func (s rationed) New() stream.Reader[files.Line] {
	return &rationedReader{s.files.New().(fileReader), s.allowed}
}

type fileReader interface {
	stream.Reader[files.Line]
	spout.Opener
	spout.Progresser
	io.Closer
}

type rationedReader struct {
	fileReader
	allowed *atomic.Int64
}

func (r *rationedReader) Next(ctx context.Context, out func(files.Line)) error {
	if done, total := r.Progress(); done*6 > total*r.allowed.Load() {
		return spout.ErrIdle
	}
	return r.fileReader.Next(ctx, out)
}
