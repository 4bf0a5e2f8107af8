package s3_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// A run is a topology that runs beside its test.
type run struct {
	t        *testing.T
	health   askback.Health
	problems atomic.Value // their whole texts, of which health answers only the public part
	drains   chan struct{}
	cancel   context.CancelFunc
	ended    chan struct{}
	err      error
}

func start(t *testing.T, top *stream.Topology, options ...askback.Option) *run {
	ctx, cancel := context.WithCancel(t.Context())
	r := &run{t: t, drains: make(chan struct{}), cancel: cancel, ended: make(chan struct{})}
	note := askback.OnProgress(func(p askback.Progress) {
		texts := ""
		for _, problem := range p.Problems() {
			texts += problem.Text + "\n"
		}
		r.problems.Store(texts)
	})
	options = append([]askback.Option{note}, options...)
	go func() {
		defer close(r.ended)
		_, r.err = askback.Run(ctx, top, append(options, askback.WithHealth(&r.health), askback.WithDrain(r.drains, 0))...)
	}()
	t.Cleanup(r.stop)
	return r
}

// stop ends the run without a drain.
func (r *run) stop() { r.cancel(); <-r.ended }

func (r *run) drain() {
	r.t.Helper()
	close(r.drains)
	<-r.ended
	must.Do(r.t, r.err)
}

// said returns the error of the run, or its problems.
func (r *run) said() string {
	select {
	case <-r.ended:
		return fmt.Sprint(r.err)
	default:
		answer := httptest.NewRecorder()
		r.health.ServeHTTP(answer, nil)
		problems, _ := r.problems.Load().(string)
		return answer.Body.String() + problems
	}
}

func (r *run) await(what string, holds func() bool) {
	r.t.Helper()
	if !suite.Eventually(20*time.Millisecond, holds) {
		r.t.Fatalf("waited for %s; the run says %s", what, r.said())
	}
}

func (r *run) says(text string) {
	r.t.Helper()
	r.await(text, func() bool { return strings.Contains(r.said(), text) })
}

// counting counts the events with a text.
func counting(text string, n *atomic.Int32) askback.Option {
	return askback.OnEvent(func(e askback.Event) {
		if strings.Contains(e.String(), text) {
			n.Add(1)
		}
	})
}

// A feed is a file of numbered lines, and the log of a job that follows it.
type feed struct {
	*place
	t         *testing.T
	file, dir string
	want      []string
	key       func(string) string // nil: lines go to any task
	options   []askback.Option
}

func newFeed(t *testing.T, p *place) *feed {
	f := &feed{place: p, t: t, file: filepath.Join(t.TempDir(), "in"), dir: t.TempDir()}
	f.add(0)
	return f
}

func (f *feed) add(lines int) {
	var text []byte
	for range lines {
		f.want = append(f.want, fmt.Sprintf("line-%06d", len(f.want)))
		text = fmt.Appendln(text, f.want[len(f.want)-1])
	}
	file := must.Get(os.OpenFile(f.file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666))
	must.Get(file.Write(text))
	must.Do(f.t, file.Close())
}

func (f *feed) start(tasks int, as format.Format[string], options ...s3.Option) *run {
	top := stream.New("job")
	sink := s3.Write(f.config(), as, f.at("out"), append(options, s3.CommitEvery(10*time.Millisecond))...)
	if lines := stream.From(top, "in", files.Follow(format.Text(), f.file)); f.key == nil {
		stream.To(lines.Rebalance(), "out", sink).Parallel(tasks)
	} else {
		stream.ToKeyed(stream.KeyBy(lines, f.key), "out", sink).Parallel(tasks)
	}
	return start(f.t, top, append(f.options, askback.WithDir(f.dir))...)
}

// The default staging of a feed's job, and that of release 0.3.
const (
	staging = "_askback/out/_jobs/job/out/"
	inside  = "out/_askback/job/out/"
)

