package local_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Under strategy ack nothing is lost when tasks are killed; some may count again.
func TestRunAck(t *testing.T) {
	for _, window := range []int{1, 100} {
		const n = 3_000
		seed := uint64(time.Now().UnixNano())
		b, sink := squares("ack", n)
		r, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Ack), faults.Kill(4, seed),
			askback.WithAckWindow(window))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		times := make(map[int64]int)
		for _, row := range sink.Rows() {
			times[row[0].(int64)]++
		}
		for i := range int64(n) {
			if times[i*i] == 0 {
				t.Fatalf("window %d, seed %d: %d is missing", window, seed, i*i)
			}
		}
		if r.Kills != 4 || r.Strategy != strategy.Ack {
			t.Errorf("seed %d: %+v", seed, r)
		}
		t.Logf("window %d: %d rows of %d, %v", window, sink.Len(), n, r.Elapsed)
	}
}

// Under strategy acker every tuple of the spout arrives at the sink although tasks are killed; some arrive twice.
func TestAckerRunKills(t *testing.T) {
	const n = 20_000
	seed := uint64(time.Now().UnixNano())
	var mu sync.Mutex
	times := map[int64]int{}
	b := topology.New("squares")
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("square", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
	})).
		Parallel(2).Shuffle("numbers").Fields("square")
	b.Bolt("sink", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
		mu.Lock()
		times[t.Int(0)]++
		mu.Unlock()
		return nil
	})).Global("square")
	r, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Acker), faults.Kill(6, seed),
		askback.WithMessageTimeout(300*time.Millisecond))
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	for i := range int64(n) {
		if times[i*i] == 0 {
			t.Fatalf("seed %d: %d never came to the sink", seed, i*i)
		}
	}
	again := uint64(0)
	for _, task := range r.Tasks {
		again += task.Counts.Reemitted
	}
	t.Logf("seed %d: %v, %d tuples emitted again after a timeout, %d lost on the way", seed, r.Elapsed, again, r.Totals().Lost)
	if r.Kills != 6 || r.Strategy != strategy.Acker || len(times) != n {
		t.Errorf("seed %d: %d kills, %d squares: %+v", seed, r.Kills, len(times), r)
	}
}

// A spout under strategy acker reprocesses the tuples behind its stored position, each counted once.
func TestAckerCountsWhatASpoutRepeats(t *testing.T) {
	const n, fatal = 6000, 4000
	for _, every := range []time.Duration{time.Hour, 20 * time.Millisecond} {
		var control *faults.Controller
		var killed sync.Once
		var calls atomic.Uint64
		b := topology.New("repeats")
		b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error {
			calls.Add(1)
			return out.Row().Int(i).Emit()
		}).Rate(2*n)).Fields("n")
		for _, name := range []string{"a", "b"} {
			b.Bolt(name, bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
				if t.Int(0) >= fatal {
					killed.Do(func() { control.Kill(msgid.Alias{Operator: "numbers"}) })
				}
				return nil
			})).Shuffle("numbers")
		}
		r, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Acker), askback.WithSnapshotEvery(every),
			faults.Control(func(c *faults.Controller) { control = c }))
		if err != nil || len(r.Recoveries) != 1 {
			t.Fatalf("%v: %+v", err, r)
		}
		// The count is higher if the kill comes between the write of a snapshot and its answer.
		got, repeated := r.Recoveries[0].Reprocessed, calls.Load()-n
		if got < repeated || got > n || every == time.Hour && got != repeated {
			t.Errorf("snapshots every %v: %d tuples count as reprocessed, and %d were emitted again", every, got, repeated)
		}
		t.Log(got, repeated)
	}
}

// told is a spout that notes which of its tuples were acknowledged and which failed.
type told struct {
	spout.Spout
	ledger *ledger
}

type ledger struct {
	mu            sync.Mutex
	acked, failed map[uint64]int
}

// Open implements spout.Opener for the spout within.
func (s told) Open(ctx bolt.Context) error {
	if o, ok := s.Spout.(spout.Opener); ok {
		return o.Open(ctx)
	}
	return nil
}

