package plans_test

import (
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

func versionOf(t *testing.T, declare func(visits)) uint64 {
	t.Helper()
	return planOf(t, program(declare), strategy.Backtrack).Version
}

func sending[T any](v visits) { end(stream.Map(v, "step", func(visit) (t T) { return t })) }

func keyedBy[K any](v visits) {
	end(stream.KeyBy(v, func(visit) (k K) { return k }).Count("step"))
}

// lateAnd declares an operator with two streams, whose results go through some steps that only compute.
func lateAnd(to stream.Sink[stream.Result[string, int64]], steps ...string) func(visits) {
	return func(v visits) {
		counts := stream.Window(byPage(v), stream.Tumbling(time.Minute)).Count("step")
		stream.To(stream.Late[visit](counts), "late", nowhere[visit]{})
		for _, name := range steps {
			counts = pass(counts, name)
		}
		stream.To(counts, "out", to)
	}
}

type identifying[T any] struct{ nowhere[T] }

func (i identifying[T]) New() stream.Writer[T] { return i }
func (identifying[T]) Identify(msgid.ID)       {}

func TestSameVersion(t *testing.T) {
	type result = stream.Result[string, int64]
	every := func(d time.Duration) func(visits) {
		return func(v visits) { end(byPage(v).Every(d).ExpireAfter(d).Count("step")) }
	}
	for name, programs := range map[string][]func(visits){
		"fields":   {sending[struct{ A int }], sending[struct{ A, B int }], sending[struct{ B, A string }], sending[int]},
		"batch":    {table(postgres.Config{}), table(postgres.Config{Batch: 1}), table(postgres.Config{Batch: 7})},
		"interval": {every(time.Second), every(time.Hour)},
		"tick":     {func(v visits) { end(process(v, time.Second)) }, func(v visits) { end(process(v, time.Hour)) }},
		"integers": {keyedBy[int32], keyedBy[int64], keyedBy[uint]},
		"text":     {keyedBy[string], keyedBy[[]byte]},
		"renamed key": {keyedBy[struct{ A int }], keyedBy[struct {
			B int `askback:"A"`
		}]},
		"steps that compute": {
			func(v visits) { end(byPage(v).Count("step")) },
			func(v visits) { end(byPage(pass(v, "before")).Count("step")) },
			func(v visits) { end(pass(byPage(v).Count("step"), "behind")) },
		},
		"one of two streams": {lateAnd(nowhere[result]{}), lateAnd(nowhere[result]{}, "a"), lateAnd(nowhere[result]{}, "a", "b")},
		"policies": {
			func(v visits) { end(byPage(v).Count("step")) },
			func(v visits) { end(byPage(v).Count("step").Retry(3, time.Second).Drop()) },
		},
	} {
		for i, other := range programs[1:] {
			if versionOf(t, other) != versionOf(t, programs[0]) {
				t.Errorf("%s: program %d has another version than program 0", name, i+1)
			}
		}
	}
}

// TestWindowsAreInThePlan of package stream has the settings of windows and joins.
func TestOtherVersion(t *testing.T) {
	type result = stream.Result[string, int64]
	timed := func(name string) func(visits) {
		return func(v visits) {
			end(stream.Process(name, func() int { return 0 }, stream.On(process(v, time.Second), func(int, *stream.Context, visit, func(visit)) error { return nil })))
		}
	}
	seen := map[uint64]string{}
	for name, declare := range map[string]func(visits){
		"count":             keyedBy[string],
		"key of numbers":    keyedBy[int],
		"key of floats":     keyedBy[float64],
		"key of times":      keyedBy[time.Time],
		"key of two":        keyedBy[[2]int],
		"key of bytes":      keyedBy[[2]byte],
		"key A":             keyedBy[struct{ A string }],
		"key A B":           keyedBy[struct{ A, B string }],
		"key B A":           keyedBy[struct{ B, A string }],
		"key A B retyped":   keyedBy[struct{ A, B int }],
		"reduce":            func(v visits) { end(stream.Reduce(byPage(v), "step", func(a, _ visit) visit { return a })) },
		"aggregate":         func(v visits) { end(stream.Aggregate(byPage(v), "step", func(*int, visit) {})) },
		"combine":           func(v visits) { end(byPage(v).Combine().Count("step")) },
		"every":             func(v visits) { end(byPage(v).Every(time.Second).Count("step")) },
		"expire":            func(v visits) { end(byPage(v).ExpireAfter(time.Hour).Count("step")) },
		"expire by clock":   func(v visits) { end(byPage(v.ByProcessingTime()).ExpireAfter(time.Hour).Count("step")) },
		"window":            window(stream.Tumbling(time.Minute)),
		"window by clock":   func(v visits) { window(stream.Tumbling(time.Minute))(v.ByProcessingTime()) },
		"process":           func(v visits) { end(process(v, time.Second)) },
		"fused process":     timed("a"),
		"renamed process":   timed("b"),
		"sink":              end[visit],
		"sink with a state": func(v visits) { stream.To(v, "out", files.Sink[visit]("out")) },
		"ids":               lateAnd(identifying[result]{}),
		"other ids":         lateAnd(identifying[result]{}, "a"),
	} {
		version := versionOf(t, declare)
		if twin, ok := seen[version]; ok {
			t.Errorf("%q and %q have the same version", name, twin)
		}
		seen[version] = name
	}
}

func TestStrategyIsInTheVersion(t *testing.T) {
	seen := map[uint64]strategy.Strategy{}
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Ack, strategy.Barrier, strategy.Acker, strategy.None} {
		p := planOf(t, rows(), s)
		if twin, ok := seen[p.Version]; ok || p.VersionUnder(int(rules.Latest)) != p.Version {
			t.Errorf("%v: version %x, under the latest rules %x; seen for %v", s, p.Version, p.VersionUnder(int(rules.Latest)), twin)
		}
		seen[p.Version] = s
	}
	if s, ok := seen[must.Get(rows().Build()).Version]; !ok || s != strategy.Backtrack {
		t.Error("Build does not give the version of the default strategy")
	}
}