// stage returns when the head of a task lists a chunk.
func (f *feed) stage(r *run, task int) {
	f.t.Helper()
	head := fmt.Sprint(staging, "head-", task)
	r.await("a chunk", func() bool {
		if f.add(100); len(f.Keys(f.t, f.bucket, head)) == 0 {
			return false
		}
		return bytes.Contains(f.Get(f.t, f.bucket, head), []byte(`"chunks"`))
	})
}

// lastIsStaged reports whether a chunk of task 0 has the last line. A chunk that no head lists may be swept at any time.
func (f *feed) lastIsStaged() bool {
	return slices.ContainsFunc(f.Keys(f.t, f.bucket, staging+"0/"), func(key string) bool {
		out, err := f.Client.GetObject(f.t.Context(), &awss3.GetObjectInput{Bucket: &f.bucket, Key: &key})
		if err != nil {
			return false
		}
		defer out.Body.Close()
		chunk, err := io.ReadAll(out.Body)
		return err == nil && bytes.Contains(s3.Staged(chunk), []byte(f.want[len(f.want)-1]))
	})
}

func (f *feed) complete() bool { return slices.Equal(slices.Sorted(slices.Values(f.lines())), f.want) }

func (f *feed) check() {
	f.t.Helper()
	if !f.complete() {
		f.t.Errorf("%d lines are published, want %d", len(f.lines()), len(f.want))
	}
	if left := slices.DeleteFunc(f.Keys(f.t, f.bucket, staging), func(key string) bool { return path.Dir(key)+"/" == staging }); len(left) > 0 {
		f.t.Errorf("chunks are left: %v", left)
	}
}

// Many commits make one object for each folder. The last part is published although no value follows.
func rollsByTime(t *testing.T, p *place) {
	const every = 400 * time.Millisecond
	f, began := newFeed(t, p), time.Now()
	digit := func(line string) string { return line[len(line)-1:] }
	day := func(string) time.Time { return time.Date(2026, 3, 4, 23, 0, 0, 0, time.UTC) }
	r := f.start(1, format.Text(), s3.RollEvery(every), s3.FolderByTime("dt=2006-01-02", time.FixedZone("", 3600), day), s3.FolderBy("digit", digit))
	r.await("three parts", func() bool { f.add(10); return len(p.published()) >= 30 })
	r.await("the last part", f.complete)
	if n, most := len(p.published()), 10*int(time.Since(began)/every); n > most {
		t.Errorf("%d objects, want at most %d", n, most)
	}
	for _, key := range p.published() {
		for _, line := range strings.Fields(string(p.Get(t, p.bucket, key))) {
			if !strings.HasPrefix(key, "out/dt=2026-03-05/digit="+digit(line)+"/part-0") || !strings.HasSuffix(key, ".txt") {
				t.Fatalf("%s has %s", key, line)
			}
		}
	}
}

func rollsBySize(t *testing.T, p *place) {
	f := newFeed(t, p)
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour), s3.Roll(5000))
	r.await("two parts", func() bool { f.add(50); return len(p.published()) >= 2 })
	for _, key := range p.published() {
		if n := len(p.Get(t, p.bucket, key)); n < 5000 {
			t.Errorf("%s has %d bytes", key, n)
		}
	}
}

// A restart keeps the part open. A drain publishes it, also one of a run that has got no value.
func drainPublishes(t *testing.T, p *place) {
	f := newFeed(t, p)
	for range 2 {
		r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
		f.stage(r, 0)
		f.add(10)
		r.await("all lines to be staged", f.lastIsStaged)
		r.stop()
	}
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	r.await("the run to be ready", func() bool { return strings.Contains(r.said(), `"ready":true`) })
	if keys := p.published(); len(keys) > 0 {
		t.Errorf("before the drain: %v", keys)
	}
	r.drain()
	// The last chunk may not have been committed, nor read again before the drain.
	if got := p.lines(); len(p.published()) != 1 || len(got) == 0 || !slices.Equal(got, f.want[:len(got)]) {
		t.Errorf("after the drain: %d lines in %v", len(got), p.published())
	}
}

