package askback_test

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Memory, goroutines and the store stay level over hundreds of restarts. Faults, row 36.
func TestNoGrowth(t *testing.T) {
	b := topology.New("growth")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(20_000)).Fields("n")
	b.Bolt("middle", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(t.Int(0)).Emit()
	})).Parallel(2).Shuffle("numbers").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("middle")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	dir, many := t.TempDir(), 200
	if nightly.Long() {
		many = 10_000
	}
	started := make(chan inject.Run, 1)
	ended := make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, b, askback.WithDir(dir), askback.WithSnapshotEvery(50*time.Millisecond), inject.Option(func(f *inject.Faults) {
			f.Started = append(f.Started, func(r inject.Run) { started <- r })
		}).(askback.Option))
		ended <- err
	}()
	var run inject.Run
	select {
	case run = <-started:
	case err := <-ended:
		t.Fatal(err)
	}
	restarts := func() (n int) {
		for _, task := range run.Tasks() {
			n += task.Restarts
		}
		return n
	}
	// kill kills tasks until there were so many restarts more.
	kill := func(times int) (goroutines int, heap uint64, stored int64) {
		for until := restarts() + times; restarts() < until && t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			for _, task := range run.Tasks() {
				run.Kill(task.Alias)
			}
		}
		for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			running := 0
			for _, task := range run.Tasks() {
				if task.State == executor.Running {
					running++
				}
			}
			if running == len(run.Tasks()) {
				break
			}
			if time.Since(began) > 30*time.Second {
				t.Fatalf("the tasks do not run again: %+v", run.Tasks())
			}
		}
		time.Sleep(200 * time.Millisecond)
		runtime.GC()
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return runtime.NumGoroutine(), m.HeapAlloc, sizeOf(t, dir)
	}
	goroutines, heap, stored := kill(30)
	more, grown, storedThen := kill(many)
	t.Logf("after 30 restarts: %d goroutines, heap %d KiB, store %d KiB; after %d more: %d, %d, %d", goroutines, heap>>10, stored>>10, many, more, grown>>10, storedThen>>10)
	if more > goroutines+10 {
		t.Errorf("%d goroutines after 30 restarts, %d after %d more", goroutines, more, many)
	}
	if grown > heap+16<<20 {
		t.Errorf("%d bytes after 30 restarts, %d after %d more", heap, grown, many)
	}
	if storedThen > stored+64<<20 { // a block of the server's store is 8 MiB, and a log keeps what is younger than three sync intervals
		t.Errorf("%d bytes are stored after 30 restarts, %d after %d more", stored, storedThen, many)
	}
	stop()
	<-ended
}

// sizeOf returns the bytes of the files below a directory.
func sizeOf(t *testing.T, dir string) (size int64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // the server has removed it meanwhile
			return nil
		} else if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return size
}
