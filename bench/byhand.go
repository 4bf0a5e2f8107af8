package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/askback/askback/internal/tools/words"
	"github.com/askback/askback/tuple"
)

// ByHand is the program that an expert would write for all cores and this one task: goroutines that split, and goroutines that
// count, with frames of words between them in memory. It is what the engine's own work is measured against.
const ByHand = "by-hand"

// wordsByHand starts the goroutines, which end with ctx. A call of the loop has one of them split the lines, and returns how many
// words were counted since the last call.
func wordsByHand(ctx context.Context, s *Spec) (loop, error) {
	text, err := s.text()
	if err != nil {
		return nil, err
	}
	if text.Len() == 0 {
		return nil, fmt.Errorf("bench: there is no line within %d bytes of Go's own source", s.TextLimit)
	}
	h := &hand{text: text, lines: make(chan span), used: make(chan []byte, handWindow*s.Parallel)}
	for range s.Parallel {
		h.frames = append(h.frames, make(chan []byte, handWindow))
	}
	for _, frames := range h.frames {
		go h.split(ctx)
		go h.count(ctx, frames)
	}
	return func(from, to int64) int64 {
		select {
		case h.lines <- span{from, to}:
		case <-ctx.Done():
		}
		return h.counted.Swap(0)
	}, nil
}

// A hand is a word count on several goroutines.
type hand struct {
	text    *Text
	lines   chan span
	frames  []chan []byte // to each counting goroutine
	used    chan []byte   // frames to fill again
	counted atomic.Int64
}

type span struct{ from, to int64 }

// handWindow is how many frames may wait for a goroutine.
const handWindow = 16

func (h *hand) split(ctx context.Context) {
	out := make([]outlet, len(h.frames))
	send := func(i int) {
		select {
		case h.frames[i] <- out[i].frame:
		case <-ctx.Done():
		}
		out[i].frame = nil
		select {
		case used := <-h.used:
			out[i].frame = used[:0]
		default:
		}
	}
	for {
		var s span
		select {
		case s = <-h.lines:
		case <-ctx.Done():
			return
		}
		for n := s.from; n < s.to; n++ {
			for word := range words.Of(h.text.Line(int(n % int64(h.text.Len())))) {
				i := int(tuple.Hash(word) % uint64(len(out)))
				if out[i].row(word); len(out[i].frame) >= frameSize {
					send(i)
				}
			}
		}
		for i := range out {
			if len(out[i].frame) > 0 {
				send(i)
			}
		}
	}
}

func (h *hand) count(ctx context.Context, frames <-chan []byte) {
	counts := make(map[string]*int64)
	for {
		var frame []byte
		select {
		case frame = <-frames:
		case <-ctx.Done():
			return
		}
		h.counted.Add(countRows(frame, counts))
		select {
		case h.used <- frame:
		default:
		}
	}
}

const frameSize = 16 << 10

// An outlet is a frame being filled, in the form that rows of one short value have in the runtime.
type outlet struct{ frame []byte }

func (o *outlet) row(s []byte) {
	switch {
	case len(s) < 32:
		o.frame = append(o.frame, 0x91, 0xa0|byte(len(s)))
	default:
		o.frame = append(o.frame, 0x91, 0xda, 0, 0)
		binary.BigEndian.PutUint16(o.frame[len(o.frame)-2:], uint16(len(s)))
	}
	o.frame = append(o.frame, s...)
}

// rows calls yield for each row of a frame.
func rows(frame []byte, yield func(s []byte)) {
	for len(frame) > 0 {
		n, at := int(frame[1]&31), 2
		if frame[1] == 0xda {
			n, at = int(binary.BigEndian.Uint16(frame[2:])), 4
		}
		yield(frame[at : at+n])
		frame = frame[at+n:]
	}
}

// countRows adds the words of a frame to counts, and returns how many they are.
func countRows(frame []byte, counts map[string]*int64) (total int64) {
	rows(frame, func(word []byte) {
		n := counts[string(word)]
		if n == nil {
			n = new(int64)
			counts[string(word)] = n
		}
		*n++
		total++
	})
	return total
}
