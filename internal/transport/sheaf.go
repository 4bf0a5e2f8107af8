package transport

import (
	"encoding/binary"
	"math"
	"unsafe"
)

// A Sheaf is one open frame for all channels of a task. It holds their newest items in the order of emission, until
// Deal moves them to the builders of their channels.
//
// Writing to hundreds of builders in turn misses the processor's cache at nearly every item, and each builder needs a
// buffer that is mostly empty. A sheaf is written at one place, and knows at the end how long each frame is.
//
// It belongs to one goroutine. Make it with NewSheaf.
type Sheaf struct {
	chunk  []byte   // the entries: channel and length in two bytes each, then the item
	filled [][]byte // the chunks before that
	parts  []part   // by channel
	used   []int    // the channels that have items
}

// A part counts the items of one channel in a sheaf.
type part struct {
	items, bytes uint32
	limit        uint32 // of bytes, for AppendShort
}

const (
	// SheafChannels is how many channels a sheaf can have, and SheafItem how many bytes an item in it.
	SheafChannels = math.MaxUint16
	SheafItem     = math.MaxUint16

	entryHead = 4
	chunkSize = 16 << 10
)

// NewSheaf returns an empty sheaf for so many channels.
func NewSheaf(channels int) *Sheaf { return &Sheaf{parts: make([]part, channels)} }

// Items returns how many items of a channel it holds.
func (s *Sheaf) Items(channel int) uint32 { return s.parts[channel].items }

// Len returns their bytes.
func (s *Sheaf) Len(channel int) int { return int(s.parts[channel].bytes) }

// Append copies an item of a channel.
func (s *Sheaf) Append(channel int, item []byte) {
	// Deal reads a whole block of the last item.
	if need := entryHead + len(item) + block; len(s.chunk)+need > cap(s.chunk) {
		if s.chunk != nil {
			s.filled = append(s.filled, s.chunk)
		}
		s.chunk = buffer(max(chunkSize, need))
	}
	s.chunk = binary.LittleEndian.AppendUint32(s.chunk, uint32(channel)|uint32(len(item))<<16)
	s.chunk = append(s.chunk, item...)
	p := &s.parts[channel]
	if p.items == 0 {
		s.used = append(s.used, channel)
	}
	p.items++
	p.bytes += uint32(len(item))
}

// Allow lets AppendShort take items of a channel, up to a Len. It must follow an Append, and holds until Deal.
func (s *Sheaf) Allow(channel, bytes int) { s.parts[channel].limit = uint32(max(0, bytes)) }

// AppendShort is Append for an item that Allow has made room for. It reports false, without a change, for
// any other item, and for one that needs a new chunk.
func (s *Sheaf) AppendShort(channel int, item []byte) bool {
	p, at := &s.parts[channel], len(s.chunk)
	end := at + entryHead + len(item)
	if int(p.bytes)+len(item) > int(p.limit) || end+block > cap(s.chunk) || len(item) > SheafItem {
		return false
	}
	s.chunk = s.chunk[:end]
	binary.LittleEndian.PutUint32(s.chunk[at:], uint32(channel)|uint32(len(item))<<16)
	if len(item) <= block && cap(item) >= block { // Builder.AppendShort is not inlined if the two share a function
		to := (*halves)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(s.chunk)), at+entryHead))
		from := (*halves)(unsafe.Pointer(unsafe.SliceData(item)))
		to.front = from.front
		to.back = from.back
	} else {
		copy(s.chunk[at+entryHead:], item)
	}
	p.items++
	p.bytes += uint32(len(item))
	return true
}

// Deal appends all items to the builders, which are listed by channel. The sheaf is empty then, and holds no buffer.
func (s *Sheaf) Deal(to []*Builder) {
	if len(s.used) == 0 {
		return
	}
	for _, channel := range s.used {
		to[channel].reserve(s.Len(channel))
		s.parts[channel] = part{}
	}
	for _, chunk := range s.filled {
		deal(chunk, to)
	}
	deal(s.chunk, to)
	clear(s.filled)
	s.chunk, s.filled, s.used = nil, s.filled[:0], s.used[:0]
}

func deal(chunk []byte, to []*Builder) {
	for at := 0; at < len(chunk); {
		head := binary.LittleEndian.Uint32(chunk[at:])
		from := at + entryHead
		at = from + int(head>>16)
		if b := to[uint16(head)]; !b.AppendShort(chunk[from:at]) {
			b.Append(chunk[from:at])
		}
	}
	Recycle(chunk)
}
