package transport

import (
	"slices"
	"unsafe"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/msgid"
)

// A Builder is the open frame of one channel: items are appended, and Seal makes a Frame of them and begins the
// next. It belongs to one goroutine. Make it with NewBuilder.
//
// Invariant: Raw[:HeaderSize] is room for the header, Raw[HeaderSize:] are the items from head.First on.
type Builder struct {
	lane.Lane
	size int            // at which the open frame is full
	full int            // the same, unless it is shortened
	item int            // bytes of an item of the last frame, on average
	head channel.Header // of the open frame; Count and After are filled in by Seal
}

// leastFrame is the least size at which a frame is full, in bytes.
const leastFrame = 512

// noBuffer is the Raw of a builder that has no buffer: a plan may have thousands of channels and few that are busy.
// It has no room for an item, so nothing is written to it.
var noBuffer [channel.HeaderSize]byte

// NewBuilder returns the empty open frame of the plan's channel with that number. Its first item
// will be number next. Sum is the channel's checksum before it, 0 when next is 1. Size is the
// wanted length of a full frame in bytes, header included.
func NewBuilder(plan uint64, number uint32, inc msgid.Incarnation, next msgid.Seq, sum uint32, size int) *Builder {
	size = max(size, leastFrame)
	return &Builder{
		Lane: lane.Lane{Raw: noBuffer[:]},
		size: size, full: size, item: 8,
		head: channel.Header{Plan: plan, Channel: number, Incarnation: inc, First: next, Before: sum},
	}
}

// Append copies one encoded item, which gets the sequence number Next, into the open frame. An item that Fits
// does not have room for is appended all the same: seal first if the frame is not empty.
func (b *Builder) Append(item []byte) {
	if !b.AppendShort(item) {
		b.Raw = append(b.Raw, item...)
		b.Items++
	}
}

// AppendShort is Append for a short item that fits, with room behind it on both sides: copying a whole block is cheaper than copying
// its exact length. It reports false, without a change, for any other item. The compiler inlines it.
func (b *Builder) AppendShort(item []byte) bool {
	p := len(b.Raw)
	if len(item) > block || cap(item) < block || p+block > min(cap(b.Raw), b.size) {
		return false
	}
	// In halves: for more than 16 bytes that might overlap the compiler calls memmove.
	to, from := (*halves)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(b.Raw)), p)), (*halves)(unsafe.Pointer(unsafe.SliceData(item)))
	to.front = from.front
	to.back = from.back
	b.Raw = b.Raw[:p+len(item)]
	b.Items++
	return true
}

type halves struct{ front, back [block / 2]byte }

// block is how many bytes Append copies at once. Bytes behind an item are its owner's and are overwritten by the
// next item.
const block = 32

// Open lets items of at most so many bytes be written to the Lane, until the frame is sealed.
func (b *Builder) Open(most int) { b.Limit = min(cap(b.Raw), b.size, channel.HeaderSize+most) }

// Shorten makes the open frame full at about so many items, if that is before its size. The next
// frame has the whole size again.
func (b *Builder) Shorten(items int) {
	b.size = int(min(int64(b.full), channel.HeaderSize+int64(items)*int64(b.item)))
	b.Limit = min(b.Limit, b.size)
}

// Shortened reports whether the open frame is.
func (b *Builder) Shortened() bool { return b.size < b.full }

// Fits reports whether an item of n bytes fits into the open frame without making it longer than its size.
func (b *Builder) Fits(n int) bool { return len(b.Raw)+n <= b.size }

// Free returns how many more bytes fit into the open frame. It may be negative.
func (b *Builder) Free() int { return b.size - len(b.Raw) }

// reserve makes room in the buffer for items of n bytes in all.
func (b *Builder) reserve(n int) { b.Raw = slices.Grow(b.Raw, n+block) }

// Len returns the bytes of the items in the open frame. Seal makes a frame of Len+HeaderSize bytes.
func (b *Builder) Len() int { return len(b.Raw) - channel.HeaderSize }