// Restore points and scheduled backups leave the part open. A savepoint that is asked for ends it.
func routineDrains(t *testing.T, p *place) {
	f, backups := newFeed(t, p), t.TempDir()
	var job askback.Job
	f.options = []askback.Option{askback.WithRestorePointEvery(30 * time.Millisecond), askback.WithSavepointEvery(backups, 50*time.Millisecond, 0), askback.WithJob(&job)}
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	before := len(must.Get(os.ReadDir(backups)))
	r.await("some backups", func() bool { f.add(10); return len(must.Get(os.ReadDir(backups))) > before+4 })
	if keys := p.published(); len(keys) > 0 {
		t.Errorf("published: %v", keys)
	}
	before = len(must.Get(os.ReadDir(backups)))
	r.await("a backup after the last line", func() bool { return len(must.Get(os.ReadDir(backups))) > before+2 })
	must.Do(t, job.Savepoint(t.Context(), filepath.Join(t.TempDir(), "asked")))
	if keys := p.published(); len(keys) != 1 {
		t.Errorf("after the savepoint: %v", keys)
	}
}

// The objects have each key's values in the order of their names, through rescales.
func namesKeepOrder(t *testing.T, p *place) {
	f := newFeed(t, p)
	f.key = func(line string) string { return line[len(line)-1:] }
	for _, tasks := range []int{1, 4, 2, 4, 1} {
		r := f.start(tasks, format.Text(), s3.RollEvery(time.Millisecond))
		for _, lines := range []int{20, 1, 1} { // so one task has more parts than the others
			f.add(lines)
			r.await("all lines", f.complete)
		}
		r.drain()
	}
	f.check()
	last := map[string]string{}
	for _, line := range p.lines() {
		if line < last[f.key(line)] {
			t.Fatalf("%s follows %s in %v", line, last[f.key(line)], p.published())
		}
		last[f.key(line)] = line
	}
}

// Commits go on while a part is published, until the next one is full too.
func slowPublishing(t *testing.T, p *place) {
	goOn := make(chan struct{})
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/part-") {
			body := must.Get(io.ReadAll(r.Body)) // only then the server sees that the client has gone
			select {
			case <-goOn:
			case <-r.Context().Done():
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		store.ServeHTTP(w, r)
	})
	f := newFeed(t, p)
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour), s3.Roll(3000))
	f.stage(r, 0)
	r.await("a second part", func() bool {
		f.add(50)
		return bytes.Count(p.Get(t, p.bucket, staging+"head-0"), []byte(`"name"`)) == 2
	})
	f.add(2000)
	close(goOn)
	r.await("all lines to be read", func() bool { f.add(300); return len(p.lines()) > 3000 })
	r.stop()
	f.start(1, format.Text(), s3.RollEvery(time.Millisecond)).await("all lines in order", func() bool { return slices.Equal(p.lines(), f.want) })
}

// A chunk that is damaged on its way is not committed.
func damagedUpload(t *testing.T, p *place) {
	var damaged atomic.Bool
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, staging+"0/") && !damaged.Swap(true) {
			body := must.Get(io.ReadAll(r.Body))
			body[len(body)/2] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		store.ServeHTTP(w, r)
	})
	f := newFeed(t, p)
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	r.stop()
	f.start(1, format.Text(), s3.RollEvery(time.Millisecond)).await("all lines", f.complete)
}

// A start from a backup with fewer tasks publishes the open parts of the others, and no task begins again.
func fewerTasks(t *testing.T, p *place) {
	f, backups := newFeed(t, p), t.TempDir()
	f.options = []askback.Option{askback.WithSavepointEvery(backups, 50*time.Millisecond, 0)}
	r := f.start(5, format.Text(), s3.RollEvery(time.Hour))
	for task := range 5 {
		f.stage(r, task)
	}
	all := func() []string { return must.Get(filepath.Glob(filepath.Join(backups, "*.savepoint"))) }
	before := len(all())
	r.await("a later backup", func() bool { return len(all()) > before+1 })
	r.stop()
	var restarts atomic.Int32
	f.dir, f.options = t.TempDir(), []askback.Option{askback.WithSavepoint(slices.Max(all())), askback.WithWriteAgain("out"), counting("has changed since", &restarts)}
	r = f.start(2, format.Text(), s3.RollEvery(time.Millisecond))
	r.await("each line", func() bool { return slices.Equal(slices.Compact(slices.Sorted(slices.Values(f.lines()))), f.want) })
	if r.drain(); restarts.Load() > 0 {
		t.Errorf("%d tasks were fenced", restarts.Load())
	}
}

