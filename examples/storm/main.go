// Storm is Storm's classic word count, written with one spout and three bolts. docs/guides/storm.md walks through it.
//
//	go run ./examples/storm --kill 3            in this process, while three tasks are killed
//	go run ./examples/storm submit --workers 2  on the cluster of "askback dev"
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func main() {
	var total uint64
	cli.Program{
		Name:  "storm",
		About: "Counts the words of a repeated sentence, with a spout and three bolts.",
		Flags: func(f *flag.FlagSet) {
			f.Uint64Var(&total, "sentences", 5000, "`number` of sentences to emit, a thousand a second")
		},
		Build: func([]string) (topology.Topology, error) { return build(total, os.Stdout), nil },
	}.Main()
}

// build declares the topology. Each task gets its own spout or bolt from the function given here.
func build(total uint64, output io.Writer) *topology.Builder {
	b := topology.New("storm")
	b.Spout("sentences", spout.Func(func() spout.Spout { return &sentences{total: total} })).
		Rate(1000).Fields("sentence")
	b.Bolt("split", func() bolt.Bolt { return split{} }).Parallel(2).Shuffle("sentences").Fields("word")
	b.Bolt("count", func() bolt.Bolt { return &count{} }).Parallel(2).GroupBy("split", "word").Fields("word", "n")
	b.Bolt("report", func() bolt.Bolt { return &report{output: output} }).Global("count")
	return b
}

// sentences is the spout. Instead of ack and fail it has a position, from which it can emit again.
type sentences struct{ emitted, total uint64 }

func (s *sentences) Next(_ context.Context, out spout.Emitter) error {
	if s.emitted >= s.total {
		return io.EOF
	}
	s.emitted++
	return out.Row().String("to be or not to be").Emit()
}

func (s *sentences) Position(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(dst, s.emitted)
}

func (s *sentences) Seek(position []byte) error {
	if len(position) != 8 {
		return spout.ErrPosition
	}
	s.emitted = binary.BigEndian.Uint64(position)
	return nil
}

// Progress is optional. It lets --kill spread its kills over the input.
func (s *sentences) Progress() (done, total int64) {
	return int64(s.emitted), int64(s.total)
}

// split emits each word of a sentence. It neither anchors nor acknowledges tuples.
type split struct{}

func (split) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	for word := range bytes.FieldsSeq(t.Bytes(0)) {
		if err := out.Row().Bytes(word).Emit(); err != nil {
			return err
		}
	}
	return nil
}

// count emits the running count of each word. A state.Map survives its task, and can be rescaled.
type count struct{ counts *state.Map[string, int64] }

func (c *count) Prepare(ctx bolt.Context) (err error) {
	c.counts, err = state.Open[string, int64](ctx, "counts")
	return err
}

func (c *count) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	word := t.Bytes(0)
	n := c.counts.At(word)
	*n++
	return out.Row().Bytes(word).Int(*n).Emit()
}

// report keeps the latest count of each word, and prints them all when the input has ended.
type report struct {
	latest *state.Map[string, int64]
	output io.Writer
}

func (r *report) Prepare(ctx bolt.Context) (err error) {
	r.latest, err = state.Open[string, int64](ctx, "latest")
	return err
}

func (r *report) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	*r.latest.At(t.Bytes(0)) = t.Int(1)
	return nil
}

func (r *report) Finish(context.Context, bolt.Emitter) error {
	counts := maps.Collect(r.latest.All())
	line := "counts:"
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		line += fmt.Sprintf(" %s=%d", word, counts[word])
	}
	_, err := fmt.Fprintln(r.output, line)
	return err
}
