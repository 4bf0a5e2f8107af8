// Topwords ranks the most frequent words of the last minute: a spout, a sliding window, a bolt with ticks, and files.
// docs/guides/storm.md explains it.
//
//	go run ./examples/topwords --kill 3 /tmp/top
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func main() {
	var total int64
	cli.Program{
		Name:  "topwords",
		About: "Ranks the most frequent words of the last minute, and writes each ranking to files.",
		Args:  "OUTPUT",
		Flags: func(f *flag.FlagSet) {
			f.Int64Var(&total, "words", 10_000, "`number` of words to emit, two thousand a second; 0 never ends")
		},
		Build: func(args []string) (topology.Topology, error) {
			if len(args) != 1 {
				return nil, errors.New("give the path that the names of the output files begin with")
			}
			return build(total, args[0]), nil
		},
	}.Main()
}

// A mention is a word and the time at which it was said.
type mention struct {
	Word string
	At   time.Time
}

func (m mention) word() string    { return m.Word }
func (m mention) time() time.Time { return m.At }

var (
	vocabulary = []string{"to", "be", "or", "not", "that", "is", "the", "question"}
	beginning  = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
)

// mentionAt returns the i-th mention. Its chance is seeded with i, so that a restored spout emits the same.
func mentionAt(i int64) mention {
	chance := rand.New(rand.NewPCG(1, uint64(i)))
	return mention{vocabulary[chance.IntN(len(vocabulary))], beginning.Add(time.Duration(i) * 20 * time.Millisecond)}
}

func emitMention(i int64, out spout.Emitter) error {
	m := mentionAt(i)
	return out.Emit(m.Word, m.At)
}

func build(total int64, output string) *topology.Builder {
	b := topology.New("topwords")
	b.Spout("words", spout.Generate(total, emitMention)).Rate(2000).Fields("word", "at")

	mentions := stream.AssignTime(stream.Read[mention](stream.Of(b), "words"), "clock", mention.time, 0)
	minutes := stream.Window(stream.KeyBy(mentions, mention.word), stream.Hopping(time.Minute, 10*time.Second))
	stream.AggregateWindow(minutes.DropLate(), "counts", stream.Count[mention]())

	b.Bolt("rank", func() bolt.Bolt { return &ranker{top: 3, counts: map[string]int64{}} }).
		Global("counts").Tick(time.Second).Fields("until", "word", "n")
	b.Bolt("out", files.Bolt(output)).Global("rank")
	return b
}

// A ranker keeps the counts of the newest window, and emits the highest at each tick.
type ranker struct {
	top    int // a setting: it never changes, so no snapshot holds it
	until  time.Time
	counts map[string]int64
}

func (r *ranker) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	if end := t.Field("End").Time(); end.After(r.until) {
		r.until = end
		clear(r.counts)
	}
	r.counts[t.Field("Key").String()] = t.Field("Value").Int()
	return nil
}

func (r *ranker) Tick(_ context.Context, _ time.Time, out bolt.Emitter) error {
	words := slices.SortedFunc(maps.Keys(r.counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.counts[b], r.counts[a]), cmp.Compare(a, b))
	})
	for _, word := range words[:min(r.top, len(words))] {
		if err := out.Emit(r.until, word, r.counts[word]); err != nil {
			return err
		}
	}
	return nil
}
