package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

// Write returns a sink like Sink that writes the values in a format:
//
//	stream.To(totals, "out", files.Write(format.CSV[Total](), "out/totals.csv", files.Single()))
//
// If the format has a header, each part begins with it, and a Single file without values is only
// the header. If the format has one record on each line, a record with a line feed is an error of
// its value. The options JSON and Format do not apply.
func Write[T any](f format.Format[T], path string, opts ...Option) stream.Sink[T] {
	return &formatSink[T]{sink[T]{optionsOf(opts), path}, f}
}

type formatSink[T any] struct {
	sink[T]
	of format.Format[T]
}

// New returns the writer of one task.
func (s *formatSink[T]) New() stream.Writer[T] {
	return &formatWriter[T]{output: output{options: s.options, path: s.path}, of: s.of}
}

// A formatWriter is one task's part of the sink of Write.
type formatWriter[T any] struct {
	output
	of      format.Format[T]
	encoder format.Encoder[T]
	framing format.FileEncoder // nil: lines
	value   T                  // here, so that its address costs no allocation
	record  []byte
	framed  []byte
}

func (w *formatWriter[T]) newEncoder() (err error) {
	switch {
	case w.of == nil:
		return fmt.Errorf("sink %s: the format is nil", w.path)
	case w.json || w.format != nil:
		return fmt.Errorf("sink %s: files.Write has its format: leave out files.JSON and files.Format", w.path)
	}
	if w.encoder, err = w.of.NewEncoder(); err != nil {
		return err
	}
	if w.framing, _ = w.encoder.(format.FileEncoder); w.framing != nil {
		w.header = w.framing.AppendHeader(nil)
		return nil
	}
	for _, x := range []any{w.of, w.encoder} {
		if _, binary := x.(format.Binary); binary {
			return fmt.Errorf("sink %s: the format is binary, and does not say where its records end in a file: choose another one", w.path)
		}
	}
	return nil
}

// Prepare makes the encoder, and checks the path.
func (w *formatWriter[T]) Prepare(ctx bolt.Context) error {
	if err := w.newEncoder(); err != nil {
		return bolt.Permanent(err)
	}
	return w.output.Prepare(ctx)
}

// Verify refuses a format that cannot write, and a strategy under which nothing would be
// published.
func (w *formatWriter[T]) Verify(s bolt.Strategy) error {
	if err := w.newEncoder(); err != nil {
		return err
	}
	return w.output.Verify(s)
}

// Write adds a record.
func (w *formatWriter[T]) Write(ctx context.Context, v T) (err error) {
	if err := w.accept(); err != nil {
		return err
	}
	w.value = v
	if w.record, err = w.encoder.Append(ctx, w.record[:0], &w.value); err != nil {
		return err
	}
	if w.framing != nil {
		w.framed = w.framing.AppendRecord(w.framed[:0], w.record)
		return w.add(w.framed)
	}
	if bytes.IndexByte(w.record, '\n') >= 0 {
		return errors.New("the record has a line feed, and would be read as two: replace it, or take a format that escapes it, such as JSON or CSV")
	}
	w.record = append(w.record, '\n')
	return w.add(w.record)
}

var (
	_ bolt.Preparer   = (*formatWriter[int])(nil)
	_ bolt.Finisher   = (*formatWriter[int])(nil)
	_ bolt.RenameSafe = (*formatWriter[int])(nil)
	_ bolt.Verifier   = (*formatWriter[int])(nil)
)
