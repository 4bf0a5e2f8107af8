package results

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	query "github.com/askback/askback/table"
)

type eventStream = stream.Stream[event]

func endlessEvents(h *streamtest.Harness) stream.Stream[event] {
	return stream.From(h.Topology(), "endless", stream.Generate(0, func(int64) event { return at("a", 0) }))
}

func toKeyed[T any](s stream.Stream[T]) {
	stream.ToKeyed(stream.KeyBy(s, func(T) bool { return true }), "out", orderDiscard[T]{})
}

type bucketRow struct {
	Bucket      int
	Count, Most int64
}

func tallied(s stream.Stream[event], fillsMost bool) query.Table[bucketRow] {
	key := func(e event) bucketRow { return bucketRow{Bucket: e.At.Hour() / 6} }
	return query.Aggregate(query.Load(s, "rows", event.key), "tallies", key, func(r *bucketRow) query.Fields[event] {
		fields := query.Fields[event]{query.Count[event]().Into(&r.Count)}
		if fillsMost {
			fields = append(fields, query.Max(func(e event) int64 { return e.At.Unix() }).Into(&r.Most))
		}
		return fields
	})
}

// A job that could give a wrong result is refused, and the same job with the remedy is not.
func TestDoubtfulJobsAreRefused(t *testing.T) {
	wide := func(s eventStream) eventStream { return stream.Map(s, "wide", itself[event]).Parallel(4) }
	last := func(_, e event) event { return e }
	byKey := func(s eventStream) stream.Keyed[string, event] { return stream.KeyBy(s, event.key) }
	untimed := func(s eventStream) eventStream {
		wrapped := stream.Map(s, "wrap", func(e event) []event { return []event{e} })
		return stream.Map(wrapped, "unwrap", func(all []event) event { return all[0] })
	}
	enrich := func(s eventStream, rows query.Table[event]) { query.Enrich(s, rows, event.key, event.key).Left("step") }
	type job = func(*streamtest.Harness, eventStream)
	for _, c := range []struct {
		why             string
		refused, mended job
	}{
		{"order ends",
			func(_ *streamtest.Harness, s eventStream) { toKeyed(wide(s)) },
			func(_ *streamtest.Harness, s eventStream) { toKeyed(wide(s.Rebalance())) }},
		{"order ends",
			func(_ *streamtest.Harness, s eventStream) {
				toKeyed(stream.Reduce(byKey(wide(s)).Running(), "step", last))
			},
			func(_ *streamtest.Harness, s eventStream) { toKeyed(byKey(wide(s)).Running().Count("step")) }},
		{"order ends",
			func(_ *streamtest.Harness, s eventStream) {
				toKeyed(stream.Merge(stream.Map(s.Rebalance(), "dealt", itself[event]), wide(s)))
			},
			func(_ *streamtest.Harness, s eventStream) { toKeyed(idleMinutes(wide(s)).Count("step")) }},
		{"order ends",
			func(_ *streamtest.Harness, s eventStream) { query.Latest(wide(s), "step", event.key, nil) },
			func(_ *streamtest.Harness, s eventStream) { query.Latest(s, "step", event.key, nil).Parallel(4) }},
		{"TimeBy",
			func(_ *streamtest.Harness, s eventStream) { byKey(untimed(s)).ExpireAfter(time.Hour).Count("step") },
			func(_ *streamtest.Harness, s eventStream) {
				byKey(untimed(s).TimeBy(event.when)).ExpireAfter(time.Hour).Count("step")
			}},
		{"told from duplicates",
			func(_ *streamtest.Harness, s eventStream) { byKey(s).Deduplicate("step", time.Hour) },
			func(_ *streamtest.Harness, s eventStream) { byKey(s.ByProcessingTime()).Deduplicate("step", time.Hour) }},
		{"never ends",
			func(h *streamtest.Harness, _ eventStream) { toKeyed(byKey(endlessEvents(h)).Count("step")) },
			func(h *streamtest.Harness, _ eventStream) { byKey(endlessEvents(h)).Count("step") }},
		{"never ends",
			func(h *streamtest.Harness, _ eventStream) {
				toKeyed(stream.WindowAll(endlessEvents(h), stream.AllTime()).Count("step"))
			},
			func(_ *streamtest.Harness, s eventStream) {
				toKeyed(stream.WindowAll(s, stream.AllTime()).Count("step"))
			}},
		{"never ends",
			func(h *streamtest.Harness, _ eventStream) { query.Load(endlessEvents(h), "step", event.key) },
			func(h *streamtest.Harness, _ eventStream) { query.Latest(endlessEvents(h), "step", event.key, nil) }},
		{"cannot tell when it is loaded",
			func(_ *streamtest.Harness, s eventStream) {
				enrich(s, query.Map(query.Latest(s, "rows", event.key, nil), "mapped", itself[event]))
			},
			func(_ *streamtest.Harness, s eventStream) { enrich(s, query.Load(s, "rows", event.key)) }},
		{"Into field Most",
			func(_ *streamtest.Harness, s eventStream) { query.Changes(tallied(s, false), "out") },
			func(_ *streamtest.Harness, s eventStream) { query.Changes(tallied(s, true), "out") }},
		{"Into field Bucket",
			func(_ *streamtest.Harness, s eventStream) {
				none := query.Fill(func(*bucketRow) query.Fields[event] { return nil })
				query.Changes(query.Group(query.Load(s, "rows", event.key), "step", event.key, none), "out")
			},
			func(_ *streamtest.Harness, s eventStream) {
				query.Changes(query.Map(tallied(s, false), "computed", itself[bucketRow]), "out")
			}},
	} {
		build := func(declare job) error {
			h := streamtest.New(t)
			_, timed := clockedIn(h, "in", 0)
			declare(h, timed)
			return refusal(h)
		}
		wantFailure(t, build(c.refused), c.why)
		if err := build(c.mended); err != nil {
			t.Errorf("the remedy for %q: %v", c.why, err)
		}
	}
}

