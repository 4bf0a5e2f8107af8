//go:build unix

package kafka_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

type payment struct {
	Account string
	Cents   int64
}

func accountOf(p payment) string { return p.Account }

func paymentOf(e stream.Entry[string, payment]) payment { return e.Value }

// A bank has a topic of payments, each account in one partition, and a compacted topic for results.
type bank struct {
	*sinkLab
	in     string
	random *rand.Rand
	paid   map[string][]int64
	now    time.Time // of the next payments
}

func newBank(t *testing.T, start kafkatest.Start) *bank {
	l, seed := newSinkLab(t, start(t, kafkatest.Options{})), rand.Uint64()
	t.Log("seed", seed)
	l.topic = l.Topic(4, "cleanup.policy=compact")
	return &bank{l, l.Topic(4), rand.New(rand.NewPCG(seed, 0)), map[string][]int64{}, time.Now().Add(-time.Hour).Truncate(time.Second)}
}

func (b *bank) pay(n int) {
	var records []*kgo.Record
	for range n {
		account := b.random.Int32N(200)
		p := payment{fmt.Sprint("a", account), 1 + b.random.Int64N(1e6)}
		b.paid[p.Account] = append(b.paid[p.Account], p.Cents)
		records = append(records, &kgo.Record{Topic: b.in, Partition: account % 4, Key: []byte(p.Account), Value: must.Get(json.Marshal(p)), Timestamp: b.now})
	}
	b.Produce(records...)
}

func (b *bank) payments() *kafka.Topics[payment] {
	return kafka.Source(b.config(), format.JSON[payment](), b.in)
}

func (b *bank) table() *kafka.Producer[payment] {
	return kafka.Sink(b.config(), format.JSON[payment](), b.topic).Positions(b.positions).Timeout(10 * time.Minute).Key(accountOf)
}

// totals returns the running totals of a sequential program.
func (b *bank) totals() map[string][]int64 {
	totals := map[string][]int64{}
	for account, all := range b.paid {
		var sum int64
		for _, cents := range all {
			sum += cents
			totals[account] = append(totals[account], sum)
		}
	}
	return totals
}

// wrote compares the sequence of each key in the compacted topic.
func (b *bank) wrote(want map[string][]int64) {
	b.t.Helper()
	b.Settle(b.topic)
	got := map[string][]int64{}
	for _, r := range b.Committed(b.topic) {
		var p payment
		b.ok(json.Unmarshal(r.Value, &p))
		got[string(r.Key)] = append(got[string(r.Key)], p.Cents)
	}
	for account := range want {
		if !slices.Equal(got[account], want[account]) || len(got) != len(want) {
			b.t.Fatalf("%d keys, want %d; %s has\n%v, want\n%v", len(got), len(want), account, got[account], want[account])
		}
	}
}

func runningTotals(in stream.Stream[payment]) stream.Stream[payment] {
	add := func(sum, p payment) payment { return payment{p.Account, sum.Cents + p.Cents} }
	return stream.Map(stream.Reduce(stream.KeyBy(in, accountOf).Running(), "total", add), "row", paymentOf)
}

// checked adds a step that is not fused, since it has a policy.
func checked(in stream.Stream[payment]) stream.Stream[payment] {
	return stream.TryMap(in, "check", func(_ context.Context, p payment) (payment, error) { return p, nil }).Drop()
}

func TestOrderOfKeys(t *testing.T) {
	t.Parallel()
	type declare = func(*bank, stream.Stream[payment]) (want map[string][]int64)
	sideBySide(t, map[string]declare{
		"running totals": func(b *bank, in stream.Stream[payment]) map[string][]int64 {
			stream.To(runningTotals(in.Parallel(2)), "out", b.table())
			return b.totals()
		},
		"behind a policy": func(b *bank, in stream.Stream[payment]) map[string][]int64 {
			stream.To(runningTotals(checked(in.Parallel(2))).Global(), "out", b.table())
			return b.totals()
		},
		"only the sink knows the key": func(b *bank, in stream.Stream[payment]) map[string][]int64 {
			stream.To(in, "out", b.table()).Parallel(3)
			return b.paid
		},
	}, func(t *testing.T, job declare) {
		b, top := newBank(t, kafkatest.Fake), stream.New("order")
		b.pay(10_000)
		end := b.now.Add(time.Second)
		want := job(b, stream.From(top, "in", b.payments().FromTime(b.now).UntilTime(end)))
		b.now, b.paid = end, map[string][]int64{}
		b.pay(100)
		_, err := askback.Run(t.Context(), top, faults.Kill(2, b.random.Uint64()))
		b.ok(err)
		b.wrote(want)
	})
}

// A key that is new at each call must not decide where a restored sender sends a value.
func TestRandomKeysUnderKills(t *testing.T) {
	t.Parallel()
	const n = 2000
	b, top := newBank(t, kafkatest.Fake), stream.New("random")
	var control atomic.Pointer[faults.Controller]
	var killed atomic.Bool
	in := stream.From(top, "in", stream.Generate(n, func(i int64) payment { return payment{Cents: i} }).Rate(n))
	stream.To(in, "out", b.table().Key(func(payment) string { return fmt.Sprint(rand.Uint64()) }).Headers(func(p payment) []kafka.Header {
		if c := control.Load(); c != nil && p.Cents > n/4 && !killed.Swap(true) {
			go c.Kill(c.Plan().Tasks[0].Alias)
		}
		return nil
	})).Parallel(3)
	_, err := askback.Run(t.Context(), top, faults.Control(control.Store))
	b.ok(err)
	b.Settle(b.topic)
	if got := committedTexts(b.Broker, b.topic); len(got) != n || len(slices.Compact(slices.Sorted(slices.Values(got)))) != n {
		t.Errorf("%d records, want %d different ones", len(got), n)
	}
}