// A new prefix is refused with a remedy that works.
func newPrefix(t *testing.T, p *place) {
	f := newFeed(t, p)
	f.add(10)
	r := f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
	r.await("all lines", f.complete)
	r.drain()
	p.bucket = p.NewBucket(t)
	f.start(1, format.Text()).says("and then give --write-again out")
	f.add(1)
	f.options = []askback.Option{askback.WithWriteAgain("out")}
	f.start(1, format.Text(), s3.RollEvery(time.Millisecond)).await("the new line", func() bool { return slices.Equal(p.lines(), f.want[10:]) })
}

// An upload whose answer is lost is repeated under the same key.
func repeatedObject(t *testing.T, p *place) {
	f := newFeed(t, p)
	var lost atomic.Int32
	r := f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
	for i, x := range []struct {
		status int
		code   string
	}{{503, "SlowDown"}, {500, "InternalError"}, {400, "RequestNotRepeated"}} {
		p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "/part-") || !lost.CompareAndSwap(int32(i), int32(i+1)) {
				store.ServeHTTP(w, r)
				return
			}
			store.ServeHTTP(httptest.NewRecorder(), r)
			p.Delete(t, p.bucket, strings.TrimPrefix(r.URL.Path, "/"+p.bucket+"/"))
			s3test.Fail(w, x.status, x.code)
		})
		f.add(1)
		r.await("the part to be published", func() bool {
			return lost.Load() == int32(i+1) && len(p.published()) > i && !bytes.Contains(p.Get(t, p.bucket, staging+"head-0"), []byte(`"parts"`))
		})
	}
	f.check()
}

// A sink that leaves its prefix without a drain is refused, and its remedies work.
func leftStaged(t *testing.T, p *place) {
	for _, from := range []string{"log", "backup", "drain"} {
		p.bucket = p.NewBucket(t)
		f, backups, old := newFeed(t, p), t.TempDir(), p.bucket
		f.options = []askback.Option{askback.WithSavepointEvery(backups, 50*time.Millisecond, 0)}
		r := f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Hour))
		f.stage(r, 0)
		r.await("all lines to be staged", f.lastIsStaged)
		all := func() []string { return must.Get(filepath.Glob(filepath.Join(backups, "*.savepoint"))) }
		before := len(all())
		r.await("a later backup", func() bool { return len(all()) > before+1 })
		if from == "drain" {
			r.drain()
		}
		r.stop()
		var told atomic.Int32
		f.options = []askback.Option{counting("staged and not published in "+p.at("out/"), &told)}
		if from == "backup" {
			without := func(options ...askback.Option) *run {
				top := stream.New("job")
				stream.ForEach(stream.From(top, "in", files.Follow(format.Text(), f.file)), "other", func(context.Context, string) error { return nil })
				return start(t, top, append(options, askback.WithSavepoint(slices.Max(all())))...)
			}
			without().says("drain the job before you remove it")
			for _, choice := range []askback.Option{askback.WithKeepState("out"), askback.WithDropState("out")} {
				r = without(choice, f.options[0])
				r.await("a word of the staged records", func() bool { return told.Load() > 0 })
				r.stop()
				told.Store(0)
			}
			f.dir, f.options = t.TempDir(), append(f.options, askback.WithSavepoint(slices.Max(all())))
		}
		p.bucket = p.NewBucket(t)
		f.add(1)
		options := []s3.Option{s3.AtLeastOnce(), s3.RollEvery(time.Millisecond)}
		if from != "drain" {
			r = f.start(1, format.Text(), options...)
			r.says("staged and not published in s3://" + old + "/out/")
			<-r.ended
			options = append(options, s3.TakeOver())
		}
		r = f.start(1, format.Text(), options...)
		r.await("the new line", func() bool { return slices.Contains(p.lines(), f.want[len(f.want)-1]) })
		r.stop()
		p.bucket, f.want = old, f.want[:len(f.want)-1]
		top := stream.New("job")
		stream.To(stream.From(top, "in", stream.Slice[string]()), "out", s3.Write(p.config(), format.Text(), p.at("out"), s3.TakeOver()))
		start(t, top).says("<nil>")
		f.check()
	}
}