// asReplayed has a harness work as in the replay of a log of release 0.4, in which keys expire without known times.
// Package streamtest has no option for that.
func asReplayed(h *streamtest.Harness) {
	*(*rules.Rules)(reflect.ValueOf(h).Elem().FieldByName("rules").Addr().UnsafePointer()) = rules.Eighth
}

func TestExpiringStateNeedsTimes(t *testing.T) {
	h := streamtest.New(t)
	_, timed := clockedIn(h, "in", 0)
	wrapped := stream.Map(timed, "wrap", func(e event) []event { return []event{e} })
	untimed := stream.Map(wrapped, "unwrap", func(all []event) event { return all[0] })
	countInstants("step", untimed, instants{expire: time.Hour})
	wantFailure(t, h.TryFinish(), "TimeBy")
}

// sumOf returns the sum of some values in a window of each kind, or the error.
func sumOf[N stream.Number](t *testing.T, values ...N) (results []string) {
	sum := stream.Sum(itself[N])
	paired := stream.Both(sum, stream.Count[N](), func(n N, _ int64) N { return n })
	for _, declare := range []func(stream.Keyed[bool, N]) stream.Stream[N]{
		func(k stream.Keyed[bool, N]) stream.Stream[N] {
			sums := stream.AggregateWindow(stream.Window(k, stream.AllTime()).Combine(), "sum", paired)
			return stream.Map(sums, "value", func(r stream.Result[bool, N]) N { return r.Value })
		},
		func(k stream.Keyed[bool, N]) stream.Stream[N] { // each value has an accumulator, so only Merge adds
			sums := stream.AggregateLast(k, "sum", len(values), 1, sum)
			return stream.Map(sums, "value", func(r stream.Entry[bool, N]) N { return r.Value })
		},
	} {
		h, got := streamtest.New(t), ""
		in := stream.From(h.Topology(), "in", stream.Slice(values...))
		declared := declare(stream.KeyBy(in, func(N) bool { return true }))
		stream.ForEach(declared, "out", func(_ context.Context, n N) error {
			got = fmt.Sprint(n)
			return nil
		})
		if err := h.TryFinish(); err != nil {
			wantFailure(t, err, "does not fit into", "wider type")
			got = "overflow"
		}
		results = append(results, got)
	}
	return results
}

func TestSumDoesNotWrap(t *testing.T) {
	for _, got := range [][]string{
		sumOf[int32](t, 15e8, 15e8), sumOf[int8](t, -100, -29), sumOf[uint64](t, math.MaxUint64, 1),
		sumOf[float32](t, 3e38, 3e38),
	} {
		wantLines(t, got, "overflow", "overflow")
	}
	wantLines(t, sumOf[int64](t, 15e8, 15e8), "3000000000", "3000000000")
	wantLines(t, sumOf[int8](t, -100, -28, 0, 127), "-1", "-1")
	wantLines(t, sumOf(t, 1e300, -1, math.Inf(1)), "+Inf", "+Inf")
}

// totalOf returns the result of an aggregation of one row, or the error.
func totalOf[V any](t *testing.T, a query.Aggregation[int64, V]) string {
	h := streamtest.New(t)
	rows := query.Load(stream.From(h.Topology(), "in", stream.Slice[int64](7)), "rows", itself[int64])
	out := streamtest.Out(h, "out", query.Changes(query.Total(rows, "total", a), "changes"))
	if err := h.TryFinish(); err != nil {
		wantFailure(t, err, "table.Nullable")
		return "error"
	}
	return fmt.Sprint(out.Values()[0].Row)
}

func TestAggregateOfNoValuesIsNotZero(t *testing.T) {
	none, value := func(int64) bool { return false }, itself[int64]
	avg := query.Avg(value).Where(none)
	counted := query.Both(query.Count[int64](), avg, func(_ int64, d decimal.Decimal) decimal.Decimal { return d })
	for _, got := range []string{
		totalOf(t, avg), totalOf(t, query.Nullable(counted)), totalOf(t, query.Sum(value).Where(none)),
		totalOf(t, query.Min(value).Where(none)), totalOf(t, query.Mean(func(int64) *int64 { return nil })),
	} {
		wantLines(t, []string{got}, "error")
	}
	wantLines(t, []string{
		totalOf(t, query.Nullable(avg)), totalOf(t, query.Count[int64]().Where(none)),
		totalOf(t, query.Sum(func(int64) sql.Null[int64] { return sql.Null[int64]{} })),
		totalOf(t, query.Then(query.Nullable(avg), func(d *decimal.Decimal) bool { return d == nil })),
	}, "<nil>", "0", "{0 false}", "true")
}