func (s told) Ack(n uint64) {
	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	s.ledger.acked[n]++
}

func (s told) Fail(n uint64) {
	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	s.ledger.failed[n]++
}

// A spout receives one Ack for each tuple, and before it a Fail for a tuple that was lost with its bolt.
func TestAckerTellsSpout(t *testing.T) {
	const n, fatal = 1000, 500
	heard := &ledger{acked: map[uint64]int{}, failed: map[uint64]int{}}
	var died sync.Once
	b := topology.New("told")
	numbers := spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })
	b.Spout("numbers", spout.Func(func() spout.Spout { return told{numbers.New(), heard} })).Fields("n")
	b.Bolt("pass", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0) == fatal {
			died.Do(func() { panic("once") })
		}
		return out.Row().Int(t.Int(0)).Emit()
	})).Global("numbers").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("pass")
	if _, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Acker), askback.WithMessageTimeout(500*time.Millisecond), askback.WithMaxPending(2000)); err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= n; i++ {
		if heard.acked[i] != 1 {
			t.Errorf("tuple %d is acknowledged %d times", i, heard.acked[i])
		}
	}
	if heard.failed[fatal+1] == 0 {
		t.Error("the one that was lost has not failed")
	}
}

// A run goes on with the tuples that a stopped one had not processed, and repeats hardly any others.
func TestAckerResume(t *testing.T) {
	const n = 20_000
	dir := t.TempDir()
	var mu sync.Mutex
	times := map[int64]int{}
	run := func(ctx context.Context, until int) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		count := 0
		b := topology.New("resume")
		b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
		b.Bolt("pass", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Int(t.Int(0)).Emit() })).
			Parallel(2).Shuffle("numbers").Fields("n")
		b.Bolt("sink", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
			mu.Lock()
			defer mu.Unlock()
			times[t.Int(0)]++
			if count++; count == until {
				cancel()
			}
			return nil
		})).Global("pass")
		r, err := askback.Run(ctx, b, askback.WithStrategy(strategy.Acker), askback.WithDir(dir),
			askback.WithMessageTimeout(time.Second), askback.WithMaxPending(500), askback.WithSnapshotEvery(time.Millisecond))
		if err == nil && !r.Resumed {
			t.Error("the last run has not gone on from the one before")
		}
		return err
	}
	for _, until := range []int{3000, 6000} {
		if err := run(t.Context(), until); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	if err := run(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	again := 0
	for i := range int64(n) {
		if times[i] == 0 {
			t.Fatalf("%d was never processed", i)
		}
		again += times[i] - 1
	}
	if again > n/2 {
		t.Errorf("%d of %d tuples were processed again", again, n)
	}
	if err := run(t.Context(), 1); err != nil {
		t.Errorf("a run that had ended does not end at once: %v", err)
	}
}

// A tuple at which a bolt panics comes again with another id, as long as the restart policy allows. Then the topology fails with the tuple and the
// cause, also if the bolt panics at every tuple.
func TestAckerPanicIsBounded(t *testing.T) {
	t.Parallel()
	for name, fatal := range map[string]func(int64) bool{
		"at one tuple":      func(n int64) bool { return n == 500 },
		"at some of them":   func(n int64) bool { return n%400 == 100 },
		"at each of them":   func(int64) bool { return true },
		"at most, at times": func(n int64) bool { return n%50 != 0 },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			b := topology.New("poison").Restart(topology.RestartPolicy{Attempts: 3, Backoff: time.Millisecond, MaxBackoff: 10 * time.Millisecond})
			b.Spout("numbers", spout.Generate(2000, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
			b.Bolt("pass", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
				if fatal(t.Int(0)) {
					panic("out of order")
				}
				return nil
			})).Global("numbers")
			r, err := askback.Run(ctx, b, askback.WithStrategy(strategy.Acker), askback.WithMessageTimeout(200*time.Millisecond))
			var at *bolt.TupleError
			var panicked *bolt.PanicError
			if !errors.As(err, &at) || !errors.As(err, &panicked) || panicked.Value != "out of order" || at.Alias.Operator != "pass" || at.Tuple == "" {
				t.Fatalf("%.300v", err)
			}
			for _, task := range r.Tasks {
				if task.Alias.Operator == "pass" && task.State != askback.Failed {
					t.Errorf("%v is %v", task.Alias, task.State)
				}
			}
		})
	}
}

