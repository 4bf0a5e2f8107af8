package jobs

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A feed is a source that waits for more at its end, unless it ends.
type feed[T any] struct {
	values []T
	ends   bool
	read   *atomic.Bool
}

type reader[T any] struct {
	feed[T]
	at uint64
}

func (f feed[T]) New() stream.Reader[T] { return &reader[T]{feed: f} }
func (r *reader[T]) Next(_ context.Context, out func(T)) error {
	if r.at < uint64(len(r.values)) {
		out(r.values[r.at])
		r.at++
		return nil
	}
	if r.read.Store(true); r.ends {
		return io.EOF
	}
	return spout.ErrIdle
}

func (r *reader[T]) Position(b []byte) []byte { return binary.BigEndian.AppendUint64(b, r.at) }
func (r *reader[T]) Seek(b []byte) error      { r.at = binary.BigEndian.Uint64(b); return nil }

// A job is the runs of several programs on one directory.
type job struct {
	*testing.T
	dir   string
	feeds []*atomic.Bool
	until func() bool // if set, the next run is stopped only when this holds too
	mu    sync.Mutex
	lines []string // of the last run
	told  string   // the changes that it has reported
}

func newJob(t *testing.T) *job { return &job{T: t, dir: t.TempDir()} }

func from[T any](j *job, t *stream.Topology, name string, values ...T) stream.Stream[T] {
	f := feed[T]{values: values, read: new(atomic.Bool)}
	j.feeds = append(j.feeds, f.read)
	return stream.From(t, name, f)
}

type sink[T any] struct{ j *job }

func (s sink[T]) New() stream.Writer[T] { return s }
func (s sink[T]) Write(_ context.Context, v T) error {
	s.j.mu.Lock()
	defer s.j.mu.Unlock()
	s.j.lines = append(s.j.lines, fmt.Sprint(v))
	return nil
}

func to[T any](j *job, s stream.Stream[T]) { stream.To(s.Global(), "out", sink[T]{j}) }

// written returns how many lines the run has written so far.
func (j *job) written() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.lines)
}

// begin prepares a run. It returns its options, and a function that reports whether it may stop.
func (j *job) begin() ([]askback.Option, func() bool) {
	feeds, until := j.feeds, j.until
	j.feeds, j.until, j.lines = nil, nil, nil
	var dir askback.Option // none for a job on a server
	if j.dir != "" {
		dir = askback.WithDir(j.dir)
	}
	return []askback.Option{dir}, func() bool {
		unread := slices.ContainsFunc(feeds, func(b *atomic.Bool) bool { return !b.Load() })
		return !unread && (until == nil || until())
	}
}

// run drains the topology when its feeds are read.
func (j *job) run(t topology.Topology, more ...askback.Option) error {
	j.Helper()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithTimeout(j.Context(), time.Minute)
	defer cancel()
	options, done := j.begin()
	drain := make(chan struct{})
	watcher.Go(func() {
		for ctx.Err() == nil && !done() {
			time.Sleep(2 * time.Millisecond)
		}
		close(drain)
	})
	r, err := askback.Run(ctx, t, append(append(options, askback.WithDrain(drain, 0)), more...)...)
	slices.Sort(j.lines)
	switch {
	case ctx.Err() != nil:
		j.Fatalf("the run did not end: %v", err)
	case err != nil:
		j.Logf("error: %v", err)
	default:
		j.told = fmt.Sprint(r.Changes)
		j.Logf("changes %v, output %.120s", r.Changes, fmt.Sprint(j.lines))
	}
	return err
}

func (j *job) must(t topology.Topology, more ...askback.Option) {
	j.Helper()
	if j.run(t, more...) != nil {
		j.Fatal("the run has failed")
	}
}

func (j *job) want(lines ...string) {
	j.Helper()
	if slices.Sort(lines); !slices.Equal(j.lines, lines) {
		j.Errorf("got  %q\nwant %q", j.lines, lines)
	}
}

type sale struct {
	Shop, Item string
	Sec        int64
}

var zero = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func (s sale) at() time.Time { return zero.Add(time.Duration(s.Sec) * time.Second) }
func (s sale) shop() string  { return s.Shop }
func sales(shop string, secs ...int64) (all []sale) {
	for _, s := range secs {
		all = append(all, sale{shop, "tea", s})
	}
	return all
}

// round has one sale of each of eight shops, and eight returns a line for each of them.
func round(times int) (all []sale) {
	for i := range 8 * times {
		all = append(all, sale{fmt.Sprint("s", i%8), "tea", int64(i)})
	}
	return all
}

