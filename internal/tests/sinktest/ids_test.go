package sinktest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// Under every strategy but backtrack, a restored task may give a used message id to another tuple.
// A sink that the strategy accepts must not lose that tuple.
func TestReusedIDs(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Ack, strategy.Barrier, strategy.Acker} {
		t.Run("jetstream, "+s.String(), func(t *testing.T) {
			srv := natstest.Serve(t, &natsd.Options{Host: "127.0.0.1", Port: natsd.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()})
			natstest.Ready(t, srv)
			nc := must.Get(nats.Connect(srv.ClientURL()))
			defer nc.Close()
			out := must.Get(must.Get(natsjs.New(nc)).CreateStream(t.Context(), natsjs.StreamConfig{Name: "squares", Subjects: []string{"squares.>"}}))
			// With one message in flight the sink knows each id as published before the next tuple comes.
			c := jetstream.SinkConfig{Conn: nc, Stream: "squares", InFlight: 1, AtLeastOnce: s != strategy.Ack}
			reuseIDs(t, s, jetstream.Sink(c, func(s Square) jetstream.Message { return message(s.N, s.Square) }))
			if got := must.Get(out.Info(t.Context(), natsjs.WithSubjectFilter("squares.>"))).State.Subjects; len(got) != 6 {
				t.Errorf("the stream has %v, want the numbers 1 to 6", got)
			}
		})
		if s == strategy.Acker {
			continue // the other sinks reject it
		}
		t.Run("files, "+s.String(), func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "out")
			reuseIDs(t, s, files.Sink[Square](path, files.Single()))
			lines := slices.Compact(slices.Sorted(strings.Lines(string(must.Get(os.ReadFile(path))))))
			if len(lines) != 6 {
				t.Errorf("the file has %q, want the numbers 1 to 6", lines)
			}
		})
	}
}

func TestReusedIDsSQL(t *testing.T) {
	suite.System(t)
	pg := pgtest.Start(t)
	open := func() (*sql.DB, error) { return sql.Open("pgx", pg.DSN()) }
	db := must.Get(open())
	defer db.Close()
	for _, s := range []strategy.Strategy{strategy.Ack, strategy.Barrier} {
		must.Get(db.Exec(fmt.Sprintf("CREATE TABLE %v (n bigint, square bigint)", s)))
		reuseIDs(t, s, postgres.Sink[Square](postgres.Config{Open: open, Table: s.String(), Hold: true, Batch: 2}))
		var n int
		if must.Do(t, db.QueryRow(fmt.Sprintf("SELECT count(DISTINCT n) FROM %v", s)).Scan(&n)); n != 6 {
			t.Errorf("%v: the table has %d numbers, want 6", s, n)
		}
	}
}

// reuseIDs sends the numbers 1 to 3 to a sink, and fails their source when the sink has taken them.
// The restored source sends 4 to 6 first, under the same ids, as a task may that merges two inputs.
func reuseIDs(t *testing.T, s strategy.Strategy, sink stream.Sink[Square]) {
	t.Helper()
	in := new(reordering)
	top := stream.New(s.String())
	stream.To(stream.From(top, "in", in).Rebalance(), "out", sink)
	_, err := askback.Run(t.Context(), top, askback.WithStrategy(s), askback.WithSnapshotEvery(time.Hour),
		askback.OnProgress(func(p askback.Progress) {
			in.taken.Store(slices.ContainsFunc(p.Tasks, func(k askback.TaskInfo) bool { return k.Alias.Operator == "out" && k.Counts.Consumed >= 3 }))
		}))
	must.Do(t, err)
}

type reordering struct{ taken, failed atomic.Bool }

func (r *reordering) New() stream.Reader[Square] { return &reorderer{reordering: r} }

type reorderer struct {
	*reordering
	sent byte // a bit for each number
}

func (r *reorderer) Position(dst []byte) []byte { return append(dst, r.sent) }
func (r *reorderer) Seek(position []byte) error { r.sent = position[0]; return nil }

func (r *reorderer) Next(_ context.Context, out func(Square)) error {
	order := []int64{1, 2, 3}
	if r.failed.Load() {
		order = []int64{4, 5, 6, 1, 2, 3}
	}
	for _, n := range order {
		if r.sent&(1<<n) == 0 {
			r.sent |= 1 << n
			out(Square{n, n * n})
			return nil
		}
	}
	switch {
	case r.failed.Load():
		return io.EOF
	case !r.taken.Load():
		return spout.ErrIdle
	}
	r.failed.Store(true)
	return errors.New("the source fails once")
}
