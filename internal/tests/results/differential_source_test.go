package results

import (
	"context"
	"encoding/binary"
	"io"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// A source has a queue of values for each of its tasks. An Input of package streamtest deals values out in turn, so
// none of its tasks could be silent, or ahead of another.
type source struct {
	name     string
	queues   [][]value
	ended    map[int]bool  // by task
	closed   bool          // all tasks have ended
	bound    time.Duration // of AssignTime
	idles    bool          // it declares IdleAfter
	isolated bool          // AssignTime is an operator of its own
}

func (s *source) New() stream.Reader[value] { return &reader{from: s} }

type reader struct {
	from       *source
	task, next int
	run        int // values since the last pause
}

func (r *reader) Open(ctx bolt.Context) error {
	r.task = ctx.Task().Alias.Index
	return nil
}

func (r *reader) Next(_ context.Context, out func(value)) error {
	switch queue := r.from.queues[r.task]; {
	case r.run == 3: // a short input makes many frames
		r.run = 0
	case r.next < len(queue):
		v := queue[r.next].owned()
		r.run, r.next = r.run+1, r.next+1
		out(v)
		clear(v.Raw) // a step that keeps these bytes must have copied them
		return nil
	case r.from.closed || r.from.ended[r.task]:
		return io.EOF
	}
	return spout.ErrIdle
}

func (r *reader) Position(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(r.next)) }

func (r *reader) Seek(position []byte) error {
	n, _ := binary.Uvarint(position)
	r.next = int(n)
	return nil
}
