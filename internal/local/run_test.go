package local_test

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"go.uber.org/goleak"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/replaytest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func TestMain(m *testing.M) {
	suite.Parallel(6)
	goleak.VerifyTestMain(m)
}

// squares is a topology whose sink gathers the squares of the numbers below n.
func squares(name string, n int64) (*topology.Builder, *bolt.Collector) {
	b, sink := topology.New(name), bolt.NewCollector()
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("square", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
	})).
		Parallel(2).Shuffle("numbers").Fields("square")
	b.Bolt("sink", sink.New).Global("square")
	return b, sink
}

func hasSquares(t *testing.T, sink *bolt.Collector, n int64) {
	t.Helper()
	times := make(map[int64]int)
	for _, row := range sink.Rows() {
		times[row[0].(int64)]++
	}
	for i := range n {
		if times[i*i] != 1 {
			t.Fatalf("%d is there %d times", i*i, times[i*i])
		}
	}
	if sink.Len() != int(n) {
		t.Fatalf("%d rows, want %d", sink.Len(), n)
	}
}

func TestRunKills(t *testing.T) {
	for _, transport := range []askback.Transport{askback.Memory, askback.NATS} {
		t.Run(string(transport), func(t *testing.T) {
			seed := uint64(time.Now().UnixNano())
			b, sink := squares("squares", 20_000)
			r, err := askback.Run(t.Context(), b, faults.Kill(6, seed), askback.WithTransport(transport))
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			hasSquares(t, sink, 20_000)
			total := r.Totals()
			slow := slices.ContainsFunc(r.Recoveries, func(rec askback.Recovery) bool { return rec.Took >= time.Second })
			exact := replaytest.Exact(total.Missed, total.Replayed, total.Duplicates, slow)
			if r.Kills != 6 || len(r.Recoveries) < 6 || !exact || r.Resumed || r.Strategy != strategy.Backtrack || len(r.Tasks) != 4 {
				t.Errorf("seed %d: %+v", seed, r)
			}
		})
	}
}

func TestRunRefuses(t *testing.T) {
	good, _ := squares("squares", 10)
	bad := topology.New("bad name")
	bad.Bolt("lonely", bolt.Func(nil)).Shuffle("nobody")
	for _, c := range []struct {
		b      topology.Topology
		option askback.Option
		says   []string
	}{
		{bad, askback.WithPrefix("x"), []string{"bad name", "lonely", "nobody"}},
		{good, askback.WithStrategy(strategy.Strategy(99)), []string{"strategy(99)"}},
		{good, faults.Kill(-1, 0), []string{"faults.Kill", "-1"}},
		{good, askback.WithServer("nats://127.0.0.1:1"), []string{"127.0.0.1:1"}},
		{good, askback.WithWindow(-5), []string{"WithWindow", "-5"}},
		{good, askback.WithRetention(3, 2), []string{"WithRetention", "soft bound of 3"}},
		{good, askback.WithSnapshotEvery(time.Microsecond), []string{"WithSnapshotEvery", "1ms"}},
		{good, askback.WithRetryEvery(-time.Second, 0), []string{"WithRetryEvery: first", "-1s"}},
		{good, askback.WithDurability("hope"), []string{"hope", "power"}},
		{good, askback.WithKeep(), []string{"WithKeep", "WithServer"}},
		{nil, askback.WithPrefix("x"), []string{"topology is nil"}},
		{(*topology.Builder)(nil), askback.WithPrefix("x"), []string{"no operators"}},
		{good, askback.WithPrefix("a.>"), []string{"a.>"}},
		{good, askback.WithMaxPayload(-1), []string{"-1"}},
		{good, askback.WithDir("/dev/null"), []string{"/dev/null"}},
	} {
		r, err := askback.Run(t.Context(), c.b, c.option)
		if err == nil || r != nil {
			t.Errorf("want an error that names %q: %v", c.says, r)
			continue
		}
		for _, s := range c.says {
			if !strings.Contains(err.Error(), s) {
				t.Errorf("want an error that names %q: %v", s, err)
			}
		}
	}
}

