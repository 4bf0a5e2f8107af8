package bundlechan

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/askback/askback/channel"
)

const (
	spacing  = time.Millisecond // B3
	full     = 64 << 10         // bytes; only a bundle of one message is longer
	sumSize  = 8
	overhead = sumSize + 3*binary.MaxVarintLen32 // of a bundle of one message
)

// A bundle gathers the messages of one kind for one worker.
type bundle struct {
	p    *placement
	to   *worker
	kind channel.Kind

	mu    sync.Mutex
	bytes []byte
	due   time.Duration
	timer Timer // runs while there are bytes
}

func (b *bundle) add(now time.Duration, from, to uint64, payload []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.bytes)+overhead+len(payload) > min(full, b.p.t.limit) {
		b.leave()
	}
	first := len(b.bytes) == 0
	if first {
		b.bytes = binary.BigEndian.AppendUint64(b.bytes, b.p.sum)
	}
	for _, n := range [...]uint64{from, to, uint64(len(payload))} {
		b.bytes = binary.AppendUvarint(b.bytes, n)
	}
	b.bytes = append(b.bytes, payload...)
	switch {
	case now >= b.due:
		b.leave()
	case !first:
	case b.timer == nil:
		b.timer = b.p.t.cfg.Clock.AfterFunc(b.due-now, b.flush)
	default:
		b.timer.Reset(b.due - now)
	}
}

func (b *bundle) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.leave()
}

// leave sends the bundle, unless it is empty. The caller holds the lock.
func (b *bundle) leave() {
	if len(b.bytes) == 0 {
		return
	}
	if b.timer != nil {
		b.timer.Stop()
	}
	b.p.post(b.kind, b.to, b.bytes)
	if cap(b.bytes) > 16*full { // of one long message
		b.bytes = nil
	}
	b.bytes, b.due = b.bytes[:0], b.p.now()+spacing
}

// cut takes the first message from the rest of a bundle.
func cut(rest *[]byte) (from, to uint64, payload []byte, ok bool) {
	var head [3]uint64
	b := *rest
	for i := range head {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			return 0, 0, nil, false
		}
		head[i], b = n, b[size:]
	}
	if head[2] > uint64(len(b)) {
		return 0, 0, nil, false
	}
	*rest = b[head[2]:]
	return head[0], head[1], b[:head[2]], true
}
