package recovery

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A Retention holds the frames of an output that its target may still need, oldest first. The zero Retention is empty.
//
// Each frame has an offset: how many bytes were sealed before it since this incarnation began. By offsets windows of
// bytes are measured, so they never fall.
//
// Invariant: the sequence numbers of its frames rise.
type Retention struct {
	frames []Retained // beginning at head
	head   int
	end    uint64
}

// A Retained frame is the slice that the operator's emitter sealed, not a copy.
type Retained struct {
	Frame  channel.Frame
	Offset uint64 // of its first byte
	Gate   uint64 // the order position that led to it, where order is recorded
}

// fewFrames is the length of a list that is not kept once it is empty: a plan may have thousands of quiet channels.
const fewFrames = 16

// Len returns the number of frames.
func (r *Retention) Len() int { return len(r.frames) - r.head }

// At returns the k-th frame from the oldest, which is number 0.
func (r *Retention) At(k int) *Retained { return &r.frames[r.head+k] }

// Find returns which frame holds s, or is the first one above it; Len if there is none.
func (r *Retention) Find(s msgid.Seq) int {
	live := r.frames[r.head:]
	return sort.Search(len(live), func(k int) bool { return live[k].Frame.Last() >= s })
}

// End returns the offset of the frame to come.
func (r *Retention) End() uint64 { return r.end }

// After returns the offset of the frame that holds the tuple after s, or of the next frame to be sealed.
func (r *Retention) After(s msgid.Seq) uint64 {
	if k := r.Find(s + 1); k < r.Len() {
		return r.At(k).Offset
	}
	return r.end
}

// Bytes returns how many bytes the frames have together.
func (r *Retention) Bytes() uint64 {
	if r.Len() == 0 {
		return 0
	}
	return r.end - r.At(0).Offset
}

// Push keeps a frame that was sealed.
func (r *Retention) Push(f channel.Frame, gate uint64) {
	r.frames = append(r.frames, Retained{f, r.end, gate})
	r.end += uint64(f.Len())
}

// Skip counts a frame that was sealed and need not be kept. It must not be called while any is.
func (r *Retention) Skip(f channel.Frame) { r.end += uint64(f.Len()) }

// Trim drops the frames that lie whole at or below stable, and returns how many there were. It calls free with each, which
// must not keep the pointer.
func (r *Retention) Trim(stable msgid.Seq, free func(*channel.Frame)) (n int) {
	live := r.frames[r.head:]
	for ; n < len(live) && live[n].Frame.Last() <= stable; n++ {
		free(&live[n].Frame)
		live[n] = Retained{} // or a long run would refer to them all
	}
	r.head += n
	if r.head == len(r.frames) && cap(r.frames) <= fewFrames {
		r.frames, r.head = nil, 0
	} else if r.head*2 >= len(r.frames) {
		r.frames, r.head = slices.Delete(r.frames, 0, r.head), 0
	}
	return n
}

// Size returns how many bytes Append appends at the most.
func (r *Retention) Size(from, to int) int {
	size := binary.MaxVarintLen64
	for _, f := range r.frames[r.head+from : r.head+to] {
		size += f.Frame.Len() + binary.MaxVarintLen64
	}
	return size
}

// Append appends the frames from one up to, but without, another, for Decoder.Frames to read.
func (r *Retention) Append(dst []byte, from, to int) []byte {
	frames := r.frames[r.head+from : r.head+to]
	dst = binary.AppendUvarint(slices.Grow(dst, r.Size(from, to)), uint64(len(frames)))
	for k := range frames {
		dst = stored.AppendText(dst, frames[k].Frame.Raw)
	}
	return dst
}

// Frames reads the result of Retention.Append for a port. The frames are copies. It fails at a
// frame of another plan, which its target would drop each time that it is sent. Only a log of
// format 0 can be opened with another plan.
func (d *Decoder) Frames(p Port, plan uint64) (frames []channel.Frame) {
	for range d.Uvarint() {
		f, err := channel.Decode(slices.Clone(d.Bytes(d.Uvarint())))
		if err == nil && f.Plan != plan {
			err = fmt.Errorf("a frame is of plan %016x, not of %016x", f.Plan, plan)
		}
		if err != nil {
			d.failf("retained frames of %v: %w", p.ID, err)
			return nil
		}
		frames = append(frames, f)
	}
	return frames
}

// Restore retains the frames of an earlier incarnation under the name of a new one. The frames of a port must lead without
// a hole from the stable position to the emitted one; those that have become stable are passed over.
func (r *Retention) Restore(frames []channel.Frame, p Port, inc msgid.Incarnation, stable, emitted msgid.Seq) error {
	next := stable + 1
	for _, f := range frames {
		if f.Last() <= stable {
			continue
		}
		if f.Channel != p.Number || f.First > next || f.First < next && r.Len() > 0 {
			return fmt.Errorf("a frame #%d-%d of channel %d is where #%d of %v is expected", f.First, f.Last(), f.Channel, next, p.ID)
		}
		next = f.Last() + 1
		f.Incarnation = inc
		f.WriteHeader()
		r.Push(f, 0)
	}
	if next != emitted+1 {
		return fmt.Errorf("%v is retained up to #%d, and was emitted up to #%d", p.ID, next-1, emitted)
	}
	return nil
}
