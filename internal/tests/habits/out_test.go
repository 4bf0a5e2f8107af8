package habits_test

import (
	"context"
	"sync"
	"testing"

	"github.com/askback/askback/stream"
)

// The goroutines of these tests take turns, so that each misuse is certain and none is a data race.

// A lender declares a step that calls f with its function out, once for each number.
type lender func(in stream.Stream[int64], f func(out func([]byte))) stream.Stream[[]byte]

func processing(in stream.Stream[int64], f func(*stream.Context, func([]byte))) stream.Stream[[]byte] {
	take := func(_ struct{}, c *stream.Context, _ int64, out func([]byte)) error {
		f(c, out)
		return nil
	}
	return stream.Process("x", func() struct{} { return struct{}{} }, stream.On(in, take))
}

var lenders = map[string]lender{
	"FlatMap": func(in stream.Stream[int64], f func(func([]byte))) stream.Stream[[]byte] {
		return stream.FlatMap(in, "x", func(_ int64, out func([]byte)) { f(out) })
	},
	"TryFlatMap": func(in stream.Stream[int64], f func(func([]byte))) stream.Stream[[]byte] {
		return stream.TryFlatMap(in, "x", func(_ context.Context, _ int64, out func([]byte)) error {
			f(out)
			return nil
		})
	},
	"Process": func(in stream.Stream[int64], f func(func([]byte))) stream.Stream[[]byte] {
		return processing(in, func(_ *stream.Context, out func([]byte)) { f(out) })
	},
	"side output": func(in stream.Stream[int64], f func(func([]byte))) stream.Stream[[]byte] {
		tag := stream.NewTag[[]byte]("side")
		return stream.Side(processing(in, func(c *stream.Context, _ func([]byte)) {
			f(func(v []byte) { tag.Emit(c, v) })
		}), tag)
	},
}

func itself(word []byte) []byte { return word }

// readers have each of the forms in which a step takes values.
var readers = map[string]func(stream.Stream[[]byte]){
	"a Map":     func(s stream.Stream[[]byte]) { stream.Map(s, "next", itself) },
	"an Update": func(s stream.Stream[[]byte]) { stream.Update(s, "next", func(*[]byte) {}) },
	"a channel": func(s stream.Stream[[]byte]) { stream.KeyBy(s, itself).Count("next").Parallel(2) },
	"Combine":   func(s stream.Stream[[]byte]) { stream.KeyBy(s, itself).Combine().Count("next").Parallel(2) },
}

func inGoroutine(f func()) {
	var wg sync.WaitGroup
	wg.Go(f)
	wg.Wait()
}

func TestOutAfterItsCallFailsTheJob(t *testing.T) {
	for step, lend := range lenders {
		for reader, read := range readers {
			t.Run(step+" before "+reader, func(t *testing.T) {
				var kept func([]byte)
				top := stream.New("habit")
				in := stream.From(top, "in", stream.Generate(3, same))
				late := func(_ struct{}, _ *stream.Context, n int64, out func(int64)) error {
					out(n)
					inGoroutine(func() { kept([]byte("late")) })
					return nil
				}
				before := stream.Process("before", func() struct{} { return struct{}{} }, stream.On(in, late))
				read(lend(before, func(out func([]byte)) { kept = out })) // the two are fused
				wantCause(t, run(t, top), "after the call that it was given to had returned")
			})
		}
	}
}

func TestOutOfTwoGoroutines(t *testing.T) {
	for _, step := range []string{"FlatMap", "Process", "side output"} {
		for _, overlap := range []bool{false, true} {
			var running func([]byte)
			top := stream.New("habit")
			words := lenders[step](stream.From(top, "in", stream.Generate(3, same)), func(out func([]byte)) {
				running = out
				inGoroutine(func() { out([]byte("first")) })
			})
			stream.Map(words, "next", func(word []byte) []byte {
				if overlap && string(word) == "first" {
					inGoroutine(func() { running([]byte("second")) })
				}
				return word
			})
			if err := run(t, top); overlap {
				wantCause(t, err, "concurrently by several goroutines")
			} else {
				wantCause(t, err, "")
			}
		}
	}
}
