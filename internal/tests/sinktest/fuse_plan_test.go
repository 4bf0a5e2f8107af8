package sinktest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

func squaresInFiles(top *stream.Topology) stream.Stream[Square] {
	return stream.From(top, "in", files.Read(format.JSON[Square](), "*.json"))
}

func pass(_ context.Context, s Square) (Square, error) { return s, nil }

func ignore[T any](context.Context, T) error { return nil }

// identified is a sink that needs message ids.
type identified struct{}

func (identified) New() stream.Writer[Square]          { return identified{} }
func (identified) Write(context.Context, Square) error { return nil }
func (identified) Identify(msgid.ID)                   {}

// parts is a sink that commits with snapshots. No test of a plan runs it.
var parts = files.Sink[Square]("out")

func TestFuseMakesOneOperator(t *testing.T) {
	top := stream.New("t")
	checked := stream.TryMap(squaresInFiles(top).Parallel(3), "check", pass).Fuse()
	dead := files.Sink[stream.Dead[Square]]("dead", files.JSON())
	stream.To(stream.DeadLetters[Square](checked), "dead", dead).Fuse()
	stream.To(stream.TryMap(checked, "again", pass).Drop().Fuse(), "out", parts).Fuse()
	plan, err := top.Builder().Build()
	if err != nil {
		t.Fatal(err)
	}
	if len(plan.Tasks) != 3 || len(plan.Channels) != 0 {
		t.Errorf("want three tasks without channels, got\n%v", plan)
	}
}

func TestFuseIsRejected(t *testing.T) {
	type of = stream.Stream[Square]
	number := func(s Square) int64 { return s.N }
	for says, declare := range map[string]func(in of){
		"a source begins":      func(in of) { stream.To(in.Fuse(), "out", parts) },
		"by their message ids": func(in of) { stream.To(in, "out", identified{}).Fuse() },
		"it is ticked":         func(in of) { stream.To(in, "out", parts).Tick(time.Second).Fuse() },
		"Retry, Drop":          func(in of) { stream.To(in, "out", parts).Drop().Fuse() },
		"declared Isolate":     func(in of) { stream.To(in, "out", parts).Isolate().Fuse() },
		"another Parallel":     func(in of) { stream.To(in, "out", parts).Parallel(2).Fuse() },
		"through a grouping":   func(in of) { stream.To(in.Rebalance(), "out", parts).Fuse() },
		"logs ahead":           func(in of) { stream.To(in.LogAhead(true), "out", parts).Fuse() },
		`step "count" gets values`: func(in of) {
			stream.To(in, "out", parts).Fuse()
			stream.ForEach(stream.KeyBy(in, number).Count("count"), "each", ignore)
		},
		`shares the tasks of step "same"`: func(in of) {
			stream.To(stream.TryMap(in.Rebalance(), "same", pass), "out", parts).Fuse()
		},
		`step "try" before it`: func(in of) {
			stream.To(stream.TryMap(in, "try", pass).Drop(), "out", parts).Fuse()
		},
		"Retry or IncludePanics": func(in of) {
			stream.ForEach(stream.TryMap(in, "try", pass).Retry(1, 0).Drop().Fuse(), "each", ignore)
		},
		"does not follow a source": func(in of) {
			moved := stream.TryMap(in.Rebalance(), "same", pass)
			stream.ForEach(stream.TryMap(moved, "try", pass).Drop().Fuse(), "each", ignore)
		},
	} {
		top := stream.New("t")
		declare(squaresInFiles(top))
		if _, err := top.Builder().Build(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want an error with %q, got %v", says, err)
		}
	}
}

// A fused sink judges the strategy as it does in tasks of its own.
func TestFusedSinkVerifiesTheStrategy(t *testing.T) {
	for says, under := range map[string]bolt.Strategy{
		"leave Fuse out": {Name: "acker", Reemits: true},
		`step "out"`:     {Name: "none"},
	} {
		top := stream.New("t")
		stream.To(squaresInFiles(top), "out", parts).Fuse()
		if _, err := top.Builder().BuildWith(nil, under); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("under %s: want an error with %q, got %v", under.Name, says, err)
		}
	}
}
