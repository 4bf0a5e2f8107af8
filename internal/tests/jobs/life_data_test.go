//go:build linux

package jobs

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/testkit/must"
)

// An event is an order or a payment, as program shop reads it.
type event struct{ ID, Milli, Shop, Customer, Cents int64 }

var partitions = map[string]int{"orders": 4, "payments": 3}

// Each round of the input has orders with times of their own, and the payments that are due, in any order.
const (
	roundMillis    = 50
	ordersPerRound = 25
	firstMilli     = 1_767_225_600_000
)

// An input is all that was written to Kafka.
type input struct {
	orders   []event // by time
	payments map[int64]event
}

// A tally counts the orders that may be in Kafka.
type tally struct {
	sync.Mutex
	orders int
}

// lifeFeed writes events until enough is closed, and then such as close all windows.
func lifeFeed(ctx context.Context, client *kgo.Client, random *rand.Rand, fed *tally, enough <-chan struct{}) (input, error) {
	in, due := input{payments: map[int64]event{}}, map[int64][]event{}
	var records []*kgo.Record
	write := func(topic string, partition int, e event) {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: must.Get(json.Marshal(e))})
	}
	pace := time.NewTicker(roundMillis * time.Millisecond)
	defer pace.Stop()
	for round := int64(0); ; round++ {
		now := firstMilli + round*roundMillis
		for n := range int64(ordersPerRound) {
			o := event{int64(len(in.orders) + 1), now + n*roundMillis/ordersPerRound, random.Int64N(40), random.Int64N(1000), 1 + random.Int64N(10_000)}
			in.orders = append(in.orders, o)
			write("orders", random.IntN(partitions["orders"]), o)
			p := event{ID: o.ID, Milli: o.Milli + random.Int64N(2500)}
			at := (p.Milli - firstMilli) / roundMillis
			due[at] = append(due[at], p)
		}
		for _, p := range due[round] {
			in.payments[p.ID] = p
			write("payments", random.IntN(partitions["payments"]), p)
		}
		delete(due, round)
		random.Shuffle(len(records), func(a, b int) { records[a], records[b] = records[b], records[a] })
		last := false
		select {
		case <-pace.C:
		case <-enough:
			last = true
			for topic, n := range partitions {
				for partition := range n {
					write(topic, partition, event{Milli: now + 60_000})
				}
			}
		}
		fed.Lock()
		fed.orders = len(in.orders)
		fed.Unlock()
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil || last {
			return in, err
		}
		records = nil
	}
}

// A result is what no version of the job may change of a row.
type result struct {
	kind              string
	key, milli, value int64
}

// results is the sequential program.
func (in input) results() map[result]bool {
	all, balances, revenue := map[result]bool{}, map[int64]int64{}, map[[2]int64]int64{}
	for _, o := range in.orders {
		balances[o.Customer] += o.Cents
		all[result{"balance", o.Customer, o.Milli, balances[o.Customer]}] = true
		if p, paid := in.payments[o.ID]; paid && p.Milli-o.Milli <= 2000 {
			all[result{"paid", o.ID, o.Milli, p.Milli - o.Milli}] = true
		} else {
			all[result{"unpaid", o.ID, o.Milli, 0}] = true
		}
		revenue[[2]int64{o.Shop, o.Milli - o.Milli%1000}] += o.Cents
	}
	for of, cents := range revenue {
		all[result{"revenue", of[0], of[1], cents}] = true
	}
	return all
}

// The column n has the order in which rows were written.
const createTable = `CREATE TABLE results (n bigserial PRIMARY KEY, kind text NOT NULL, key bigint NOT NULL, milli bigint NOT NULL,
	value bigint NOT NULL, version bigint NOT NULL, audited bigint NOT NULL)`

type row struct {
	result
	version, audited int64
}

func readRows(t *testing.T, db *sql.DB) (all []row) {
	rows := must.Get(db.QueryContext(t.Context(), "SELECT kind, key, milli, value, version, audited FROM results ORDER BY n"))
	defer rows.Close()
	for rows.Next() {
		var r row
		if err := rows.Scan(&r.kind, &r.key, &r.milli, &r.value, &r.version, &r.audited); err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// checkResults wants each result once, and no other.
func checkResults(t *testing.T, rows []row, want map[result]bool) {
	faults, seen := map[string][]string{}, map[result]bool{}
	for _, r := range rows {
		if !want[r.result] {
			faults["wrong"] = append(faults["wrong"], fmt.Sprint(r))
		} else if seen[r.result] {
			faults["doubled"] = append(faults["doubled"], fmt.Sprint(r))
		}
		seen[r.result] = true
	}
	for r := range want {
		if !seen[r] {
			faults["lost"] = append(faults["lost"], fmt.Sprint(r))
		}
	}
	for fault, all := range faults {
		t.Errorf("%d rows of %d are %s: %v", len(all), len(want), fault, all[:min(len(all), 20)])
	}
}

// checkVersions wants the programs to have written one after another, as they have run. The step audit must have begun empty
// each time that it was added, and have kept its counts until it was removed.
func checkVersions(t *testing.T, rows []row, history []shape) {
	history = slices.CompactFunc(slices.Clone(history), func(a, b shape) bool { return a.version == b.version })
	counts := map[int64][]int64{} // by desk
	endAudit := func() {
		for desk, all := range counts {
			slices.Sort(all)
			for n, count := range all {
				if count != int64(n+1) {
					t.Errorf("until version %d: row %d of desk %d is counted as %d", history[0].version, n+1, desk, count)
					break
				}
			}
		}
		clear(counts)
	}
	var before int64
	for n, r := range rows {
		if history[0].overlaps && r.version == before && !returns(rows[n:], history) {
			r.version = history[0].version
		}
		if r.version != history[0].version {
			if len(history) == 1 || r.version != history[1].version {
				t.Errorf("row %d is of version %d, after rows of version %d; the programs from then on were %v", n+1, r.version, history[0].version, history)
				return
			}
			if !history[1].audit {
				endAudit()
			}
			before, history = history[0].version, history[1:]
		}
		if history[0].audit != (r.audited > 0) {
			t.Errorf("row %d is %+v, from %+v", n+1, r, history[0])
			return
		} else if r.audited > 0 {
			counts[r.key%16] = append(counts[r.key%16], r.audited)
		}
	}
	if endAudit(); len(history) > 1 {
		t.Errorf("these programs have written nothing: %v", history[1:])
	}
}

// returns reports whether some rows begin with those of a rollback to their version.
func returns(rows []row, history []shape) bool {
	return len(history) > 1 && history[1].version == rows[0].version &&
		!slices.ContainsFunc(rows, func(r row) bool { return r.version == history[0].version })
}
