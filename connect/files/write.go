package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"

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
	o := optionsOf(opts)
	return newWriter[T](func() *writer[T] {
		var encoder format.Encoder[T]
		var value T // here, so that its address costs no allocation
		var r framer
		out := &output{options: o, path: path}
		w := &writer[T]{writerMethods: out, out: out}
		out.derive = func() (err error) {
			switch {
			case f == nil:
				return fmt.Errorf("sink %s: the format is nil", path)
			case o.json || o.format != nil:
				return fmt.Errorf("sink %s: files.Write has its format: leave out files.JSON and files.Format", path)
			}
			if encoder, err = f.NewEncoder(); err != nil {
				return err
			}
			if err := r.derive(out, f, encoder); err != nil {
				return err
			}
			out.code = codeOf(f)
			var extension string
			for _, x := range []any{f, encoder} {
				if e, ok := x.(interface{ Extension() string }); ok {
					extension = e.Extension()
				}
			}
			if d, ok := f.(interface{ Dialect() string }); ok {
				return w.layOut(extension, d.Dialect())
			}
			return w.layOut(extension, nil)
		}
		w.encode = func(ctx context.Context, v T) (_ []byte, err error) {
			value = v
			if r.record, err = encoder.Append(ctx, r.record[:0], &value); err != nil {
				return nil, err
			}
			return r.frame()
		}
		return w
	})
}

// A merger is an encoder that joins the records of one write into blocks. So a snapshot covers only whole blocks.
type merger interface{ Merge(records []byte) []byte }

// A framer marks where the records of a format end in a file.
type framer struct {
	framing        format.FileEncoder // nil: lines
	record, framed []byte
}

func (r *framer) derive(out *output, of, encoder any) error {
	out.header = nil
	out.blocks, _ = encoder.(merger)
	if r.framing, _ = encoder.(format.FileEncoder); r.framing != nil {
		out.header = r.framing.AppendHeader(nil)
		return nil
	}
	for _, x := range []any{of, encoder} {
		if _, binary := x.(format.Binary); binary {
			return fmt.Errorf("sink %s: the format is binary, and does not say where its records end in a file: choose another one", out.path)
		}
	}
	return nil
}

func (r *framer) frame() ([]byte, error) {
	if r.framing != nil {
		r.framed = r.framing.AppendRecord(r.framed[:0], r.record)
		return r.framed, nil
	}
	if bytes.IndexByte(r.record, '\n') >= 0 {
		return nil, errors.New("the record has a line feed, and would be read as two: replace it, or take a format that escapes it, such as JSON or CSV")
	}
	r.record = append(r.record, '\n')
	return r.record, nil
}