// Programs find classes of errors by errors.Is.
func TestErrorClasses(t *testing.T) {
	t.Parallel()
	b, _ := squares("squares", 10)
	if _, err := askback.Run(t.Context(), b, askback.WithServer("nats://127.0.0.1:1")); !errors.Is(err, askback.ErrConnect) {
		t.Error(err)
	}
	dir := t.TempDir()
	server, err := embed.Start(embed.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	if _, err := askback.Run(t.Context(), b, askback.WithDir(dir)); !errors.Is(err, askback.ErrInUse) || !strings.Contains(err.Error(), dir) {
		t.Error(err)
	}
}

// A logger of log/slog receives what the runtime logs.
func TestLogger(t *testing.T) {
	var out syncBuffer
	b, died := topology.New("logged"), atomic.Bool{}
	b.Spout("numbers", spout.Slice("a", "b")).Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		if died.CompareAndSwap(false, true) {
			panic("once")
		}
		return nil
	})).Global("numbers")
	if _, err := askback.Run(t.Context(), b, askback.WithLogger(slog.New(slog.NewJSONHandler(&out, nil)))); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.Contains(got, `"level":"WARN","msg":"task failed, will restart","task":"sink.0"`) || !strings.Contains(got, "once") {
		t.Errorf("the log is\n%s", got)
	}
}

// A syncBuffer is written to by several goroutines.
type syncBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func TestRunCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	b := topology.New("endless")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { cancel(); return nil })).Global("numbers")
	if r, err := askback.Run(ctx, b); !errors.Is(err, context.Canceled) || r == nil {
		t.Errorf("%v, %v", r, err)
	}
}

func TestTwoAtOnce(t *testing.T) {
	server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	var both sync.WaitGroup
	for _, name := range []string{"one", "two"} {
		both.Go(func() {
			b, sink := squares(name, 5000)
			if _, err := askback.Run(t.Context(), b, askback.WithServer(server.URL()), faults.Kill(2, 1)); err != nil {
				t.Error(err)
			} else if sink.Len() != 5000 {
				t.Errorf("%s: %d rows", name, sink.Len())
			}
		})
	}
	both.Wait()
	if n := streams(t, server.URL()); n != 0 {
		t.Errorf("%d streams left behind", n)
	}
}

func streams(t *testing.T, url string) int {
	t.Helper()
	nc, err := nats.Connect(url, natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for range js.ListStreams(t.Context()).Info() {
		n++
	}
	return n
}

func TestResume(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	var held atomic.Bool
	held.Store(true)
	build := func() (*topology.Builder, *bolt.Collector) {
		b, sink := topology.New("resume"), bolt.NewCollector()
		b.Spout("numbers", spout.Generate(2000, func(i int64, out spout.Emitter) error {
			if i >= 1000 && held.Load() {
				return spout.ErrIdle
			}
			return out.Row().Int(i * i).Emit()
		})).Fields("n")
		b.Bolt("sink", sink.New).Global("numbers")
		return b, sink
	}
	b, sink := build()
	_, err := askback.Run(ctx, b, askback.WithDir(dir), askback.OnProgress(func(p askback.Progress) {
		if sink.Len() == 1000 && p.Tasks[len(p.Tasks)-1].Counts.Snapshots > 0 {
			cancel()
		}
	}))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	held.Store(false)
	for range 2 { // resumes in the middle, then at the end
		b, sink = build()
		r, err := askback.Run(t.Context(), b, askback.WithDir(dir))
		if err != nil || !r.Resumed {
			t.Fatalf("%+v, %v", r, err)
		}
		hasSquares(t, sink, 2000)
	}
}

// A task that fails for good ends the run, with its reason.
func TestRunFails(t *testing.T) {
	b := topology.New("failing")
	b.Spout("numbers", spout.Slice("a")).Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { panic("hopeless") })).Global("numbers")
	r, err := askback.Run(t.Context(), b)
	if err == nil || r == nil || !strings.Contains(err.Error(), "sink.0") || !strings.Contains(err.Error(), "hopeless") {
		t.Errorf("%v, %v", r, err)
	}
}

