package results

import (
	"context"
	"encoding/binary"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

// unmatchedJoins joins numbers to the rows of their remainders by 4, in both ways. A number is its own time.
func unmatchedJoins(values, rows stream.Stream[int64], tasks int) (temporal stream.Stream[stream.Pair[int64, int64]], latest stream.Stream[table.Pair[int64, int64]]) {
	key, at := func(n int64) int64 { return n % 4 }, func(n int64) time.Time { return time.Unix(n, 0) }
	temporal = stream.Enrich(stream.KeyBy(stream.AssignTime(values, "came", at, 0), key), stream.KeyBy(stream.AssignTime(rows, "set", at, 0), key)).
		DropLate().Inner("temporal").Parallel(tasks)
	return temporal, table.Enrich(values, table.Load(rows, "table", key), key, key).Left("latest").Parallel(tasks)
}

func TestUnmatchedUnderKills(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		values, rows := streamtest.In[int64](h, "values"), streamtest.In[int64](h, "rows")
		temporal, latest := unmatchedJoins(values.Stream(), rows.Stream(), 1)
		streamtest.Out(h, "a", temporal)
		streamtest.Out(h, "b", latest)
		rows.Send(0, 2)
		rows.Close()
		values.Send(4, 5, 7)
		h.Checkpoint()
		values.Send(8, 9)
		h.Finish()
		if a, b := h.Unmatched("temporal"), h.Unmatched("latest"); a != 3 || b != 3 {
			t.Errorf("%d and %d values found no row, want 3 each", a, b)
		}
	})
}

// A savepoint keeps the counts, also for another number of tasks.
func TestUnmatchedAcrossSavepoint(t *testing.T) {
	const n = 400
	var job askback.Job
	file, half := filepath.Join(t.TempDir(), "savepoint"), make(chan struct{}, 1)
	declare := func(tasks int, upTo int64) *stream.Topology {
		top := stream.New("unmatched")
		values := stream.From(top, "values", &haltingNumbers{pause: upTo, end: n})
		temporal, latest := unmatchedJoins(values, stream.From(top, "rows", &haltingNumbers{pause: 2, end: 2}), tasks)
		stream.To(latest, "b", funcSink[table.Pair[int64, int64]](func(table.Pair[int64, int64]) {}))
		stream.To(temporal, "a", funcSink[stream.Pair[int64, int64]](func(p stream.Pair[int64, int64]) {
			if p.Left == n/4 {
				half <- struct{}{}
			}
		}))
		return top
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, declare(2, n/2), askback.WithJob(&job))
		ended <- err
	}()
	select {
	case <-half:
	case err := <-ended:
		t.Fatal(err)
	}
	err := job.Savepoint(ctx, file)
	stop()
	<-ended
	must.Do(t, err)
	if got := must.Get(askback.Run(t.Context(), declare(3, n), askback.WithSavepoint(file))).Totals().Unmatched; got != n {
		t.Errorf("%d values found no row, want %d: half of each join's", got, n)
	}
}

// A haltingNumbers is a source of the numbers below end, which is idle from pause on.
type haltingNumbers struct{ next, pause, end int64 }

func (p *haltingNumbers) New() stream.Reader[int64]  { return new(*p) }
func (p *haltingNumbers) Position(dst []byte) []byte { return binary.AppendVarint(dst, p.next) }

func (p *haltingNumbers) Seek(at []byte) error {
	p.next, _ = binary.Varint(at)
	return nil
}

func (p *haltingNumbers) Next(_ context.Context, out func(int64)) error {
	switch p.next {
	case p.end:
		return io.EOF
	case p.pause:
		return spout.ErrIdle
	}
	out(p.next)
	p.next++
	return nil
}

type funcSink[T any] func(T)

func (w funcSink[T]) New() stream.Writer[T] { return w }

func (w funcSink[T]) Write(_ context.Context, v T) error {
	w(v)
	return nil
}