// Count returns the number of items in the open frame.
func (b *Builder) Count() uint32 { return b.Items }

// Empty reports whether the open frame has no items.
func (b *Builder) Empty() bool { return b.Items == 0 }

// Next returns the sequence number that the next item will get.
func (b *Builder) Next() msgid.Seq { return b.head.First + msgid.Seq(b.Items) }

// Sum returns the channel's checksum after all items appended so far, those of the open frame included.
func (b *Builder) Sum() uint32 { return channel.Checksum(b.head.Before, b.Raw[channel.HeaderSize:]) }

// SetBirth records when the root of an item in the open frame was born, in Unix nanoseconds. The oldest is kept; 0 has
// no effect.
func (b *Builder) SetBirth(ns int64) {
	if ns != 0 && (b.head.Birth == 0 || ns < b.head.Birth) {
		b.head.Birth = ns
	}
}

// A Place is a position in an open frame; see Mark.
type Place struct {
	first msgid.Seq
	birth int64
	len   int
	count uint32
}

// Mark returns the position in the open frame, for Rollback.
func (b *Builder) Mark() Place {
	return Place{first: b.head.First, birth: b.head.Birth, len: len(b.Raw), count: b.Items}
}

// Rollback takes back the items appended since the mark. It returns false, without a change, if the frame was sealed since:
// a sealed frame is history.
func (b *Builder) Rollback(to Place) bool {
	if to.first != b.head.First || to.count > b.Items {
		return false
	}
	b.Raw, b.Items, b.head.Birth = b.Raw[:to.len], to.count, to.birth
	return true
}

// Reopen takes back the items appended since the mark although frames were sealed since: first is the first of them, and
// none of them has been freed. The builder copies the part that it needs.
func (b *Builder) Reopen(first channel.Frame, to Place) {
	b.Raw = append(b.Raw[:channel.HeaderSize], first.Raw[channel.HeaderSize:to.len]...)
	b.Items = to.count
	b.head.First, b.head.Before, b.head.Birth = first.First, first.Before, to.birth
}

// Seal returns the open frame and begins the next one. The frame is the caller's: the builder keeps no reference to it,
// and Recycle takes its buffer back.
// Sealing an empty frame returns a frame without Raw.
func (b *Builder) Seal() channel.Frame {
	if b.Empty() {
		return channel.Frame{}
	}
	f := b.close()
	// A retained frame must not hold a buffer that is mostly empty. A buffer below the frame size stays as well: the pool has no other for it.
	if len(b.Raw) < cap(b.Raw)/2 || cap(b.Raw) < b.size {
		f.Raw = Copy(b.Raw)
		b.Raw = b.Raw[:channel.HeaderSize]
	} else {
		f.Raw = b.Raw
		b.Raw = buffer(b.size)[:channel.HeaderSize]
	}
	f.WriteHeader()
	return f
}

// SealBare is Seal for a channel that may stay quiet for long: the builder is left without a buffer.
func (b *Builder) SealBare() channel.Frame {
	if b.Empty() {
		return channel.Frame{}
	}
	f := b.close()
	f.Raw, b.Raw = b.Raw, noBuffer[:]
	if wide := f.Raw; len(wide)+block < cap(wide)*3/4 {
		f.Raw = slices.Clone(wide)
		Recycle(wide)
	}
	f.Raw = unpooled(f.Raw) // so it can be lent
	f.WriteHeader()
	return f
}

// close returns the header of the open frame, and begins that of the next. It leaves Raw as it is.
func (b *Builder) close() channel.Frame {
	f := channel.Frame{Header: b.head}
	f.Count, f.After = b.Items, b.Sum()
	b.size, b.item = b.full, 1+(b.Len()-1)/int(b.Items)
	b.Limit = 0
	b.head.First, b.head.Before, b.head.Birth, b.Items = f.Last()+1, f.After, 0, 0
	return f
}