// drainAt returns a sink, and a channel that it closes at its n-th tuple.
func drainAt(n int64) (sink func() bolt.Bolt, start <-chan struct{}) {
	var seen atomic.Int64
	reached := make(chan struct{})
	return bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		if seen.Add(1) == n {
			close(reached)
		}
		return nil
	}), reached
}

func endlessNumbers() spout.Source {
	return spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })
}

// A source that has ended does not keep the others from a drain.
func TestDrainBesideCompleteTasks(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier, strategy.Ack} {
		sink, start := drainAt(5000)
		b := topology.New("mixed")
		b.Spout("few", spout.Slice("one")).Fields("word")
		b.Spout("many", endlessNumbers()).Fields("n")
		b.Bolt("sink", sink).Global("few").Global("many")
		// Little is on its way: strategy ack pays a round trip for each tuple of it.
		report, err := askback.Run(t.Context(), b, askback.WithStrategy(s), askback.WithDrain(start, time.Minute),
			askback.WithFrameSize(1<<10), askback.WithWindow(4<<10))
		if err != nil || !report.Drained {
			t.Errorf("%v: %v", s, err)
		}
	}
}

// A slowSpout takes its time for each tuple.
type slowSpout func()

func (s slowSpout) Next(_ context.Context, out spout.Emitter) error {
	s()
	time.Sleep(200 * time.Millisecond)
	return out.Row().Int(0).Emit()
}
func (slowSpout) Position(dst []byte) []byte { return dst }
func (slowSpout) Seek([]byte) error          { return nil }

// A drain waits for one call of a slow spout, and not for a frame of them.
func TestDrainOfSlowSpout(t *testing.T) {
	start := make(chan struct{})
	var calls atomic.Int64
	begin := sync.OnceFunc(func() { close(start) })
	b := topology.New("slow")
	b.Spout("slow", spout.Func(func() spout.Spout { return slowSpout(func() { begin(); calls.Add(1) }) })).Fields("n")
	sink, _ := drainAt(0)
	b.Bolt("sink", sink).Global("slow")
	_, err := askback.Run(t.Context(), b, askback.WithDrain(start, 0))
	must.Do(t, err)
	if n := calls.Load(); n >= 64 {
		t.Errorf("the spout was called %d times", n)
	}
}

func TestStrategyWithoutDrain(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.None, strategy.Acker} {
		sink, start := drainAt(10)
		b := topology.New("plain")
		b.Spout("many", endlessNumbers()).Fields("n")
		b.Bolt("sink", sink).Global("many")
		_, err := askback.Run(t.Context(), b, askback.WithStrategy(s), askback.WithDir(t.TempDir()), askback.WithDrain(start, 0))
		if !errors.Is(err, askback.ErrNotDrained) || !strings.Contains(err.Error(), s.String()) {
			t.Errorf("%v: %v", s, err)
		}
	}
}

// Nor does it wait for all the calls that a generator makes in one Next.
func TestDrainOfSlowGenerator(t *testing.T) {
	start := make(chan struct{})
	var calls atomic.Int64
	b := topology.New("slow")
	b.Spout("slow", spout.Generate(0, func(i int64, out spout.Emitter) error {
		if calls.Add(1) == 1 {
			close(start)
		}
		time.Sleep(200 * time.Millisecond)
		return out.Row().Int(i).Emit()
	})).Fields("n")
	sink, _ := drainAt(0)
	b.Bolt("sink", sink).Global("slow")
	_, err := askback.Run(t.Context(), b, askback.WithDrain(start, 0))
	must.Do(t, err)
	if n := calls.Load(); n >= 64 {
		t.Errorf("the function was called %d times", n)
	}
}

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
		_, err := askback.Run(ctx, b, askback.WithDir(dir), askback.WithSnapshotEvery(50*time.Millisecond), inject.Option[askback.Option](func(f *inject.Faults) {
			f.Started = append(f.Started, func(r inject.Run) { started <- r })
		}))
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
				if task.State == status.Running {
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
