package local_test

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// during runs a program without end, calls f when it has written, and then drains it. It returns how many sums it has written.
func during(t *testing.T, f func(run inject.Run), options ...askback.Option) int64 {
	t.Helper()
	var run inject.Run
	wrote, drain, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	once := sync.OnceFunc(func() { close(wrote) })
	out := &sums{wrote: func(subtotal) { once() }}
	go func() {
		_, err := version{tasks: 2, upTo: math.MaxInt64, paced: true, out: out}.run(t.Context(), append(options, askback.WithDrain(drain, 0),
			inject.Option[askback.Option](func(f *inject.Faults) { f.Started = append(f.Started, func(r inject.Run) { run = r }) }))...)
		once()
		ended <- err
	}()
	if <-wrote; run != nil {
		f(run)
	}
	close(drain)
	must.Do(t, <-ended)
	out.check(t, 0, 0, int64(len(out.of)))
	return int64(len(out.of))
}

// beginsFrom runs a program from a savepoint, and returns the first number that it has summed.
func beginsFrom(t *testing.T, file string, upTo int64, options ...askback.Option) (first int64) {
	t.Helper()
	out := new(sums)
	version{tasks: 3, upTo: upTo, last: true, out: out}.must(t, append(options, askback.WithSavepoint(file))...)
	first = upTo - int64(len(out.of))
	out.check(t, 0, first, upTo)
	return first
}

func saveDir(ctx context.Context, dir, file string) error {
	job, err := jobdir.Open(ctx, dir)
	if err != nil {
		return err
	}
	_, err = job.Save(ctx, savepoint.File(file))
	return errors.Join(err, job.Close())
}

func TestSavepointsWhileTasksAreKilled(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	var job askback.Job
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 40)) // for a socket
	var files []string
	end := during(t, func(run inject.Run) {
		if info, err := os.Stat(filepath.Join(dir, "control")); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the socket's directory: %v, %v", info, err)
		}
		for i := range 6 {
			file, victim := filepath.Join(t.TempDir(), "savepoint"), run.Plan().Tasks[chance.IntN(4)].Alias
			killed := make(chan bool)
			time.AfterFunc(time.Duration(chance.IntN(4000))*time.Microsecond, func() { killed <- run.Kill(victim) })
			save := job.Savepoint
			if i%2 == 1 {
				save = func(ctx context.Context, file string) error { return saveDir(ctx, dir, file) }
			}
			if err := save(t.Context(), file); err != nil {
				t.Error(err)
			}
			if <-killed; !errors.Is(save(t.Context(), file), os.ErrExist) {
				t.Error("a file is replaced")
			}
			files = append(files, file)
		}
	}, askback.WithJob(&job), askback.WithDir(dir))
	says(t, job.Savepoint(t.Context(), filepath.Join(dir, "late")), "does not run")
	last := int64(1)
	for _, file := range files {
		first := beginsFrom(t, file, end+10)
		if first < last || first > end {
			t.Errorf("a savepoint is at %d, the one before at %d, and the run has ended at %d", first, last, end)
		}
		last = first
	}
	parting := filepath.Join(t.TempDir(), "parting")
	must.Do(t, saveDir(t.Context(), dir, parting))
	if first := beginsFrom(t, parting, end+10); first != end {
		t.Errorf("the parting savepoint is at %d, want %d", first, end)
	}
	says(t, saveDir(t.Context(), t.TempDir(), parting), "has no job")
}

func TestCompleteRunDoesNotWaitForReaderOfSavepoint(t *testing.T) {
	job := askback.WithJob(new(askback.Job))
	wrote, reads, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	hold := sync.OnceFunc(func() { close(wrote); <-reads })
	go func() { // its tasks write more blocks than wait for a reader
		_, err := version{tasks: 8, upTo: 100, last: true, out: &sums{wrote: func(subtotal) { hold() }}}.run(t.Context(), job)
		ended <- err
	}()
	select {
	case <-wrote:
	case err := <-ended:
		t.Fatal(err)
	}
	stall := sync.OnceFunc(func() { close(reads); must.Do(t, <-ended) })
	var last error
	for _, last = range local.Configured([]askback.Option{job}).Job.Live().Read(t.Context(), nil) {
		stall()
	}
	says(t, last, "completed meanwhile")
}

