package postgres

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

type number struct{ N int64 }

func numbers(top *stream.Topology, n int64) stream.Stream[number] {
	return stream.From(top, "in", stream.Generate(n, func(i int64) number { return number{i} }))
}

// modes runs a test without and with Hold.
func modes(t *testing.T, name string, test func(t *testing.T, hold bool)) {
	for _, hold := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s, hold %v", name, hold), func(t *testing.T) { test(t, hold) })
	}
}

// typed makes a table for a typed sink.
func (w *world) typed(t *testing.T, columns string, hold bool) Config {
	t.Helper()
	c := w.table(t, columns)
	c.Columns, c.Hold = nil, hold
	return c
}

// is expects the answer to a query, in which %s is the table.
func (w *world) is(t *testing.T, c Config, query, want string) {
	t.Helper()
	var got sql.NullString
	if check(t, w.db.QueryRow(fmt.Sprintf(query, table(c.Table))).Scan(&got)); got.String != want {
		t.Errorf("%s: %q, want %q", query, got.String, want)
	}
}

func opener(dsn string) func() (*sql.DB, error) {
	return func() (*sql.DB, error) { return sql.Open("pgx", dsn) }
}

func run(t *testing.T, top topology.Topology, options ...askback.Option) (*askback.Report, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	return askback.Run(ctx, top, options...)
}

// A gate is a source of the numbers below end, as far as it is open.
type gate struct {
	open atomic.Int64
	end  int64
}

type gateReader struct {
	*gate
	n int64
}

func (g *gate) New() stream.Reader[number] { return &gateReader{gate: g} }

func (r *gateReader) Next(_ context.Context, out func(number)) error {
	switch {
	case r.n == r.end:
		return io.EOF
	case r.n >= r.open.Load():
		return spout.ErrIdle
	}
	out(number{r.n})
	r.n++
	return nil
}

func (r *gateReader) Position(dst []byte) []byte { return strconv.AppendInt(dst, r.n, 10) }

func (r *gateReader) Seek(p []byte) (err error) {
	r.n, err = strconv.ParseInt(string(p), 10, 64)
	return err
}

// start runs a topology beside the test. Wait returns when it has ended.
func start(t *testing.T, top topology.Topology, options ...askback.Option) (wait func() (*askback.Report, error)) {
	var report *askback.Report
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		report, err = run(t, top, options...)
	}()
	t.Cleanup(func() { <-done })
	return func() (*askback.Report, error) {
		<-done
		return report, err
	}
}
