//go:build !format1 && !format2 && !format3

package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// partitions has what format 4 brought: positions and watermarks by partition, recorded reads, the
// position of files.Read, and that of a transactional sink.
var partitions = Scenario{
	Shape: "partitions", Prepare: preparePartitions, Build: buildPartitions, Got: gotPartitions, Want: wantPartitions,
	Dropped: Size / pauseEvery,
}

func init() { All = append(All, under(partitions, strategy.Backtrack)...) }

// The file has lines that cannot be decoded. Each ends a turn, so the source can pause there.
func preparePartitions(e *Env) error {
	var text []byte
	for n := range e.Size {
		if text = fmt.Appendf(text, "{\"N\":%d}\n", n); n%pauseEvery == 0 {
			text = append(text, "no JSON\n"...)
		}
	}
	return os.WriteFile("numbers.jsonl", text, 0o644)
}

func buildPartitions(e *Env) topology.Topology {
	t := stream.New("partitions")
	source := connect.NewSource(func(bolt.Task) (connect.Input[event, connect.Offset], error) { return shards(e.Size), nil })
	timed := stream.AssignTime(e.events(t, "shards", source), "time", event.time, 0)
	minutes := stream.Window(stream.KeyBy(timed, event.team), stream.Tumbling(time.Minute)).DropLate()

	// A wrapper would hide that the source takes a policy, so this one pauses by its short turns alone.
	read := stream.From(t, "file", files.Read(format.JSON[event](), "numbers.jsonl")).Drop()
	numbers := stream.FlatMap(read, "file-read", func(v event, out func(string)) {
		if e.Read("file", v.N); v.N%10 == 0 {
			out(line("number", v.N))
		}
	})
	sink := connect.NewSink(func(t bolt.Task) (connect.Output[string, string], error) { return book{t.Alias.Index}, nil }, connect.SinkOptions{})
	stream.To(stream.Merge(results(minutes.Count("minutes"), "minutes"), numbers).Global(), "out", sink)
	return t
}

// shards has so many events in three partitions: the odd ones, and the even ones in an early and a late part.
type shards int64

func (s shards) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Final: true, Partitions: []connect.Partition[connect.Offset]{
		{Name: "odd", Start: 1},
		{Name: "early", Group: "even"},
		{Name: "late", Group: "even", After: "early", Start: connect.Offset(s / 8)},
	}}, nil
}

func (s shards) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[event, connect.Offset], error) {
	if name == "early" {
		s /= 8
	}
	return &shard{at, connect.Offset(s)}, nil
}

type shard struct{ at, end connect.Offset }

func (s *shard) Read(_ context.Context, into *connect.Batch[event, connect.Offset]) error {
	for range pauseEvery {
		if s.at >= s.end {
			return io.EOF
		}
		into.Add(eventOf(int64(s.at)), s.at+2)
		s.at += 2
	}
	return nil
}

// A book is a file whose first line is the position, and which each commit replaces. Only task 0 has one.
type book struct{ task int }

func (b book) read() (position, lines string, err error) {
	if b.task > 0 {
		return "", "", nil
	}
	text, err := os.ReadFile("book")
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	position, lines, _ = strings.Cut(string(text), "\n")
	return position, lines, err
}

func (b book) Claim(context.Context) (string, error) {
	position, _, err := b.read()
	return position, err
}

func (book) Encode(_ context.Context, line string) (string, error) { return line + "\n", nil }

func (b book) Commit(_ context.Context, records []string, position string) error {
	_, lines, err := b.read()
	if err == nil {
		err = os.WriteFile("book.new", []byte(position+"\n"+lines+strings.Join(records, "")), 0o644)
	}
	if err == nil {
		err = os.Rename("book.new", "book")
	}
	return err
}

func gotPartitions(*Env) ([]string, error) {
	_, lines, err := book{}.read()
	return strings.Split(strings.TrimSuffix(lines, "\n"), "\n"), err
}

func wantPartitions(size int64) (want []string) {
	for team, all := range group(eventsOf(size), event.team) {
		for start, some := range group(all, func(v event) time.Time { return v.At.Truncate(time.Minute) }) {
			want = append(want, line("minutes", team, start, start.Add(time.Minute), len(some)))
		}
	}
	for n := int64(0); n < size; n += 10 {
		want = append(want, line("number", n))
	}
	return want
}
