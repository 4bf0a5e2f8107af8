package s3_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
)

// inMemory returns a place that needs no SeaweedFS.
func inMemory(t *testing.T) *place {
	s3test.Setenv(t, "http://127.0.0.1:1")
	store := s3test.InMemory(t)
	return &place{store, t, store.Front(t), store.NewBucket(t)}
}

var atOnce = s3.RollEvery(time.Millisecond)

// write adds a line, and runs the job until that is published.
func (f *feed) write(options ...s3.Option) {
	f.t.Helper()
	f.add(1)
	r := f.start(1, format.Text(), append(options, atOnce)...)
	r.await("all lines", f.complete)
	r.drain()
}

// move moves a folder to another place.
func (p *place) move(from, toBucket, to string) {
	for _, key := range p.Keys(p.t, p.bucket, from) {
		p.Put(p.t, toBucket, to+strings.TrimPrefix(key, from), p.Get(p.t, p.bucket, key))
		p.Delete(p.t, p.bucket, key)
	}
}

// asReleased leaves the staging of a task as release 0.3 would have.
func (p *place) asReleased() {
	p.move(staging, p.bucket, inside)
	head := p.Get(p.t, p.bucket, inside+"head-0")
	p.Put(p.t, p.bucket, inside+"head-0", bytes.Replace(head, []byte(`,"lean":true`), nil, 1))
}

// denying refuses the requests of some methods outside the prefix out/.
func denying(methods ...string) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		within := strings.HasPrefix(r.URL.Query().Get("prefix"), "out/") || strings.Contains(r.URL.Path+"/", "/out/") &&
			!strings.Contains(r.URL.Path, "/_askback/out/")
		if !within && slices.Contains(methods, r.Method) {
			s3test.Fail(w, http.StatusForbidden, "AccessDenied")
			return
		}
		store.ServeHTTP(w, r)
	}
}

// A lifecycle rule for the table meets only data, and may remove all of it.
func TestTableHoldsOnlyDataAndMayExpire(t *testing.T) {
	f := newFeed(t, inMemory(t))
	r := f.start(2, format.Text(), atOnce)
	for range 2 {
		f.add(5)
		r.await("all lines", f.complete)
		if all := f.Keys(t, f.bucket, "out/"); !slices.Equal(all, f.published()) {
			t.Errorf("the table has %v", all)
		}
		r.await("the parts to be noted", func() bool { return len(f.Keys(t, f.bucket, staging)) == 2 })
		f.remove("out/")
		f.want = nil
	}
	r.drain()
	f.write()
}

