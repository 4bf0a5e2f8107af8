package streamtest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A timestamp that was in the future moves no watermark in a replay either, although it is in the past by then.
func TestReplayKeepsTimestampsInTheFuture(t *testing.T) {
	now := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	when := func(s int64) time.Time {
		if s%12 == 5 || s%12 == 9 {
			return now.Add(time.Hour)
		}
		return now.Add(time.Duration(s-100) * time.Second)
	}
	partitions := func(bolt.Task) (connect.Input[int64, connect.Offset], error) { return trio{new(int)}, nil }
	numbers := func(top *stream.Topology) stream.Stream[int64] {
		return stream.From(top, "in", stream.Generate(36, func(i int64) int64 { return i }))
	}
	for name, source := range map[string]func(*stream.Topology) stream.Stream[int64]{
		"fused": numbers,
		"partitions": func(top *stream.Topology) stream.Stream[int64] {
			return stream.From(top, "in", connect.NewSource(partitions))
		},
		"behind a channel": func(top *stream.Topology) stream.Stream[int64] { return numbers(top).Isolate() },
	} {
		run := func(t *testing.T, killAt int) (steps int, late uint64) {
			h := streamtest.New(t, streamtest.WithTime(now))
			timed := stream.AssignTime(source(h.Topology()), "time", when, 0)
			counts := stream.WindowAll(timed, stream.Tumbling(4*time.Second)).DropLate().Count("count")
			stream.ForEach(counts, "out", func(context.Context, stream.Result[struct{}, int64]) error { return nil })
			for h.Start(); h.Steps() < killAt && h.Step(); {
			}
			if killAt > 0 {
				h.Jump(2 * time.Hour)
				h.Kill("time")
			}
			h.Finish() // it fails if the replay differs
			return h.Steps(), h.Late()
		}
		steps, late := run(t, 0)
		if late != 0 {
			t.Errorf("%s: %d values are late", name, late)
		}
		for killAt := 1; killAt < min(steps, 120); killAt++ {
			t.Run(fmt.Sprint(name, " ", killAt), func(t *testing.T) { run(t, killAt) })
		}
	}
}
