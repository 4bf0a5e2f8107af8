package format0

// The topologies of testdata/writer, ported as docs/compatibility.md describes.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const size = 3000 // lines of a file, calls of a generator, messages of a journal

// line returns the n-th line of any source. Some words are longer than the 16 bytes up to which
// the grouping hash is another one.
func line(n int) string {
	if n%50 == 7 {
		return "bad"
	}
	return fmt.Sprintf("w%d a-word-that-is-long-%d", n%7, n%5)
}

func generated() *spout.Generator {
	return spout.Generate(size, func(n int64, out spout.Emitter) error { return out.Emit(line(int(n))) })
}

// words has every source and grouping that needs no server, dead letters, timers, random numbers,
// and keyed state that is large enough for increments.
func words(halting func(spout.Source) spout.Source) *topology.Builder {
	var rows []string
	for n := range size / 3 {
		rows = append(rows, line(n))
	}
	b := topology.New("words")
	b.Spout("files", halting(files.Spout("in"))).Parallel(2).Fields("line")
	b.Spout("generated", halting(generated())).Fields("line")
	b.Spout("slice", halting(spout.Repeat(spout.Slice(rows...), 3))).Fields("line")
	b.Bolt("split", bolt.Func(split)).Parallel(2).
		Shuffle("files").PartialKey("generated", "line").LocalOrShuffle("slice").Fields("word").DeadLetter()
	b.Bolt("count", func() bolt.Bolt { return &count{} }).Parallel(2).
		GroupBy("split", "word").Tick(50*time.Millisecond).Fields("word", "n")
	b.Bolt("counts", files.Bolt("out/counts")).Global("count")
	b.Bolt("dead", files.Bolt("out/dead", files.Single(), files.Format(func(dst []byte, t tuple.Tuple) []byte {
		return fmt.Appendf(dst, "%x", t.Bytes(2))
	}))).Global("split:dead")
	return b
}

func split(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if t.String(0) == "bad" {
		return errors.New("a bad line")
	}
	for word := range strings.FieldsSeq(t.String(0)) {
		if err := out.Emit(word); err != nil {
			return err
		}
	}
	return nil
}

type tally struct {
	N    int64
	Luck []uint64 // a slice, so that format 0 stores the struct as msgpack
}

type count struct {
	ctx     bolt.Context
	tallies *state.Map[string, tally]
	notes   *state.Map[string, string]
}

func (c *count) Prepare(ctx bolt.Context) (err error) {
	c.ctx = ctx
	if c.tallies, err = state.Open[string, tally](ctx, "tallies"); err == nil {
		c.notes, err = state.Open[string, string](ctx, "notes")
	}
	return err
}

func (c *count) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	of, note := c.tallies.At(t.Bytes(0)), t.String(0)
	if of.N++; of.N == 1 {
		c.notes.Put(note, strings.Repeat(".", 100<<10))
	}
	if of.N%100 == 0 {
		of.Luck = append(of.Luck, c.ctx.Rand())
	}
	return out.Emit(note, of.N)
}

func (c *count) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }

// numbers emits 0, 1, 2 … to a sink.
func numbers(sink func() bolt.Bolt) *topology.Builder {
	b := topology.New("numbers")
	b.Spout("numbers", spout.Generate(size, func(n int64, out spout.Emitter) error { return out.Emit(n) })).Fields("n")
	b.Bolt("sink", sink).Shuffle("numbers")
	return b
}

// appendNumber is a sink for a strategy under which bolts have no snapshots.
func appendNumber(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	f, err := os.OpenFile("out/numbers", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, t.Int(0))
	return errors.Join(err, f.Close())
}

func table(dsn string, hold bool) func() bolt.Bolt {
	return postgres.Bolt(postgres.Config{
		Open:  func() (*sql.DB, error) { return sql.Open("pgx", dsn) },
		Table: "numbers", Columns: postgres.Columns("n"), Hold: hold, Batch: 50,
	})
}

// copied copies the lines of a journal to another stream.
func copied(nc *nats.Conn) *topology.Builder {
	b := topology.New("copied")
	b.Spout("pushed", jetstream.Spout(nc, "pushed", jetstream.Data).Lines()).Fields("line")
	b.Bolt("sink", jetstream.Bolt(jetstream.SinkConfig{Conn: nc, Stream: "copy", Subject: "copy"}, jetstream.Field("line"))).Shuffle("pushed")
	return b
}
