package framing

import (
	"cmp"
	"context"

	"github.com/askback/askback/format"
)

// A Coder is a binary format without its type: v is the address of a value. It has no state of a
// goroutine.
type Coder interface {
	// Check returns why the format cannot read, or write. It precedes the other calls.
	Check(writing bool) error
	Decode(ctx context.Context, record []byte, v any) error
	Append(ctx context.Context, dst []byte, v any) ([]byte, error)
	AppendKey(dst []byte, v any) ([]byte, error)
}

// Format returns the format of a Coder, whose files are Delimited.
func Format[T any](c Coder) format.Format[T] { return &typed[T]{c: c} }

// A typed is its own decoder and encoder.
type typed[T any] struct {
	Delimited
	c Coder
}

func (f *typed[T]) NewDecoder() (format.Decoder[T], error) {
	if err := f.c.Check(false); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *typed[T]) NewEncoder() (format.Encoder[T], error) {
	if err := f.c.Check(true); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *typed[T]) Decode(ctx context.Context, record []byte, v *T) error {
	if err := checkSize(ctx, len(record)); err != nil {
		return err
	}
	return f.c.Decode(ctx, record, v)
}

func (f *typed[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	out, err := f.c.Append(ctx, dst, v)
	if err = cmp.Or(err, checkSize(ctx, len(out)-len(dst))); err != nil {
		return dst, err
	}
	return out, nil
}

// AppendKey implements format.KeyEncoder.
func (f *typed[T]) AppendKey(dst []byte, v *T) ([]byte, error) { return f.c.AppendKey(dst, v) }
