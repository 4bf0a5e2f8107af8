package spout_test

import (
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
)

// Tasks come unequally far, and their number changes before they have passed each other.
func TestGeneratorMakesEachCallOnceUnderAnyNumberOfTasks(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	for range 100 {
		calls := make([]int, 1+chance.IntN(4000))
		source := spout.Generate(int64(len(calls)), func(i int64, _ spout.Emitter) error { calls[i]++; return nil })
		var left [][]byte
		for plans := 6; plans > 0; plans-- {
			var next [][]byte
			for i, tasks := 0, 1+chance.IntN(5); i < tasks; i++ {
				opened := func() spout.Spout {
					s := source.New()
					must.Do(t, s.(spout.Opener).Open(bolttest.NewContext("in", i, tasks)))
					return s
				}
				s := opened()
				if left != nil {
					must.Do(t, s.(savepoint.Carrier).Enter(left, false))
				}
				for n := chance.IntN(8); n > 0 || plans == 1; n-- {
					restored := opened()
					must.Do(t, restored.Seek(s.Position(nil)))
					if s = restored; s.Next(t.Context(), nil) == io.EOF {
						break
					}
				}
				next = append(next, must.Get(s.(savepoint.Carrier).Leave()))
			}
			left = next
		}
		if i := slices.IndexFunc(calls, func(n int) bool { return n != 1 }); i >= 0 {
			t.Fatalf("call %d of %d was made %d times", i, len(calls), calls[i])
		}
	}
}