// A killed job of release 0.3 goes on where it has staged, also without rights elsewhere, and may then be moved.
func releasedJob(t *testing.T, p *place) {
	f := newFeed(t, p)
	r := f.start(1, format.Text(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	r.stop()
	p.asReleased()
	var warnings atomic.Int32
	f.options = []askback.Option{counting("s3: ", &warnings)}
	f.write()
	p.front.Set(denying(http.MethodGet, http.MethodPut, http.MethodDelete))
	f.write()
	p.front.Set(nil)
	if outside := p.Keys(t, p.bucket, "_askback/"); len(outside) > 0 {
		t.Errorf("the sink has begun to stage outside: %v", outside)
	}
	p.move(inside, p.bucket, staging)
	f.write()

	// A second staging is rejected, since either may have records that are not published.
	p.Put(t, p.bucket, inside+"head-0", []byte(`{"version":1,"epoch":1,"writer":"0000000001-00000000000000aa"}`))
	f.start(1, format.Text()).says("has staged both in")
	p.Delete(t, p.bucket, inside+"head-0")
	f.write()
	if f.check(); warnings.Load() > 0 {
		t.Errorf("%d warnings", warnings.Load())
	}
}

// A new job with rights only for its prefix stages there, and says so once.
func TestRightsOnlyForThePrefix(t *testing.T) {
	for _, methods := range [][]string{{"GET", "PUT", "DELETE"}, {"PUT", "DELETE"}, {"DELETE"}} {
		f := newFeed(t, inMemory(t))
		var told atomic.Int32
		f.options = []askback.Option{counting("and stages in "+f.at(inside), &told)}
		f.front.Set(denying(methods...))
		f.write()
		f.write()
		if told.Load() != 1 {
			t.Errorf("without %v: %d warnings", methods, told.Load())
		}

		// It can still move to another bucket.
		f.bucket, f.want = f.NewBucket(t), nil
		f.start(1, format.Text()).says("give --write-again out")
		f.options = []askback.Option{askback.WithWriteAgain("out")}
		f.write()
	}
}

// A job that loses its rights does not begin again elsewhere.
func TestRightsAreLost(t *testing.T) {
	f := newFeed(t, inMemory(t))
	f.write()
	f.front.Set(denying(http.MethodGet, http.MethodPut))
	f.add(1)
	f.start(1, format.Text(), atOnce).says("cannot look for its position")
	f.front.Set(nil)
	f.write()
}

func chosenStaging(t *testing.T, p *place) {
	f, other := newFeed(t, p), p.NewBucket(t)
	chosen := s3.Staging("s3://" + other + "/staged")
	f.write()
	f.start(1, format.Text(), chosen).says("move all objects of that folder to s3://" + other + "/staged/job/out/")
	p.move(staging, other, "staged/job/out/")
	f.write(chosen)
	if all := p.Keys(t, p.bucket, ""); !slices.Equal(all, p.published()) || !slices.Equal(p.lines(), f.want) {
		t.Errorf("the table's bucket has %v", all)
	}

	// The job does not read its own output. Another one with the same Staging may.
	read := func(job string) *run {
		top := stream.New(job)
		stream.To(stream.From(top, "in", s3.Read(p.config(), format.Text(), p.at("out"))), "copy",
			s3.Write(p.config(), format.Text(), p.at(job), chosen))
		return start(t, top)
	}
	read("job").says("lies in the output of the topology's own sink")
	read("another").says("<nil>")

	p.bucket = p.NewBucket(t)
	newFeed(t, p).start(1, format.Text(), chosen, s3.TakeOver()).says("give it another Staging")
}

func TestSinkAtTheRootOfItsBucket(t *testing.T) {
	p := inMemory(t)
	top := stream.New("job")
	stream.To(stream.From(top, "in", stream.Slice("a")), "out", s3.Write(p.config(), format.Text(), p.at("")))
	start(t, top).says("<nil>")
	if all := p.Keys(t, p.bucket, ""); len(all) != 2 || all[0] != "_askback/job/out/head-0" {
		t.Errorf("the bucket has %v", all)
	}
}

// A consumer may have loaded and removed the objects, so a fresh run must declare that it writes them again.
func TestFreshRunAfterTheTableIsRemoved(t *testing.T) {
	p := inMemory(t)
	load := func(options ...s3.Option) *run {
		top := stream.New("job")
		lines := stream.From(top, "in", stream.Slice("a", "b", "c", "d")).Rebalance()
		stream.To(lines, "out", s3.Write(p.config(), format.Text(), p.at("out"), options...)).Parallel(2)
		return start(t, top)
	}
	load().says("<nil>")
	p.remove("out/")
	load().says("declare the sink TakeOver")
	load(s3.TakeOver()).says("<nil>")
	if len(p.lines()) != 4 {
		t.Error(p.lines())
	}
}

// On a store without conditions a claim compares the head with the chunks. One that is gone is not passed over.
func TestChunkRemovedWithoutConditions(t *testing.T) {
	f := newFeed(t, inMemory(t))
	f.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		r.Header.Del("If-Match")
		r.Header.Del("If-None-Match")
		store.ServeHTTP(w, r)
	})
	r := f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	r.await("all lines to be staged", f.lastIsStaged)
	r.stop()
	f.remove(staging + "0/")
	f.start(1, format.Text(), s3.AtLeastOnce(), atOnce).says("is gone or damaged")
}

// A sink without a position fails if its staged records are gone.
func TestStagingRemovedUnderAtLeastOnce(t *testing.T) {
	f, backups := newFeed(t, inMemory(t)), t.TempDir()
	f.options = []askback.Option{askback.WithSavepointEvery(backups, 50*time.Millisecond, 0)}
	r := f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Hour))
	f.stage(r, 0)
	count := func() int { return len(must.Get(filepath.Glob(filepath.Join(backups, "*.savepoint")))) }
	before := count()
	r.await("a later backup", func() bool { return count() > before+1 })
	r.stop()
	f.remove(staging)
	f.options = nil
	r = f.start(1, format.Text(), s3.AtLeastOnce())
	r.says("head-0 is missing")
	<-r.ended
	f.add(1)
	r = f.start(1, format.Text(), s3.AtLeastOnce(), s3.TakeOver(), atOnce)
	r.await("the new line", func() bool { return slices.Contains(f.lines(), f.want[len(f.want)-1]) })
}

