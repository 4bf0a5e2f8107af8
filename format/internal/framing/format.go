package framing

import (
	"cmp"
	"context"
	"io"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/plaintext"
)

// A Coder is a binary format without its type: v is the address of a value.
type Coder interface {
	NewDecoder() (Decoder, error)
	NewEncoder() (Encoder, error)
	// Extension returns how the names of its files end.
	Extension() string
}

// A Decoder is a format.Decoder without its type. It may be a plaintext.Unpacker.
type Decoder interface {
	format.FileDecoder
	// Decode is given the id of the record's schema if that came in a header, and else nil.
	Decode(ctx context.Context, header, record []byte, v any) error
}

// An Encoder is a format.Encoder without its type.
type Encoder interface {
	format.FileEncoder
	Append(ctx context.Context, dst []byte, v any) ([]byte, error)
	AppendKey(dst []byte, v any) ([]byte, error)
}

// Format returns the format of a Coder.
func Format[T any](c Coder) format.Format[T] { return &typed[T]{Coder: c} }

type binaryFormat struct{}

// Binary implements format.Binary.
func (binaryFormat) Binary() {}

type typed[T any] struct {
	binaryFormat
	Coder
}

func (f *typed[T]) NewDecoder() (format.Decoder[T], error) {
	d, err := f.Coder.NewDecoder()
	if err != nil {
		return nil, err
	}
	return &decoder[T]{Decoder: d}, nil
}

func (f *typed[T]) NewEncoder() (format.Encoder[T], error) {
	e, err := f.Coder.NewEncoder()
	if err != nil {
		return nil, err
	}
	return &encoder[T]{Encoder: e}, nil
}

type decoder[T any] struct {
	binaryFormat
	Decoder
}

// Unpack implements plaintext.Unpacker.
func (d *decoder[T]) Unpack(content io.Reader) io.Reader {
	if u, ok := d.Decoder.(plaintext.Unpacker); ok {
		return u.Unpack(content)
	}
	return content
}

func (d *decoder[T]) Decode(ctx context.Context, record []byte, v *T) error {
	return d.DecodeWithID(ctx, nil, record, v)
}

// DecodeWithID is Decode for a record whose schema id came in a header.
func (d *decoder[T]) DecodeWithID(ctx context.Context, header, record []byte, v *T) error {
	if err := checkSize(ctx, len(record)); err != nil {
		return err
	}
	return d.Decoder.Decode(ctx, header, record, v)
}

type encoder[T any] struct {
	binaryFormat
	Encoder
}

func (e *encoder[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	out, err := e.Encoder.Append(ctx, dst, v)
	if err = cmp.Or(err, checkSize(ctx, len(out)-len(dst))); err != nil {
		return dst, err
	}
	return out, nil
}

// AppendKey implements format.KeyEncoder.
func (e *encoder[T]) AppendKey(dst []byte, v *T) ([]byte, error) { return e.Encoder.AppendKey(dst, v) }

// Merge shortens a run of whole records of a file in place, if the format has blocks. The run may begin with the header.
func (e *encoder[T]) Merge(records []byte) []byte {
	if m, ok := e.Encoder.(interface{ Merge([]byte) []byte }); ok {
		return m.Merge(records)
	}
	return records
}