// When a task is killed all go back, and in the end the state is that of each tuple once.
func TestBarrierKills(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	b, sink := squares("squares", 60_000)
	r, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Barrier), faults.Kill(4, seed),
		askback.WithSnapshotEvery(50*time.Millisecond))
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	hasSquares(t, sink, 60_000)
	back := slices.IndexFunc(r.Recoveries, func(x askback.Recovery) bool { return x.RolledBack })
	if r.Kills != 4 || back < 0 || r.Resumed || r.Strategy != strategy.Barrier {
		t.Fatalf("seed %d: %+v", seed, r)
	}
	if cause := r.Recoveries[back].Cause.Error(); !strings.Contains(cause, "was restarted") || strings.Contains(cause, "another task") {
		t.Errorf("the cause of a rollback does not say which task: %s", cause)
	}
	for _, i := range r.Tasks {
		if i.Restarts < 4 && i.Alias.Operator != "_barrier" {
			t.Errorf("%v was restarted %d times for 4 kills", i.Alias, i.Restarts)
		}
	}
}

// The outside sees each batch of a committing sink once, although tasks are killed after they have staged it.
func TestBarrierHeldOutput(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	const n = 60_000
	shop := &shop{seen: map[int]struct{}{}}
	b := topology.New("till")
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error {
		if i%200 == 0 {
			time.Sleep(time.Millisecond) // time for some checkpoints
		}
		return out.Row().Int(i).Emit()
	})).Fields("n")
	b.Bolt("pass", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Int(t.Int(0)).Emit() })).
		Parallel(2).Shuffle("numbers").Fields("n")
	b.Bolt("till", func() bolt.Bolt { return &till{shop: shop} }).Global("pass")
	_, err := askback.Run(t.Context(), b, askback.WithStrategy(strategy.Barrier), faults.Kill(5, seed),
		askback.WithSnapshotEvery(20*time.Millisecond))
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if len(shop.sold) != n || shop.batches < 3 {
		t.Errorf("seed %d: %d effects in %d batches, want %d", seed, len(shop.sold), shop.batches, n)
	}
	slices.Sort(shop.sold)
	if len(slices.Compact(shop.sold)) != n {
		t.Errorf("seed %d: some effects were made twice", seed)
	}
}

// A shop is what the world outside sees. It knows the batches that it has, as a database would.
type shop struct {
	mu      sync.Mutex
	seen    map[int]struct{}
	sold    []int64
	batches int
}

// A till stages what it gets, and sells it when the checkpoint is committed.
type till struct {
	shop   *shop
	Batch  int
	Closed []int64
	Staged []int64
	sold   bool
}

func (k *till) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	k.Staged = append(k.Staged, t.Int(0))
	return nil
}

func (k *till) Snapshot() ([]byte, error) {
	if k.sold {
		k.Batch, k.Closed, k.sold = k.Batch+1, nil, false
	}
	k.Closed, k.Staged = append(k.Closed, k.Staged...), nil
	return json.Marshal(k)
}

func (k *till) Restore(data []byte) error { return json.Unmarshal(data, k) }

func (k *till) Commit() error {
	k.sold = true
	k.shop.mu.Lock()
	defer k.shop.mu.Unlock()
	if _, again := k.shop.seen[k.Batch]; !again {
		k.shop.seen[k.Batch] = struct{}{}
		k.shop.sold = append(k.shop.sold, k.Closed...)
		k.shop.batches++
	}
	return nil
}