// A drain publishes all records, so the next program need not have the sink.
func TestSinkIsRemovedAfterADrain(t *testing.T) {
	f := newFeed(t, inMemory(t))
	f.write()
	f.add(1)
	var got atomic.Bool
	top := stream.New("job")
	lines := stream.From(top, "in", files.Follow(format.Text(), f.file))
	stream.ForEach(lines, "other", func(context.Context, string) error { got.Store(true); return nil })
	start(t, top, askback.WithDir(f.dir)).await("the new line", got.Load)
}

// Snapshots do not make a trickle commit, and that is no problem of the job. A savepoint does not wait for it.
func TestTrickleCostsFewRequests(t *testing.T) {
	p := inMemory(t)
	var chunks, values atomic.Int64
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, staging+"0/") {
			chunks.Add(1)
		}
		store.ServeHTTP(w, r)
	})
	top := stream.New("job")
	lines := stream.Generate(1e9, func(i int64) string { values.Store(i); return fmt.Sprint(i) }).Rate(100)
	sink := s3.Write(p.config(), format.Text(), p.at("out"),
		s3.RollEvery(4*time.Hour), s3.Patience(time.Millisecond, time.Hour))
	stream.To(stream.From(top, "in", lines), "out", sink)
	var job askback.Job
	r := start(t, top, askback.WithSnapshotEvery(5*time.Millisecond), askback.WithJob(&job))
	r.await("many values", func() bool { return chunks.Load() > 0 && values.Load() > 100 })
	if chunks.Load() > 1 {
		t.Errorf("%d commits", chunks.Load())
	}
	before := int(values.Load())
	must.Do(t, job.Savepoint(t.Context(), filepath.Join(t.TempDir(), "asked")))
	if len(p.lines()) < before {
		t.Errorf("%d of %d lines are published", len(p.lines()), before)
	}
}

// Each upload waits until there are eight.
func TestFoldersAreUploadedSideBySide(t *testing.T) {
	p := inMemory(t)
	var open atomic.Int32
	together, release := context.WithCancel(t.Context())
	defer release()
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/part-") {
			if open.Add(1) == 8 {
				release()
			}
			<-together.Done()
		}
		store.ServeHTTP(w, r)
	})
	top := stream.New("job")
	lines := stream.From(top, "in", stream.Generate(50, func(i int64) string { return fmt.Sprint(i) }))
	stream.To(lines, "out", s3.Write(p.config(), format.Text(), p.at("out"), s3.FolderBy("n", strings.ToLower)))
	start(t, top).says("<nil>")
	if len(p.published()) != 50 || len(p.lines()) != 50 {
		t.Errorf("%d lines in %d objects", len(p.lines()), len(p.published()))
	}
}

// On a store without conditional writes, a replaced task may put an older head back. That loses no record.
func TestAtLeastOnceWithoutConditions(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		f := newFeed(t, inMemory(t))
		f.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if refuses && r.Method == http.MethodPut && r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" {
				s3test.Fail(w, http.StatusNotImplemented, "NotImplemented")
				return
			}
			r.Header.Del("If-Match")
			r.Header.Del("If-None-Match")
			store.ServeHTTP(w, r)
		})
		f.start(1, format.Text()).says("or declare the sink AtLeastOnce")
		backups := t.TempDir()
		f.dir = t.TempDir()
		f.options = []askback.Option{askback.WithSavepointEvery(backups, 50*time.Millisecond, 0)}
		r := f.start(1, format.Text(), s3.AtLeastOnce(), s3.RollEvery(time.Hour))
		f.stage(r, 0)
		older := f.Get(t, f.bucket, staging+"head-0")
		f.add(10)
		r.await("all lines to be staged", f.lastIsStaged)
		count := func() int { return len(must.Get(filepath.Glob(filepath.Join(backups, "*.savepoint")))) }
		before := count()
		r.await("a snapshot that covers them", func() bool { return count() > before+1 })
		r.stop()
		f.Put(t, f.bucket, staging+"head-0", older)
		r = f.start(1, format.Text(), s3.AtLeastOnce(), atOnce)
		r.await("all lines", f.complete)
		r.drain()
		f.check()
	}
}