func TestCountOfEndlessTopic(t *testing.T) {
	b := newBank(t, kafkatest.Fake)
	for source, warns := range map[*kafka.Topics[payment]]bool{b.payments(): true, b.payments().Bounded(): false, b.payments().UntilTime(time.Now()): false} {
		top := stream.New("count")
		counts := stream.KeyBy(stream.From(top, "in", source), accountOf).Count("count")
		stream.To(counts, "out", kafka.Sink(b.config(), format.JSON[stream.Entry[string, int64]](), b.topic))
		if got := must.Get(top.Builder().Build()).Refusal(); strings.Contains(fmt.Sprint(got), "never ends") != warns {
			t.Errorf("warnings %q; want one: %t", got, warns)
		}
	}
}

// A job follows the remedy of that warning, is rescaled onto a disk, and goes back.
func TestCountGainsRunning(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic, r := b.Topic(1), newReading[stream.Entry[string, int64]](t)
	var read atomic.Int64
	run := func(source *kafka.Topics[string], running bool, tasks int) {
		r.run(func(top *stream.Topology) stream.Stream[stream.Entry[string, int64]] {
			in := stream.Filter(stream.From(top, "in", source), "read", func(string) bool { return read.Add(1) > 0 })
			keyed := stream.KeyBy(in, strings.ToLower)
			if !running {
				return keyed.Count("count")
			}
			if tasks > 1 {
				top.OnDisk(disk.New(64 << 20))
			}
			return keyed.Running().Count("count").Parallel(tasks)
		})
	}
	putTexts(b, topic, 0, "a", "b")
	run(textsOf(b, topic).UntilOffsets(topic, map[int32]int64{0: 4}), false, 1)
	r.until("all is read", func() bool { return read.Load() == 2 })
	r.stop()
	r.has()
	run(textsOf(b, topic), true, 1)
	r.has("{a 1}", "{b 1}")
	r.stop()
	putTexts(b, topic, 0, "a")
	run(textsOf(b, topic), true, 2)
	r.has("{a 1}", "{b 1}", "{a 2}")
	r.stop()
	putTexts(b, topic, 0, "b", "c")
	run(textsOf(b, topic).UntilOffsets(topic, map[int32]int64{0: 4}), false, 1)
	r.ends().has("{a 1}", "{b 1}", "{a 2}", "{a 2}", "{b 2}")
}

// Running totals go from a real Kafka to a compacted topic and to PostgreSQL, with and without Hold.
// The job runs with 3, 2 and 3 tasks a step, and each time a task of each operator is killed.
func TestRunningTotalsUnderKillsAndRescaling(t *testing.T) {
	suite.System(t)
	t.Parallel()
	b, server := newBank(t, kafkatest.Real), pgtest.Start(t)
	open := func() (*sql.DB, error) { return sql.Open("pgx", server.DSN()) }
	db := must.Get(open())
	defer db.Close()
	// Totals only rise, so the trigger notes each row that is written out of order, or twice.
	must.Get(db.Exec(`CREATE TABLE stale (account text);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO stale VALUES (NEW.account); RETURN NEW; END'`))
	tables := []string{"direct", "held"}
	for _, table := range tables {
		must.Get(db.Exec(fmt.Sprintf(`CREATE TABLE %s (account text PRIMARY KEY, cents bigint);
			CREATE TRIGGER note AFTER UPDATE ON %[1]s FOR EACH ROW WHEN (NEW.cents <= OLD.cents) EXECUTE FUNCTION note()`, table)))
	}
	rowsOf := func(table string) (rows map[string]int64) {
		var text []byte
		b.ok(db.QueryRow("SELECT coalesce(json_object_agg(account, cents), '{}') FROM " + table).Scan(&text))
		b.ok(json.Unmarshal(text, &rows))
		return rows
	}

	r := newReading[payment](t)
	for round, tasks := range []int{3, 2, 3} {
		top := stream.New(b.name)
		var passed atomic.Int64
		totals := stream.Filter(runningTotals(checked(stream.From(top, "in", b.payments()).Parallel(tasks))), "count", func(payment) bool { return passed.Add(1) > 0 })
		stream.To(totals, "topic", b.table())
		for _, table := range tables {
			stream.To(totals, table, postgres.Sink[payment](postgres.Config{Open: open, Table: table, Key: []string{"account"}, Hold: table == "held", Batch: 50}))
		}
		var control atomic.Pointer[faults.Controller]
		r.more = []askback.Option{faults.Control(control.Store)}
		r.launch(top)
		catchUp := func() {
			want := map[string]int64{}
			for account, all := range b.totals() {
				want[account] = all[len(all)-1]
			}
			r.until("each row is right", func() bool { return maps.Equal(rowsOf("direct"), want) && maps.Equal(rowsOf("held"), want) })
		}
		b.pay(1000)
		catchUp()
		c := control.Load()
		for operator := range slices.Chunk(c.Plan().Tasks, tasks) {
			before, victim := passed.Load(), operator[b.random.IntN(tasks)].Alias
			b.pay(1500)
			r.until("totals flow", func() bool { return passed.Load() > before })
			r.until("a task is killed", func() bool { return c.Kill(victim) })
		}
		if round == 2 { // the others stop with a backlog
			catchUp()
		}
		r.stop()
	}
	b.wrote(b.totals())
	var stale int
	if b.ok(db.QueryRow("SELECT count(*) FROM stale").Scan(&stale)); stale > 0 {
		t.Errorf("%d rows were set back to an earlier total", stale)
	}
}