// A run that was ended goes on from its last checkpoint.
func TestBarrierResume(t *testing.T) {
	const n = 40_000
	dir := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var committed atomic.Bool // a checkpoint that covers some numbers
	options := []askback.Option{askback.WithStrategy(strategy.Barrier), askback.WithDir(dir), askback.WithSnapshotEvery(20 * time.Millisecond)}
	make := func(slow bool) (*topology.Builder, *bolt.Collector) {
		b, sink := topology.New("resumed"), bolt.NewCollector()
		b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error {
			if slow && i%100 == 99 {
				time.Sleep(time.Millisecond)
			}
			if slow && i == n/2 {
				if !committed.Load() {
					return spout.ErrIdle
				}
				cancel()
			}
			return out.Row().Int(i).Emit()
		})).Fields("n")
		b.Bolt("square", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
			return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
		})).
			Parallel(2).Shuffle("numbers").Fields("square")
		b.Bolt("sink", sink.New).Global("square")
		return b, sink
	}
	b, _ := make(true)
	var enough uint64
	watch := askback.OnProgress(func(p askback.Progress) {
		source := p.Tasks[0]
		if enough == 0 && source.Done > 0 {
			// The next snapshot may be under way. The second has numbers, and is committed before the third begins.
			enough = source.Counts.Snapshots + 3
		}
		committed.Store(enough > 0 && source.Counts.Snapshots >= enough)
	})
	if _, err := askback.Run(ctx, b, append(options, watch)...); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	b, sink := make(false)
	r, err := askback.Run(t.Context(), b, options...)
	if err != nil {
		t.Fatal(err)
	}
	hasSquares(t, sink, n)
	if !r.Resumed || r.Tasks[0].ResumedAt == 0 {
		t.Errorf("it has begun anew: %+v", r.Tasks[0])
	}
}

// A shredder is an input of numbers that is gone as soon as it is released. All incarnations of its task share it.
type shredder struct {
	mu       sync.Mutex
	gone     uint64
	releases int
	early    int // how often a number was read that was gone
}

const shredded = 30_000

// A page is the shredder as one incarnation reads it.
type page struct {
	*shredder
	next uint64
}

func (p *page) Next(_ context.Context, out spout.Emitter) error {
	if p.next == shredded {
		return io.EOF
	}
	if p.next%100 == 0 {
		time.Sleep(3 * time.Millisecond)
	}
	p.mu.Lock()
	if p.next < p.gone {
		p.early++
	}
	p.mu.Unlock()
	if err := out.Row().Uint(p.next).Emit(); err != nil {
		return err
	}
	p.next++
	return nil
}

func (p *page) Position(dst []byte) []byte { return binary.BigEndian.AppendUint64(dst, p.next) }

func (p *page) Seek(position []byte) error {
	p.next = binary.BigEndian.Uint64(position)
	return nil
}

func (p *page) Progress() (done, total int64) { return int64(p.next), shredded }

func (p *page) Release(position []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gone = max(p.gone, binary.BigEndian.Uint64(position))
	p.releases++
}

// Input may be removed as soon as it is released: no task that is killed needs it again, and each number counts once.
func TestRelease(t *testing.T) {
	for _, under := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(under.String(), func(t *testing.T) {
			input, sum := &shredder{}, bolt.NewCollector()
			b := topology.New("shredded")
			b.Spout("numbers", spout.Func(func() spout.Spout { return &page{shredder: input} })).Fields("n")
			b.Bolt("pass", bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
				return out.Row().Uint(in.Uint(0)).Emit()
			})).
				Parallel(2).Shuffle("numbers").Fields("n")
			b.Bolt("sum", sum.New).Global("pass")
			const seed = 7
			report, err := askback.Run(t.Context(), b, askback.WithStrategy(under), askback.WithDurability(askback.Power), askback.WithSnapshotEvery(20*time.Millisecond), faults.Kill(8, seed))
			if err != nil {
				t.Fatal(err)
			}
			if n := len(sum.Rows()); n != shredded {
				t.Errorf("%d numbers were counted, want %d", n, shredded)
			}
			if input.early > 0 || input.releases == 0 || input.gone == 0 || report.Kills == 0 {
				t.Errorf("seed %d, %d kills: %d numbers were read that were gone; %d releases, up to %d", seed, report.Kills, input.early, input.releases, input.gone)
			}
		})
	}
}