// A job does not read what it has written.
func ownOutput(t *testing.T, p *place) {
	p.Put(t, p.bucket, "first.txt", []byte("a\n"))
	dir := t.TempDir()
	watch := func(source *s3.Source[string]) *run {
		top := stream.New("job")
		stream.To(stream.From(top, "in", source.Every(10*time.Millisecond)), "out", s3.Write(p.config(), format.Text(), p.at("out"), s3.RollEvery(time.Millisecond), s3.CommitEvery(time.Millisecond)))
		return start(t, top, askback.WithDir(dir))
	}
	watch(s3.Watch(p.config(), format.Text(), p.at(""))).says("lies in the output of the topology's own sink, " + p.at("out/"))
	p.Put(t, p.bucket, "out/a/b/part-0000000001-0-00000000000000aa.txt", []byte("c\n"))
	below := func(job string, options ...askback.Option) *run {
		top := stream.New(job)
		stream.ForEach(stream.From(top, "in", s3.Read(p.config(), format.Text(), p.at("out/a/b"))), "out", func(context.Context, string) error { return nil })
		return start(t, top, options...)
	}
	below("job").says("lies in the output of the topology's own sink, " + p.at("out/"))
	below("another").says("<nil>")
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Get("prefix") == "_askback/out/_jobs/another/" {
			s3test.Fail(w, http.StatusForbidden, "AccessDenied")
		} else {
			store.ServeHTTP(w, r)
		}
	})
	below("another").says("<nil>")
	p.front.Set(nil)
	p.remove("out/a/")
	p.Put(t, p.bucket, "out/_raw=1/_askback/other/out/head-0", []byte("{}"))
	p.Put(t, p.bucket, "out/_raw=1/part-0000000001-0-00000000000000aa.log", []byte("b\n"))
	watch(s3.Watch(p.config(), format.Text(), p.at("")).Exclude("part-*.txt")).await("both lines", func() bool { return slices.Equal(p.lines(), []string{"a", "b"}) })
}

// The SDK repeats a write whose answer is lost, and its condition then fails. That restarts no task.
func lostAnswers(t *testing.T, p *place) {
	var writes atomic.Int32
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" && writes.Add(1)%2 == 1 {
			store.ServeHTTP(httptest.NewRecorder(), r)
			s3test.Fail(w, http.StatusInternalServerError, "InternalError")
		} else {
			store.ServeHTTP(w, r)
		}
	})
	f := newFeed(t, p)
	f.add(100)
	r := f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
	r.await("all lines", f.complete)
	r.drain()
	if f.check(); !bytes.Contains(p.Get(t, p.bucket, staging+"head-0"), []byte(`"epoch":1,`)) {
		t.Errorf("the head was claimed again: %s", p.Get(t, p.bucket, staging+"head-0"))
	}
}

// A store that answers each write with success would let two writers commit.
func noConditions(t *testing.T, p *place) {
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		answer := httptest.NewRecorder()
		if store.ServeHTTP(answer, r); answer.Code == http.StatusPreconditionFailed {
			w.Header().Set("ETag", `"1"`)
			return
		}
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		must.Get(w.Write(answer.Body.Bytes()))
	})
	f := newFeed(t, p)
	f.add(10)
	f.start(1, format.Text()).says("does not honour If-Match")

	// One that takes an ETag only without its quotes will do.
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && strings.Contains(r.Header.Get("If-Match"), `"`) {
			s3test.Fail(w, http.StatusPreconditionFailed, "PreconditionFailed")
		} else {
			store.ServeHTTP(w, r)
		}
	})
	f.dir = t.TempDir()
	f.start(1, format.Text(), s3.RollEvery(time.Millisecond)).await("all lines", f.complete)
}

