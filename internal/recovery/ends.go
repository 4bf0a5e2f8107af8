package recovery

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// An Inlet is the target's end of a channel.
//
//	     Consumed        Accepted             Proven
//	#1 … ───┤  Ready frames  ├── hole ── Ahead ──┤ …
//
// Invariant: Stable <= Consumed <= Accepted. Frames between Consumed and Accepted wait in Ready.
// Under a strategy that asks for holes, frames above one wait in Ahead.
type Inlet struct {
	Index   Input
	Port    Port
	Source  msgid.Incarnation // the one of the source that is followed; 0: none yet
	HelloAt Tick              // when it is greeted again

	Consumed   msgid.Seq // handed to the operator
	Sum        uint32    // running checksum at Consumed
	Ended      bool      // the end mark was consumed
	Unacked    int       // bytes consumed since the last ACK
	Accepted   msgid.Seq
	Ready      Queue
	ReadyBytes int
	Ahead      Ahead
	// Proven: every tuple up to here has either arrived or is lost. Data and marks come in order,
	// so each proves that its predecessors were sent.
	Proven msgid.Seq

	// Of a Backup only:
	Answered     bool      // the source has answered this incarnation's hello
	Goal         msgid.Seq // it had sent up to here then
	Stable       msgid.Seq // covered by a durable snapshot
	Capturing    msgid.Seq // covered by the current snapshot
	capturingSum uint32
	CapturingEnd bool
}

// Push appends a frame to the ready ones.
func (in *Inlet) Push(f channel.Frame) {
	in.Ready.Push(f)
	in.ReadyBytes += f.Len()
}

// Pop takes the next ready frame.
func (in *Inlet) Pop() channel.Frame {
	in.ReadyBytes -= in.Ready.Front().Len()
	return in.Ready.Pop()
}

// Queued returns the bytes received and not consumed.
func (in *Inlet) Queued() int { return in.ReadyBytes + in.Ahead.Bytes() }

// Holes returns the tuples that are missing between Accepted and Proven.
func (in *Inlet) Holes() msgid.Ranges { return in.Ahead.Holes(in.Accepted, in.Proven) }

// An Outlet is the source's end of a channel.
type Outlet struct {
	Index  Output
	Port   Port
	Target msgid.Incarnation // the highest one of the target seen; 0: none yet
	Open   bool              // the target has reported its position; no frame is published before

	Emitted  msgid.Seq
	Sum      uint32    // running checksum at Emitted
	Released msgid.Seq // the most that was ever sent
	Consumed msgid.Seq // flow control: the target has consumed up to here
	Retained Retention

	// Of a Backup only:
	Credit      uint64            // the offset of Consumed: a frame may go if it begins less than a window above
	Stable      msgid.Seq         // covered by a durable snapshot of the target
	StableInc   msgid.Incarnation // of the target whose ACK raised Stable
	floor       msgid.Seq         // stable when this incarnation began
	saved       msgid.Seq         // emitted at the last durable snapshot
	Captured    msgid.Seq         // emitted at the current snapshot
	capturedSum uint32
	Fresh       bool // the target has reported a snapshot since the last one of this task
}

// SetConsumed sets the target's consumed position, and its offset in bytes.
func (out *Outlet) SetConsumed(s msgid.Seq) { out.Consumed, out.Credit = s, out.Retained.After(s) }

// The types that embed an end.
type (
	inlet[T any] interface {
		*T
		end() *Inlet
	}
	outlet[T any] interface {
		*T
		end() *Outlet
	}
)

func (in *Inlet) end() *Inlet    { return in }
func (out *Outlet) end() *Outlet { return out }