func TestFromSavepoint(t *testing.T) {
	first, file, out := t.TempDir(), filepath.Join(t.TempDir(), "savepoint"), new(sums)
	version{tasks: 2, upTo: 100, out: out}.must(t, askback.WithDir(first))
	must.Do(t, saveDir(t.Context(), first, file))
	dir, from := askback.WithDir(t.TempDir()), askback.WithSavepoint(file)
	_, err := version{tasks: 1, upTo: 200, failing: true, out: out}.run(t.Context(), dir, from)
	says(t, err, ", and begin from savepoint "+file+" again")
	for i, tasks := range []int{3, 3, 2} {
		if report := (version{tasks: tasks, upTo: int64(200 + 100*i), out: out}).must(t, dir, from); report.Resumed != (i == 1) {
			t.Errorf("run %d: resumed %t", i, report.Resumed)
		}
	}
	out.check(t, 0, 0, 400)

	_, err = version{tasks: 2, out: out}.run(t.Context(), askback.WithDir(first), from)
	says(t, err, "has a log already")
	_, err = version{tasks: 2, out: out}.run(t.Context(), dir, from, askback.WithoutOutput())
	says(t, err, "keeps no log")
	_, err = version{tasks: 2, out: out}.run(t.Context(), from, askback.WithoutOutput(), askback.WithSavepointEvery(t.TempDir(), time.Hour, 0))
	says(t, err, "has no savepoints")
	info, err := os.Stat(file)
	must.Do(t, errors.Join(err, os.Truncate(file, info.Size()-1)))
	unmade := filepath.Join(first, "unmade")
	_, err = version{tasks: 2, out: out}.run(t.Context(), askback.WithDir(unmade), from)
	if _, made := os.Stat(unmade); !errors.Is(err, savepoint.ErrDamaged) || made == nil {
		t.Errorf("a file that is cut short: %v; its directory: %v", err, made)
	}
}

// A store that is lost, as by a power cut, costs only the way to another plan.
func TestLostPartingSavepoint(t *testing.T) {
	dir, out := t.TempDir(), new(sums)
	version{tasks: 2, upTo: 100, out: out}.must(t, askback.WithDir(dir))
	blocks, _ := filepath.Glob(filepath.Join(dir, "jetstream", "*", "streams", "askback~*", "msgs"))
	must.Do(t, os.RemoveAll(blocks[0]))
	next := version{tasks: 3, upTo: 300, out: out}
	_, err := next.run(t.Context(), askback.WithDir(dir))
	says(t, err, "has left no savepoint", "askback.WithDrain")
	version{tasks: 2, upTo: 200, out: out}.must(t, askback.WithDir(dir))
	next.must(t, askback.WithDir(dir))
	out.check(t, 0, 0, 300)
}

func TestMoveOnServer(t *testing.T) {
	suite.System(t)
	on, out := askback.WithServer(natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()}).ClientURL()), new(sums)
	for i, tasks := range []int{2, 3, 1} {
		version{tasks: tasks, upTo: int64(100 + 100*i), out: out}.must(t, on, askback.WithKeep())
	}
	out.check(t, 0, 0, 300)
}

func TestSavepointsOnSchedule(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	store := askback.WithDir(t.TempDir())
	var saved atomic.Int64
	enough := make(chan struct{})
	count := askback.OnEvent(func(e askback.Event) {
		if e.Kind == askback.NotSaved {
			t.Error(e)
		}
		if (e.Kind == askback.Saved || e.Kind == askback.NotSaved) && saved.Add(1) == 4 {
			close(enough)
		}
	})
	end := during(t, func(inject.Run) { <-enough },
		askback.WithSavepointEvery(dir, 5*time.Millisecond, 2), count, store)
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(files) != 2 {
		t.Fatal(files)
	}
	beginsFrom(t, files[1], end+10)

	before := saved.Load()
	restarted := version{tasks: 2, upTo: end + 100, paced: true, out: new(sums)}
	must.Get(restarted.run(t.Context(), askback.WithSavepointEvery(dir, time.Hour, 1), count, store))
	if saved.Load() != before {
		t.Error("a restart takes a savepoint before it is due")
	}
}