// A chunk that is gone stops the sink until it is put back, or given up.
func lostChunk(t *testing.T, p *place) {
	f := newFeed(t, p)
	for _, remedy := range []string{"put back", "given up"} {
		r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
		f.stage(r, 0)
		r.stop()
		key := p.Keys(t, p.bucket, staging+"0/")[0]
		chunk := p.Get(t, p.bucket, key)
		p.Put(t, p.bucket, key, chunk[1:])
		r = f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
		r.says(key + " had records that are not published yet")
		if remedy == "given up" {
			f.want = slices.DeleteFunc(f.want, func(line string) bool { return bytes.Contains(s3.Staged(chunk), []byte(line)) })
			chunk = []byte("lost\n")
		}
		p.Put(t, p.bucket, key, chunk)
		r.await("the lines after it was "+remedy, f.complete)
		r.drain()
		f.check()
	}
}

// The remedy for a head that was removed loses no chunk.
func lostHead(t *testing.T, p *place) {
	f := newFeed(t, p)
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	r.stop()
	p.Delete(t, p.bucket, staging+"head-0")
	f.start(1, format.Text()).says("declared AtLeastOnce")
	r = f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Millisecond))
	r.await("each line", func() bool { return slices.Equal(slices.Compact(slices.Sorted(slices.Values(f.lines()))), f.want) })
}

// A replay that differs has a remedy of its own, since there is no position to bring back.
func otherReplay(t *testing.T, p *place) {
	f, older := newFeed(t, p), t.TempDir()
	writeLine := func() {
		f.add(1)
		r := f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
		r.await("all lines", f.complete)
		r.drain()
	}
	writeLine()
	must.Do(t, os.CopyFS(older, os.DirFS(f.dir)))
	writeLine()
	f.dir = older
	must.Do(t, os.WriteFile(f.file, []byte(f.want[0]+"\nanother-line\n"), 0o666))
	f.start(1, format.Text()).says("Otherwise resume with the sink declared AtLeastOnce")
	r := f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Millisecond))
	r.await("the other line", func() bool { return slices.Contains(f.lines(), "another-line") })
}

// A part that was published since a copy of the staging folder takes no later records with it.
func stagingPutBack(t *testing.T, p *place) {
	f, copied := newFeed(t, p), map[string][]byte{}
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	r.stop()
	for _, key := range p.Keys(t, p.bucket, staging) {
		copied[key] = p.Get(t, p.bucket, key)
	}
	r = f.start(1, format.Text(), s3.RollEvery(time.Millisecond))
	r.await("all lines, and no chunk", func() bool { return f.complete() && len(p.Keys(t, p.bucket, staging+"0/")) == 0 })
	r.stop()
	for key, content := range copied {
		p.Put(t, p.bucket, key, content)
	}
	f.add(1)
	r = f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Hour))
	r.await("the last line to be staged", f.lastIsStaged)
	if r.drain(); !slices.Contains(f.lines(), f.want[len(f.want)-1]) {
		t.Error("the last line is lost")
	}
}

