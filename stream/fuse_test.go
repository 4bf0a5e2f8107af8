package stream_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

func wordsInFiles(top *stream.Topology) stream.Stream[Word] {
	return stream.From(top, "in", files.Read(format.JSON[Word](), "*.json"))
}

func TestFuseMakesOneOperator(t *testing.T) {
	top := stream.New("t")
	checked := stream.TryMap(wordsInFiles(top).Parallel(3), "check", try[Word]).Fuse()
	stream.To(stream.DeadLetters[Word](checked), "dead", discard[stream.Dead[Word]]{}).Fuse()
	stream.To(stream.TryMap(checked, "again", try[Word]).Drop().Fuse(), "out", committing{}).Fuse()
	plan, err := top.Builder().Build()
	if err != nil {
		t.Fatal(err)
	}
	if len(plan.Tasks) != 3 || len(plan.Channels) != 0 {
		t.Errorf("want three tasks without channels, got\n%v", plan)
	}
}

func TestFuseIsRejected(t *testing.T) {
	type of = stream.Stream[Word]
	text := func(w Word) string { return w.Text }
	for says, declare := range map[string]func(in of){
		"a source begins":      func(in of) { stream.To(in.Fuse(), "out", committing{}) },
		"by their message ids": func(in of) { stream.To(in, "out", identified{}).Fuse() },
		"it is ticked":         func(in of) { stream.To(in, "out", committing{}).Tick(time.Second).Fuse() },
		"Retry, Drop":          func(in of) { stream.To(in, "out", committing{}).Drop().Fuse() },
		"declared Isolate":     func(in of) { stream.To(in, "out", committing{}).Isolate().Fuse() },
		"another Parallel":     func(in of) { stream.To(in, "out", committing{}).Parallel(2).Fuse() },
		"through a grouping":   func(in of) { stream.To(in.Rebalance(), "out", committing{}).Fuse() },
		"logs ahead":           func(in of) { stream.To(in.LogAhead(true), "out", committing{}).Fuse() },
		`step "count" gets values`: func(in of) {
			stream.To(in, "out", committing{}).Fuse()
			stream.ForEach(stream.KeyBy(in, text).Count("count"), "each", ignore)
		},
		`step "try" before it`: func(in of) {
			stream.To(stream.TryMap(in, "try", try[Word]).Drop(), "out", committing{}).Fuse()
		},
		"Retry or IncludePanics": func(in of) {
			stream.ForEach(stream.TryMap(in, "try", try[Word]).Retry(1, 0).Drop().Fuse(), "each", ignore)
		},
		"does not follow a source": func(in of) {
			moved := stream.Map(in.Rebalance(), "same", same[Word])
			stream.ForEach(stream.TryMap(moved, "try", try[Word]).Drop().Fuse(), "each", ignore)
		},
	} {
		top := stream.New("t")
		declare(wordsInFiles(top))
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
		stream.To(wordsInFiles(top), "out", files.Sink[Word](filepath.Join(t.TempDir(), "out"))).Fuse()
		if _, err := top.Builder().BuildWith(nil, under); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("under %s: want an error with %q, got %v", under.Name, says, err)
		}
	}
}