// A bolt reads the fields of a typed stream by position.
func TestBoltBehindSteps(t *testing.T) {
	with := func(declare func(visits)) uint64 {
		b := program(declare).Builder()
		b.Bolt("rows", func() bolt.Bolt { return idle{} }).Shuffle("step")
		return must.Get(b.Build()).Version
	}
	if with(sending[struct{ A, B int }]) == with(sending[struct{ B, A int }]) {
		t.Error("the order of the fields is not in the version")
	}
}

func TestLayout(t *testing.T) {
	layout := func(declare func(visits)) uint64 { return planOf(t, program(declare), strategy.Backtrack).Layout() }
	seen := map[uint64]int{}
	for i, declare := range []func(visits){
		sending[struct{ A int }], sending[struct{ A, B int }], sending[struct{ B, A int }], sending[struct{ A, C int }], sending[struct{ A, B string }],
	} {
		if twin, ok := seen[layout(declare)]; ok {
			t.Errorf("programs %d and %d have the same layout", twin, i)
		}
		seen[layout(declare)] = i
	}
	if layout(sending[struct{ A struct{ X int } }]) != layout(sending[struct{ A struct{ Y, X int } }]) {
		t.Error("the fields within a field, which are read by name, change the layout")
	}
}

// Logs name these numbers. Another text needs another stored.Plan, and the old text kept.
func TestVersionsStay(t *testing.T) {
	p := planOf(t, program(func(v visits) {
		type key struct {
			A [2]float32
			B [4]byte
			C time.Time
			D bool
			E float64
			F int
		}
		by := stream.KeyBy(v, func(visit) (k key) { return k })
		both := func(k stream.Keyed[key, visit]) stream.Keyed[key, visit] {
			return k.Every(time.Second).ExpireAfter(time.Hour)
		}
		stream.To(by.Combine().Count("count"), "out", files.Sink[stream.Entry[key, int64]]("out", files.JSON()))
		stream.Reduce(both(by), "reduce", func(a, _ visit) visit { return a })
		stream.Aggregate(byPage(v.ByProcessingTime()).ExpireAfter(time.Hour), "aggregate", func(*int, visit) {})
		hopping := stream.Window(by, stream.Hopping(time.Hour, time.Minute)).Lateness(time.Minute).Early(time.Second).DropLate().Count("hopping")
		stream.To(stream.Revisions(hopping), "revisions", identifying[stream.Revision[key, int64]]{})
		stream.Window(by, stream.Sessions(time.Minute)).DropLate().CloseIdle().Count("sessions")
		stream.Window(by, stream.AllTime()).Count("all")
		stream.AggregateLast(by, "last", 4, 2, stream.Count[visit]())
		join(v, stream.Between(-time.Second, time.Hour)).Full("join")
		stream.Enrich(by, by).Expire(time.Hour).DropLate().Inner("enrich")
		process(v, time.Second)
	}), strategy.Backtrack)
	if version, layout := uint64(0x8fed37f74c6377b3), uint64(0x845a0b834b258f2b); p.Version != version || p.Layout() != layout {
		t.Errorf("version %#x and layout %#x, want %#x and %#x", p.Version, p.Layout(), version, layout)
	}
}
