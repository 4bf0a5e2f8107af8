package manual_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/tuple"
)

type WordCount = stream.Entry[string, int64]

func countWords(lines stream.Stream[string]) stream.Stream[WordCount] {
	words := stream.FlatMap(lines, "split", func(line string, out func(string)) {
		for word := range strings.FieldsSeq(line) {
			out(word)
		}
	})
	return stream.KeyBy(words, func(w string) string { return w }).Every(time.Minute).Count("count")
}

func TestCountWords(t *testing.T) {
	h := streamtest.New(t)
	lines := streamtest.In[string](h, "lines")
	out := streamtest.Out(h, "out", countWords(lines.Stream()))

	lines.Send("to be")
	h.Advance(time.Minute) // Every emits the counts so far
	h.Kill("count")
	lines.Send("be")
	h.Finish()

	if got := fmt.Sprint(out.Values()); got != "[{to 1} {be 1} {to 1} {be 2}]" {
		t.Errorf("got %s", got)
	}
}

func TestCountWordsWithKills(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		lines := streamtest.In[string](h, "lines")
		out := streamtest.Out(h, "out", countWords(lines.Stream()))
		lines.Send("to be")
		h.Checkpoint()
		lines.Send("be")
		h.Finish()
		if got := fmt.Sprint(out.Values()); got != "[{to 1} {be 2}]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestWithFaults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "counts")
	top := stream.New("words")
	words := stream.From(top, "words", stream.Generate(10_000, func(int64) string { return "be" }))
	counts := stream.KeyBy(words, func(w string) string { return w }).Count("count")
	stream.To(counts, "write", files.Sink[WordCount](path, files.Single()))

	if _, err := askback.Run(t.Context(), top, faults.Kill(3, 1)); err != nil { // three kills, seed 1
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); string(got) != "be\t10000\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestBolt(t *testing.T) {
	upper := bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
		return out.Emit(strings.ToUpper(in.String(0)))
	})()
	out := bolttest.NewEmitter("word")
	if err := upper.Execute(t.Context(), bolttest.MustTuple("word", "be"), out); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(out.Rows("")); got != "[[BE]]" {
		t.Errorf("got %s", got)
	}
}
