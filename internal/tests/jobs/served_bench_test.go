package jobs

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

const (
	benchKeys   = 1_000_000
	benchValues = 20_000 // a second
	benchReads  = 10_000 // a second
)

// BenchmarkReads reads random keys of a job with a directory, on a schedule that does not wait for answers.
// Each iteration is one read. It reports their latency, and how far the job's state is behind its input at the end.
//
//	go test ./internal/tests/jobs -run '^$' -bench Reads -benchtime 300000x
func BenchmarkReads(b *testing.B) {
	byID := func(a servedAccount) int { return a.ID }
	latest := func(in stream.Stream[servedAccount], name string) table.Table[servedAccount] {
		return table.Latest(in, name, byID, nil)
	}
	steps := []struct {
		name    string
		declare func(stream.Stream[servedAccount])
	}{
		{"fold", func(in stream.Stream[servedAccount]) {
			stream.Reduce(stream.KeyBy(in, byID), "read", func(_, a servedAccount) servedAccount { return a }).Parallel(2)
		}},
		{"window", func(in stream.Stream[servedAccount]) {
			last := stream.Fold(func(last *servedAccount, a servedAccount) { *last = a }, nil)
			stream.AggregateWindow(stream.Window(stream.KeyBy(in, byID), stream.AllTime()), "read", last).Parallel(2)
		}},
		{"table", func(in stream.Stream[servedAccount]) { latest(in, "read").Parallel(2) }},
		{"served", func(in stream.Stream[servedAccount]) { table.Serve(latest(in, "base"), "read", byID) }},
	}
	for _, step := range steps {
		b.Run(step.name, func(b *testing.B) {
			top, in := stream.New("reads"), new(updates)
			step.declare(stream.From(top, "in", in))
			var job askback.Job
			ctx, stop := context.WithCancel(b.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			running.Go(func() { _, _ = askback.Run(ctx, top, askback.WithDir(b.TempDir()), askback.WithJob(&job)) })
			must.Do(b, job.Ready(ctx))
			get := askback.Values[int, servedAccount](&job, "read").Get
			if step.name == "window" {
				get = firstWindow(askback.Windows[int, servedAccount](&job, "read"))
			}
			measureReads(b, in, get)
		})
	}
}

type getter = func(context.Context, int) (servedAccount, bool, error)

func firstWindow(view askback.WindowView[int, servedAccount]) getter {
	return func(ctx context.Context, id int) (servedAccount, bool, error) {
		open, err := view.Get(ctx, id)
		if len(open) == 0 {
			return servedAccount{}, false, err
		}
		return open[0].Value, true, err
	}
}

func measureReads(b *testing.B, in *updates, get getter) {
	var mu sync.Mutex
	var took []time.Duration
	var readers sync.WaitGroup
	began := time.Now()
	in.began.Store(began.UnixNano())
	for n := 0; b.Loop(); n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / benchReads)))
		asked := time.Now()
		readers.Go(func() {
			_, found, err := get(b.Context(), rand.IntN(benchKeys))
			if !found {
				b.Error("a key is missing:", err)
			}
			d := time.Since(asked)
			mu.Lock()
			defer mu.Unlock()
			took = append(took, d)
		})
	}
	ended := time.Now()
	for last := update(in.due() - 1); ; time.Sleep(100 * time.Microsecond) {
		got, _, err := get(b.Context(), last.ID)
		must.Do(b, err)
		if got.Cents >= last.Cents {
			break
		}
	}
	behind := time.Since(ended)
	readers.Wait()
	slices.Sort(took)
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(len(took))/ended.Sub(began).Seconds(), "reads/s")
	b.ReportMetric(ms(took[len(took)/2]), "p50-ms")
	b.ReportMetric(ms(took[len(took)*99/100]), "p99-ms")
	b.ReportMetric(ms(took[len(took)*999/1000]), "p99.9-ms")
	b.ReportMetric(ms(behind), "behind-ms")
}

// updates has one value of each key at once, and from began on further ones at a steady rate.
type updates struct {
	began atomic.Int64 // Unix ns; 0: not yet
	next  int64
}

func update(i int64) servedAccount { return servedAccount{int(i * 7919 % benchKeys), i} }

func (u *updates) due() int64 {
	began := u.began.Load()
	if began == 0 {
		return benchKeys
	}
	return benchKeys + (time.Now().UnixNano()-began)/int64(time.Second/benchValues)
}

func (u *updates) New() stream.Reader[servedAccount] { return u }

func (u *updates) Next(_ context.Context, out func(servedAccount)) error {
	end := min(u.due(), u.next+64)
	if u.next == end {
		return spout.ErrIdle
	}
	for ; u.next < end; u.next++ {
		out(update(u.next))
	}
	return nil
}

func (u *updates) Position(dst []byte) []byte { return binary.AppendVarint(dst, u.next) }

func (u *updates) Seek(position []byte) error {
	u.next, _ = binary.Varint(position)
	return nil
}
