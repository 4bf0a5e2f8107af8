//go:build unix

package manual_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func kafkaToBoltToPostgres(brokers kafka.Config, table postgres.Config) *topology.Builder {
	type Sale struct {
		Shop  string
		Cents int64
	}
	type Total struct {
		Shop       string
		TotalCents int64
	}
	b := topology.New("totals")
	stream.From(stream.Of(b), "sales", kafka.Source(brokers, format.JSON[Sale](), "sales"))
	b.Bolt("sum", newShopSum).Parallel(2).GroupBy("sales", "Shop").Fields("shop", "total_cents")
	stream.To(stream.Read[Total](stream.Of(b), "sum"), "out", postgres.Sink[Total](table))
	return b
}

// A shopSum emits the running total of each shop.
type shopSum struct{ totals *state.Map[string, int64] }

func newShopSum() bolt.Bolt { return new(shopSum) }

func (s *shopSum) Prepare(ctx bolt.Context) (err error) {
	s.totals, err = state.Open[string, int64](ctx, "totals")
	return err
}

func (s *shopSum) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	total := s.totals.At(t.Field("Shop").Bytes())
	*total += t.Field("Cents").Int()
	return out.Emit(t.Field("Shop").String(), *total)
}

// The job is killed, drained, rescaled, and killed again.
func TestKafkaToBoltToPostgres(t *testing.T) {
	suite.System(t)
	const shops, sales = 20, 10_000
	broker, pg := kafkatest.Fake(t, kafkatest.Options{}), pgtest.Start(t)
	broker.Create("sales", 3)
	open := func() (*sql.DB, error) { return sql.Open("pgx", pg.DSN()) }
	db := must.Get(open())
	defer db.Close()
	must.Get(db.Exec("CREATE TABLE totals (shop text PRIMARY KEY, total_cents bigint)"))
	dir, seed := t.TempDir(), uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)

	for round, tasks := range []map[string]int{nil, {"sales": 2, "sum": 3}} {
		var records []*kgo.Record
		for i := range sales {
			sale := fmt.Appendf(nil, `{"Shop":"s%d","Cents":1}`, i%shops)
			records = append(records, &kgo.Record{Topic: "sales", Partition: int32(i % 3), Value: sale})
		}
		broker.Produce(records...)
		want := (round + 1) * sales / shops
		exact := func() bool {
			var n int
			return db.QueryRow("SELECT count(*) FROM totals WHERE total_cents = $1", want).Scan(&n) == nil && n == shops
		}
		b := kafkaToBoltToPostgres(kafka.Config{Brokers: []string{broker.Addr}},
			postgres.Config{Open: open, Table: "totals", Key: []string{"shop"}})
		drain, ended := make(chan struct{}), make(chan error, 1)
		go func() {
			_, err := askback.Run(t.Context(), b.Rescale(tasks), askback.WithDir(dir), askback.WithDrain(drain, 0),
				faults.Kill(4, seed))
			ended <- err
		}()
		suite.Eventually(20*time.Millisecond, func() bool { return len(ended) > 0 || exact() })
		close(drain)
		must.Do(t, <-ended)
		if !exact() {
			t.Fatalf("after round %d not every shop has a total of %d", round, want)
		}
	}
}
