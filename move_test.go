package askback_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// A counter reads the numbers below its limit, and then waits, or ends if it is the last.
type counter struct {
	limit, next int64
	last        bool
	reached     func() // the limit
}

func (c counter) New() stream.Reader[int64]   { return &c }
func (c *counter) Position(dst []byte) []byte { return strconv.AppendInt(dst, c.next, 10) }
func (c *counter) Seek(at []byte) (err error) {
	c.next, err = strconv.ParseInt(string(at), 10, 64)
	return err
}

func (c *counter) Next(_ context.Context, out func(int64)) error {
	switch {
	case c.next < c.limit:
		out(c.next)
		c.next++
		return nil
	case c.last:
		return io.EOF
	}
	c.reached()
	return spout.ErrIdle
}

// A subtotal is the sum of the numbers of a key, up to N.
type subtotal struct{ N, Sum int64 }

const sumKeys = 37

// A version is one of a program that sums numbers by key. Its sink remembers the sum that each number has come with.
type version struct {
	tasks   int
	step    string // the name of the step that sums; default "sum"
	upTo    int64
	last    bool
	failing bool   // at each number
	reached func() // default: the run is drained
	out     *sums
}

type sums struct {
	mu   sync.Mutex
	of   map[int64]int64
	odds atomic.Int64 // numbers that came again with another sum
}

func (s *sums) note(_ context.Context, v subtotal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if was, again := s.of[v.N]; again && was != v.Sum {
		s.odds.Add(1)
	}
	if s.of == nil {
		s.of = map[int64]int64{}
	}
	s.of[v.N] = v.Sum
	return nil
}

// check compares with a sequential program that reads the numbers from first to upTo, and whose sums begin at since.
func (s *sums) check(t *testing.T, since, first, upTo int64) {
	t.Helper()
	want, sum := map[int64]int64{}, [sumKeys]int64{}
	for n := since; n < upTo; n++ {
		if sum[n%sumKeys] += n; n >= first {
			want[n] = sum[n%sumKeys]
		}
	}
	if !maps.Equal(s.of, want) || s.odds.Load() > 0 {
		t.Errorf("%d sums, %d of them in two ways, the last %d; want %d, the last %d", len(s.of), s.odds.Load(), s.of[upTo-1], len(want), want[upTo-1])
	}
}

type summer struct{ sums *stream.State[int64, int64] }

func (p *summer) Open(c *stream.Context) (err error) {
	p.sums, err = stream.OpenState[int64, int64](c, "sums")
	return err
}

func (l version) topology() *stream.Topology {
	if l.step == "" {
		l.step = "sum"
	}
	top := stream.New("ledger")
	in := stream.From(top, "in", counter{limit: l.upTo, last: l.last, reached: l.reached})
	summed := stream.Process(l.step, func() *summer { return new(summer) },
		stream.OnKeyed(stream.KeyBy(in, func(n int64) int64 { return n % sumKeys }), func(p *summer, _ *stream.Context, n int64, out func(subtotal)) error {
			key := n % sumKeys
			if l.failing {
				return errors.New("a fault of this version")
			}
			*p.sums.At(key) += n
			out(subtotal{n, *p.sums.At(key)})
			return nil
		})).Parallel(l.tasks)
	stream.To(summed.Rebalance(), "out", tickedSink[subtotal]{write: func(v subtotal) error { return l.out.note(context.Background(), v) }})
	return top
}

// run runs the program to the end of its input, or drains it at its limit.
func (l version) run(ctx context.Context, options ...askback.Option) (*askback.Report, error) {
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	drain := make(chan struct{})
	if l.reached == nil {
		l.reached = sync.OnceFunc(func() { close(drain) })
	}
	return askback.Run(ctx, l.topology(), append([]askback.Option{askback.WithDrain(drain, 0), askback.WithSnapshotEvery(20 * time.Millisecond)}, options...)...)
}

func (l version) must(t *testing.T, options ...askback.Option) *askback.Report {
	t.Helper()
	report, err := l.run(t.Context(), append(options, askback.OnEvent(func(e askback.Event) {
		if e.Kind == askback.NotSaved {
			t.Error(e)
		}
	}))...)
	must.Do(t, err)
	return report
}

// stores returns how many savepoints the server in a directory keeps.
func stores(t *testing.T, dir string) int {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, "jetstream", "*", "streams", "askback~*"))
	must.Do(t, err)
	return len(found)
}

func says(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("%v\nwant %q", err, text)
		}
	}
}

func TestChangedProgramKeepsItsState(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack} {
		t.Run(s.String(), func(t *testing.T) {
			dir, out := t.TempDir(), new(sums)
			for i, tasks := range []int{2, 3, 3, 1} {
				report := version{tasks: tasks, upTo: int64(i+1) * 500, last: i == 3, out: out}.must(t, askback.WithDir(dir), askback.WithStrategy(s))
				if moves := i%2 == 1; report.Moved != moves || moves && !strings.Contains(fmt.Sprint(report.Changes), "{sum ") {
					t.Errorf("run %d: moved %t: %v", i, report.Moved, report.Changes)
				}
				if n := stores(t, dir); n != min(1, 3-i) {
					t.Errorf("run %d leaves %d savepoints", i, n)
				}
			}
			out.check(t, 0, 0, 2000)
			_, err := version{tasks: 2, out: out}.run(t.Context(), askback.WithDir(dir), askback.WithStrategy(s))
			says(t, err, "the input has ended")
		})
	}
}

var _ = os.Remove
