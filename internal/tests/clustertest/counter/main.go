// Counter is the word count of a cluster's tests. It reads its files again and again, until the
// test ends the input. So tuples flow for as long as a fault takes, on a machine of any speed, and
// the test does not wait for an input that is longer than that.
//
//	counter -out DIR -gate DIR -rate LINES PATTERN …
//
// After pass n the source makes the symbolic link n in the gate's directory, with the target
// "more". To end the input, the test makes the first missing link itself, with the target "last":
// the source then reads at full speed to the end of pass n+1. Only one of the two can make a link,
// so a restored source decides as its predecessor did.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/tools/words"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

var (
	out   = flag.String("out", "", "directory in which the file counts appears")
	gate  = flag.String("gate", "", "directory of the links that end the input")
	rate  = flag.Float64("rate", 1000, "lines a second")
	step  = flag.String("step", "", `one more step before the split: "pass", or "panic"`)
	shows = flag.String("shows", "", "directory in which each worker writes its secrets db and token, under its "+
		"process id")
	tasks = flag.Int("parallel", 2, "tasks of the split, and of the count")
)

func main() {
	flag.Parse()
	if *shows != "" {
		show()
	}
	// The steps are those of examples/wordcount on a cluster.
	t := stream.New("counter")
	lines := stream.From(t, "lines", source{files.Lines(flag.Args()...).Cut(64<<10, words.Cut)}).Parallel(1)
	text := stream.Map(lines, "text", func(l files.Line) []byte { return l.Text })
	if *step != "" {
		text = stream.Map(text, *step, func(line []byte) []byte {
			if *step == "panic" {
				panic("a bad program")
			}
			return line
		})
	}
	split := stream.FlatMap(text, "split", func(line []byte, out func([]byte)) {
		for word := range words.Of(line) {
			out(word)
		}
	}).Parallel(*tasks)
	counts := stream.KeyBy(split, func(word []byte) []byte { return word }).Count("count").Parallel(*tasks)
	stream.To(counts.Global(), "result", files.Sink[stream.Entry[[]byte, int64]](filepath.Join(*out, "counts"), files.Single()))
	askback.RunIfWorker(t)
	fmt.Fprintln(os.Stderr, "counter: it is for clusters only")
	os.Exit(2)
}

// refused is set if the source is to stand for one whose password is wrong.
var refused bool

// show writes down the secrets of this process. It needs db to build its topology.
func show() {
	db, err := askback.Secret("db")
	refused = string(db) == "wrong"
	if err == nil {
		token, _ := askback.Secret("token")
		path := filepath.Join(*shows, strconv.Itoa(os.Getpid()))
		err = os.WriteFile(path, fmt.Appendf(nil, "%s %s", db, token), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "counter:", err)
		os.Exit(1)
	}
}

type source struct{ files stream.Source[files.Line] }

func (s source) New() stream.Reader[files.Line] {
	return &reader{fileReader: s.files.New().(fileReader), pass: 1}
}

type fileReader interface {
	stream.Reader[files.Line]
	spout.Opener
	io.Closer
}

type reader struct {
	fileReader
	start []byte // the position where each pass begins
	pass  uint64
	due   time.Time // of the next line
	hurry bool
}

func (r *reader) Open(ctx bolt.Context) error {
	if err := r.fileReader.Open(ctx); err != nil {
		return err
	}
	r.start = r.fileReader.Position(nil)
	return nil
}

func (r *reader) Next(ctx context.Context, out func(files.Line)) error {
	if refused {
		return bolt.Outage(errors.New("the password is wrong"))
	}
	now := time.Now()
	if now.Before(r.due) && !r.hurry {
		reading.TaskOf(ctx).Rest(r.due.Sub(now), true)
		return spout.ErrIdle
	}
	lines := 0.0
	err := r.fileReader.Next(ctx, func(l files.Line) {
		lines++
		out(l)
	})
	if !last(r.pass) && !last(r.pass-1) {
		r.due = now.Add(time.Duration(lines / *rate * float64(time.Second)))
	}
	if !errors.Is(err, io.EOF) || last(r.pass-1) {
		return err
	}
	if err := os.Symlink("more", link(r.pass)); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	r.pass++
	return r.fileReader.Seek(r.start)
}

func link(pass uint64) string { return filepath.Join(*gate, strconv.FormatUint(pass, 10)) }

// last reports whether the test has made the link of a pass.
func last(pass uint64) bool {
	target, _ := os.Readlink(link(pass))
	return target == "last"
}

func (r *reader) Position(dst []byte) []byte {
	return r.fileReader.Position(binary.BigEndian.AppendUint64(dst, r.pass))
}

func (r *reader) Seek(position []byte) error {
	r.pass = binary.BigEndian.Uint64(position)
	return r.fileReader.Seek(position[8:])
}

// Hurry implements spout.Pacer.
func (r *reader) Hurry(on bool) { r.hurry = on }
