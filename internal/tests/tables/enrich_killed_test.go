package tables_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A shop is one run of a job that joins orders to customers. Both are edits, and their key is A.
type shop struct {
	customers, orders chan edit
	computed          chan int64 // the keys of the customers that the query has seen
	changed           chan int64 // those that have left it
	joined            chan table.Pair[edit, row]
	kill              context.CancelFunc
	ended             chan error
}

// openShop starts a run. Its query stops at the customer stuck, until the run is killed.
func openShop(t *testing.T, dir string, stuck int64) *shop {
	ctx, kill := context.WithTimeout(t.Context(), time.Minute)
	s := &shop{
		customers: make(chan edit, 10), orders: make(chan edit, 10), kill: kill, ended: make(chan error, 1),
		computed: make(chan int64, 100), changed: make(chan int64, 100), joined: make(chan table.Pair[edit, row], 100),
	}
	top := stream.New("shop")
	from := func(name string, edits chan edit) stream.Stream[edit] {
		open := func(bolt.Task) (connect.Input[edit, connect.Offset], error) { return only{&handFed{edits: edits}}, nil }
		return stream.From(top, name, connect.NewSource(open)).LogAhead(true)
	}
	log := table.Transactions(from("edits", s.customers), "log", func(e edit) bool { return e.Ends }).Complete("")
	rows := table.From(log, "rows", func(e edit, to *table.Editor[int64, row]) error {
		if e.Kind == empty {
			to.Clear()
		}
		to.Put(e.Row.A, e.Row)
		return nil
	})
	customers := table.Map(rows, "customers", func(r row) row {
		s.computed <- r.A
		if r.A == stuck {
			<-ctx.Done()
		}
		return r
	})
	stream.ForEach(table.Changes(customers, "changes"), "changed", func(_ context.Context, c table.Change[row]) error {
		s.changed <- c.Row.A
		return nil
	})
	pairs := table.Enrich(from("orders", s.orders), customers, func(e edit) int64 { return e.Row.A }, row.key)
	stream.ForEach(pairs.Left("named"), "out", func(_ context.Context, p table.Pair[edit, row]) error {
		s.joined <- p
		return nil
	})
	go func() {
		_, err := askback.Run(ctx, top, askback.WithDir(dir))
		s.ended <- err
	}()
	return s
}

// await returns the first value of a channel that is wanted.
func await[T any](t *testing.T, s *shop, values chan T, wanted func(T) bool) T {
	t.Helper()
	for {
		select {
		case v := <-values:
			if wanted(v) {
				return v
			}
		case err := <-s.ended:
			t.Fatalf("the run has ended: %v", err)
		}
	}
}

func (s *shop) close(t *testing.T) {
	t.Helper()
	s.kill()
	if err := <-s.ended; !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

// The second run is killed while its first round is on its way to Enrich. The third run delivers that
// round, which lacks the customer who came during the stop.
func TestEnrichTakesNoRoundOfAKilledRunForItsFirst(t *testing.T) {
	dir := t.TempDir()
	key := func(want int64) func(int64) bool { return func(got int64) bool { return got == want } }

	s := openShop(t, dir, 0)
	s.customers <- edit{Kind: empty, Row: row{A: 1}, Ends: true}
	await(t, s, s.changed, key(1))
	s.close(t)

	s = openShop(t, dir, 2)
	s.customers <- edit{Row: row{A: 2}, Ends: true}
	await(t, s, s.computed, key(2))
	s.close(t)

	s = openShop(t, dir, 0)
	defer s.close(t)
	s.orders <- edit{Row: row{A: 3}}
	await(t, s, s.changed, key(2))
	s.customers <- edit{Row: row{A: 3}, Ends: true}
	pair := await(t, s, s.joined, func(p table.Pair[edit, row]) bool { return p.Left.Row.A == 3 })
	if !pair.HasRight {
		t.Error("the order has found no customer")
	}
}
