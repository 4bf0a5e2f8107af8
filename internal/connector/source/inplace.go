package source

import (
	"context"
	"unsafe"

	"github.com/askback/askback/format"
)

// InPlace is the type of values of a connector that is compiled only once. Its reader embeds Slots,
// has a Decoder write each value there, and adds InPlace{} for it. Its constructor casts the
// *connect.Source[InPlace] to a *connect.Source[T], of the same layout. T must be that of its Format.
type InPlace struct{}

// Slots are the memory for the values of the batch that is being read.
type Slots struct {
	b     *Batch
	first unsafe.Pointer
	size  uintptr
	room  int // how many there are
	used  int // how many may have been written
}

// Reserve makes room for the values of the next n records, also if they will be rejected. It may
// move the slots.
func (s *Slots) Reserve(n int) {
	if s.used = s.b.Len + n; s.used > s.room {
		s.grow()
	}
}

// Slot returns a zero value for the ith of those records, until one is added. Several goroutines may
// call it.
func (s *Slots) Slot(i int) unsafe.Pointer { return unsafe.Add(s.first, uintptr(s.b.Len+i)*s.size) }

func (s *Slots) slots() *Slots   { return s }
func (s *Slots) attach(b *Batch) { *s = Slots{b: b, size: b.values.Type().Elem().Size()} }

func (s *Slots) grow() {
	v := s.b.values
	v.SetLen(s.b.Len)
	v.Grow(s.used - s.b.Len)
	s.first, s.room = v.UnsafePointer(), v.Cap()
}

// detach keeps the values of the records that were added. After an error there may be more.
func (s *Slots) detach() {
	s.b.values.SetLen(s.used)
	truncate(s.b.values, s.b.Len)
	*s = Slots{} // a sleeping reader keeps no batch
}

// A Format is the reading half of a format.Format, without its type.
type Format struct {
	Of         any // the format itself, which may be nil
	NewDecoder func() (Decoder, error)
}

// A Decoder is a format.Decoder that takes the address of a value.
type Decoder struct {
	Of     any // the decoder itself, with its optional interfaces
	Decode func(ctx context.Context, record []byte, v unsafe.Pointer) error
}

// FormatOf returns a format without its type.
func FormatOf[T any](f format.Format[T]) Format {
	return Format{f, func() (Decoder, error) {
		d, err := f.NewDecoder()
		return Decoder{d, func(ctx context.Context, record []byte, v unsafe.Pointer) error {
			return d.Decode(ctx, record, (*T)(v))
		}}, err
	}}
}

// Binary reports whether the format, or a decoder of it, says that it is no text.
func (f Format) Binary(d Decoder) bool {
	_, of := f.Of.(format.Binary)
	_, own := d.Of.(format.Binary)
	return of || own
}
