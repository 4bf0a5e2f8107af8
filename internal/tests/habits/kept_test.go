package habits_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A keeper emits each tuple when the next one comes, or at the end.
type keeper struct {
	held  []tuple.Tuple `askback:"transient"`
	early bool
}

func (k *keeper) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	k.held = append(k.held, t)
	if k.early && len(k.held) > 1 {
		return out.Emit(k.held[len(k.held)-2].Int(0))
	}
	return nil
}

type lateKeeper struct{ keeper }

func (k *lateKeeper) Finish(_ context.Context, out bolt.Emitter) error {
	return out.Emit(k.held[0].Field("n").Int())
}

type stateKeeper struct{ passing }

func (stateKeeper) Prepare(c bolt.Context) error {
	_, err := state.Open[int64, tuple.Tuple](c, "held")
	return err
}

func TestKeptTupleFailsTheJob(t *testing.T) {
	const cause = "valid only during that call"
	early := func() bolt.Bolt { return &keeper{early: true} }
	for _, factory := range []func() bolt.Bolt{
		early,
		func() bolt.Bolt { return new(lateKeeper) },
		bolt.Chain("first", newPassing).Fields("n").Then("second", early).New,
	} {
		b, x, got := through(10, factory)
		x.Drop()
		if wantCause(t, run(t, b), cause); got.Len() > 0 {
			t.Errorf("%v has arrived", got.Rows())
		}
	}
	wantCause(t, run(t, fromSpout(spout.Through(numbers(10)).Fields("n").Then("x", early), 1)), cause)
	b, _, _ := through(10, func() bolt.Bolt { return stateKeeper{} })
	wantCause(t, run(t, b), "tuple.Tuple")
}

// A wordKeeper keeps the bytes of its tuples without a copy.
type wordKeeper struct{ words *state.Map[int64, []byte] }

func (k *wordKeeper) Prepare(c bolt.Context) (err error) {
	k.words, err = state.Open[int64, []byte](c, "words")
	return err
}

func (k *wordKeeper) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	k.words.Put(t.Int(0), t.Bytes(1))
	return nil
}

func (k *wordKeeper) Finish(context.Context, bolt.Emitter) error {
	for n, word := range k.words.All() {
		if string(word) != wordOf(n) {
			return bolt.Permanent(fmt.Errorf("word %d is %q", n, word))
		}
	}
	return nil
}

func wordOf(n int64) string { return fmt.Sprintf("%0200d", n) }

func TestKeptBytesStayAsTheyAre(t *testing.T) {
	keep := func() bolt.Bolt { return new(wordKeeper) }
	chain := bolt.Chain("first", newPassing).Fields("n", "word").Then("second", keep)
	for _, factory := range []func() bolt.Bolt{keep, chain.New} {
		words := spout.Generate(50_000, func(i int64, out spout.Emitter) error { return out.Emit(i, wordOf(i)) })
		b := topology.New("habit")
		b.Spout("in", words).Fields("n", "word")
		b.Bolt("x", factory).Shuffle("in")
		wantCause(t, run(t, b), "")
	}
}

// A hooked is a bolt that hands the bytes of its tuples to a function.
type hooked struct{ each func(word []byte) }

func (h hooked) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	h.each(t.Bytes(0))
	return nil
}

func TestBytesThatAFunctionKeepsStayAsTheyAre(t *testing.T) {
	const n = 50_000
	var kept [][]byte
	keep := hooked{func(word []byte) { kept = append(kept, word) }}
	for name, factory := range map[string]func() bolt.Bolt{
		"Func":    bolt.Func(keep.Execute),
		"chained": bolt.Chain("first", newPassing).Fields("word").Then("second", bolt.Func(keep.Execute)).New,
		"field":   func() bolt.Bolt { return keep },
	} {
		kept = nil
		words := spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Emit(wordOf(i)) })
		b := topology.New("habit")
		b.Spout("in", words).Fields("word")
		b.Bolt("x", factory).Shuffle("in")
		wantCause(t, run(t, b), "")
		for i := range int64(n) {
			if string(kept[i]) != wordOf(i) {
				t.Errorf("%s: word %d has changed", name, i)
				break
			}
		}
	}
}