// A program with fewer tasks and another format publishes what an earlier one has staged, as that one would have.
func leftovers(t *testing.T, p *place) {
	f := newFeed(t, p)
	r := f.start(2, format.Text(), s3.RollEvery(time.Hour), s3.Gzip())
	f.stage(r, 0)
	f.stage(r, 1)
	r.stop()
	f = newFeed(t, p)
	f.add(1)
	r = f.start(1, format.JSON[string](), s3.TakeOver(), s3.RollEvery(time.Millisecond))
	r.await("three objects", func() bool { return len(p.published()) == 3 })
	var got []string
	for _, key := range p.published() {
		var text io.Reader = bytes.NewReader(p.Get(t, p.bucket, key))
		if strings.HasSuffix(key, ".gz") {
			text = must.Get(gzip.NewReader(text))
		}
		_, ext, _ := strings.Cut(key, ".")
		got = append(got, fmt.Sprintf("task %s %s %.5s", strings.Split(key, "-")[2], ext, must.Get(io.ReadAll(text))))
	}
	slices.Sort(got[:2]) // the earlier tasks may have any numbers
	if want := []string{"task 0 txt.gz line-", "task 1 txt.gz line-", `task 0 jsonl "line`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// What version 1 has staged is published, and a later version is refused.
func storedStaging(t *testing.T, p *place) {
	const head = `{"version":1,"epoch":3,"writer":"0000000003-00000000000000aa","number":7,"parts":[{"name":"part-0000000007-0-00000000000000bb",
		"since":"2027-01-01T00:00:00Z","size":4,"chunks":[{"writer":"0000000003-00000000000000aa","first":2,"last":2}]}]}`
	p.Put(t, p.bucket, inside+"head-0", []byte(head))
	p.Put(t, p.bucket, inside+"0/0000000003-00000000000000aa-0000000002",
		[]byte("\x01\x24"+`{"extension":".csv","header":"aAo="}`+"\x04a=1/\x06\x04\x0cx\ny\n\x39\xdc\xf3\x8e"))
	r := newFeed(t, p).start(1, format.Text())
	r.await("the object", func() bool { return len(p.published()) > 0 })
	if got := p.Get(t, p.bucket, "out/a=1/part-0000000007-0-00000000000000bb.csv"); string(got) != "h\nx\ny\n" {
		t.Errorf("got %q", got)
	}
	r.stop()
	p.Put(t, p.bucket, inside+"head-0", []byte(`{"version":2}`))
	newFeed(t, p).start(1, format.Text()).says("newer format")
}

// Settings that cannot work are refused when the topology is built.
func TestRefusedSettings(t *testing.T) {
	type row struct{ A int }
	sink := func(c s3.Config, prefix string, options ...s3.Option) func(*stream.Topology) {
		return func(top *stream.Topology) {
			stream.To(stream.From(top, "in", stream.Slice(row{})), "out", s3.Write(c, parquet.Format[row](), prefix, options...))
		}
	}
	source := func(s *s3.Source[string]) func(*stream.Topology) {
		return func(top *stream.Topology) {
			stream.ForEach(stream.From(top, "in", s), "out", func(context.Context, string) error { return nil })
		}
	}
	s3test.Setenv(t, "http://127.0.0.1:1")
	var c s3.Config
	for want, declare := range map[string]func(*stream.Topology){
		"no address of S3":    sink(c, "bucket/out"),
		"without credentials": sink(s3.Config{Endpoint: "http://id:hush@127.0.0.1:1"}, "s3://b/out"),
		"a directory bucket":  sink(c, "s3://b--use1-az4--x-s3"),
		"some stores rewrite": sink(c, "s3://b/a//out"),
		"a folder above them": source(s3.Watch(c, format.Text(), "s3://b/in//")),
		"1 byte to 4 GiB":     sink(c, "s3://b", s3.Roll(5<<30)),
		"positive time":       sink(c, "s3://b", s3.RollEvery(0)),
		"Gzip around it":      sink(c, "s3://b", s3.Gzip()),
		"the extension is":    sink(c, "s3://b", s3.Extension("csv")),
		"function of string":  sink(c, "s3://b", s3.FolderBy("k", strings.ToLower)),
		"for data":            sink(c, "s3://b/out", s3.Staging("s3://b/out/staged")),
		"Staging: ":           sink(c, "s3://b/out", s3.Staging("staged")),
		"must have 32 bytes":  sink(s3.Config{CustomerKey: []byte("hush")}, "s3://b"),
		"must be AES256":      sink(s3.Config{Encryption: "hush"}, "s3://b"),
		"only one of":         source(s3.Read(s3.Config{Encryption: "AES256", KMSKey: "k"}, format.Text(), "s3://b")),
		"is not valid":        source(s3.Read(c, format.Text(), "s3://b").Match("[")),
		"must be positive":    source(s3.Watch(c, format.Text(), "s3://b").Every(0)),
	} {
		top := stream.New("job")
		declare(top)
		if _, err := askback.Run(t.Context(), top); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("want %q: %v", want, err)
		}
	}
}