func eight(format string) (all []string) {
	for i := range 8 {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}

// A keeper is a processor with one state.
type keeper[K, V any] struct {
	s   *stream.State[K, V]
	ttl time.Duration
}

func (k *keeper[K, V]) Open(c *stream.Context) (err error) {
	if k.ttl > 0 {
		k.s, err = stream.OpenExpiringState[K, V](c, "s", k.ttl)
	} else {
		k.s, err = stream.OpenState[K, V](c, "s")
	}
	return err
}

func keep[K, V, By, T any](in stream.Keyed[By, T], ttl time.Duration, f func(*stream.State[K, V], T) string) stream.Stream[string] {
	return stream.Process("keep", func() *keeper[K, V] { return &keeper[K, V]{ttl: ttl} },
		stream.OnKeyed(in, func(k *keeper[K, V], _ *stream.Context, v T, out func(string)) error { out(f(k.s, v)); return nil }))
}

func countUnder[K any](key func(sale) K) func(*stream.State[K, int64], sale) string {
	return func(s *stream.State[K, int64], v sale) string {
		n := s.At(key(v))
		*n++
		return fmt.Sprint(v.Shop, " ", *n)
	}
}

func windows(s stream.Stream[stream.Result[string, int64]]) stream.Stream[string] {
	return stream.Map(s, "text", func(r stream.Result[string, int64]) string {
		return fmt.Sprint(r.Key, " ", r.Start.Sub(zero).Seconds(), " ", r.Value)
	})
}

// crash ends a run without a drain, as kill -9 does, when its snapshots cover all input.
func (j *job) crash(t topology.Topology) {
	j.Helper()
	ctx, cancel := context.WithTimeout(j.Context(), time.Minute)
	defer cancel()
	options, done := j.begin()
	var last askback.Counts
	watch := askback.OnProgress(func(p askback.Progress) {
		var now askback.Counts
		covered := done()
		for _, t := range p.Tasks { // a task retains a tuple until its target's snapshot has it
			covered = covered && t.Retained == 0 && t.Counts.Snapshots > 0
			now.Add(askback.Counts{Consumed: t.Counts.Consumed, Emitted: t.Counts.Emitted})
		}
		if !covered {
			now = askback.Counts{}
		} else if now == last && now.Consumed > 0 { // twice, since tasks report at different moments
			cancel()
		}
		last = now
	})
	_, err := askback.Run(ctx, t, append(options, watch, askback.WithSnapshotEvery(20*time.Millisecond))...)
	if slices.Sort(j.lines); !errors.Is(err, context.Canceled) {
		j.Fatalf("the run has ended before its crash: %v", err)
	}
}

// eitherStop runs a test whose first program is drained, and one whose first program crashes.
func eitherStop(t *testing.T, f func(j *job, first func(topology.Topology))) {
	t.Run("drain", func(t *testing.T) {
		t.Parallel()
		j := newJob(t)
		f(j, func(top topology.Topology) { j.must(top) })
	})
	t.Run("crash", func(t *testing.T) {
		t.Parallel()
		j := newJob(t)
		f(j, j.crash)
	})
}

type countBolt struct {
	j *job
	n *state.Map[string, int64]
}

func (c *countBolt) Prepare(x bolt.Context) (err error) {
	c.n, err = state.Open[string, int64](x, "counts")
	return err
}

func (c *countBolt) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	n := c.n.At(t.Bytes(0))
	*n++
	return sink[string]{c.j}.Write(ctx, fmt.Sprint(t.String(0), " ", *n))
}

type shopSpout struct{ stream.Reader[sale] }

func (s shopSpout) Next(ctx context.Context, out spout.Emitter) error {
	return s.Reader.Next(ctx, func(v sale) { out.Emit(v.Shop, v.Item) })
}

// bolts counts the sales of each shop in a bolt that is grouped by some fields.
func bolts(j *job, rounds, tasks int, by ...string) *topology.Builder {
	from[sale](j, stream.New("unused"), "in")
	f := feed[sale]{values: round(rounds), read: j.feeds[0]}
	b := topology.New("job")
	b.Spout("in", spout.Func(func() spout.Spout { return shopSpout{f.New()} })).Fields("shop", "item")
	b.Bolt("count", func() bolt.Bolt { return &countBolt{j: j} }).Parallel(tasks).GroupBy("in", by...)
	return b
}

// typed gives n values to one entry of type V, changes it by f, and prints it.
func typed[V any](j *job, onDisk bool, n int, f func(*V)) *stream.Topology {
	top := stream.New("job")
	if onDisk {
		top.OnDisk(disk.New(16 << 20))
	}
	to(j, keep(stream.KeyBy(from(j, top, "in", make([]sale, n)...), sale.shop), 0, func(s *stream.State[string, V], _ sale) string {
		if f != nil {
			f(s.At(""))
		}
		v, _ := s.Get("")
		return fmt.Sprintf("%+v", v)
	}))
	return top
}

// keyed counts the sales of each key.
func keyed[K any](j *job, rounds, tasks int, key func(sale) K) *stream.Topology {
	top := stream.New("job")
	to(j, keep(stream.KeyBy(from(j, top, "in", round(rounds)...), key), 0, countUnder(key)).Parallel(tasks))
	return top
}
