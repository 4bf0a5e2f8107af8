package follow

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/askback/askback/internal/base/routine"
)

const (
	blockSize = 64 << 10
	silence   = 2 * time.Minute // twice wal_sender_timeout, within which the server answers
)

// A wire is a connection that streams a slot.
type wire struct {
	session
	blocks chan []byte // messages, each behind its length. When it is full the server waits. It is closed after err is set.
	err    error

	received atomic.Uint64 // the end of the log that the server has last told
	asked    chan struct{} // the server wants a status
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// newWire takes a connection that has begun to stream. Confirm returns how far the slot may go on, or 0.
func newWire(s session, confirm func() lsn) *wire {
	ctx, stop := context.WithCancel(context.Background())
	w := &wire{session: s, blocks: make(chan []byte, 32), asked: make(chan struct{}, 1), stop: stop}
	w.running.Go(func() {
		w.err = w.receive(ctx)
		_ = w.Conn().Close() // a server that shuts down waits for that
		close(w.blocks)
	})
	w.running.Go(func() { w.report(ctx, confirm) })
	return w
}

func (w *wire) receive(ctx context.Context) error {
	var block []byte
	for from := w.Frontend(); ; {
		if len(block) == 0 {
			_ = w.Conn().SetReadDeadline(time.Now().Add(silence)) // Receive has the error
		}
		message, err := from.Receive()
		switch m := message.(type) {
		case nil:
			return err
		case *pgproto3.ErrorResponse:
			return pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			return errors.New("the server has ended the replication, as it does when it shuts down")
		case *pgproto3.CopyData:
			if len(m.Data) == 18 && m.Data[0] == 'k' {
				if w.received.Store(binary.BigEndian.Uint64(m.Data[1:])); m.Data[17] != 0 {
					routine.Wake(w.asked)
				}
			}
			block = append(binary.BigEndian.AppendUint32(block, uint32(len(m.Data))), m.Data...)
		}
		if len(block) == 0 || len(block) < blockSize && from.ReadBufferLen() > 0 {
			continue
		}
		select {
		case w.blocks <- slices.Clone(block):
		case <-ctx.Done():
			return ctx.Err()
		}
		if len(block) < 4<<10 { // the server sends each message alone, and waking for each costs more than decoding it
			time.Sleep(200 * time.Microsecond)
		}
		if block = block[:0]; cap(block) > 16*blockSize {
			block = nil
		}
	}
}

// report sends the status each second, also under backpressure.
//
// A server shuts down when the last status has flushed all that was sent, or has flushed nothing
// and written all. So each ends with flush 0, which pglogrepl would replace by the write position.
func (w *wire) report(ctx context.Context, confirm func() lsn) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for ask := byte(1); ; {
		var out []byte
		if flushed := uint64(confirm()); flushed != 0 {
			out = appendStatus(out, flushed, flushed, 0)
		}
		if _, err := w.Conn().Write(appendStatus(out, w.received.Load(), 0, ask)); err != nil {
			return // receive fails too
		}
		select {
		case <-tick.C:
			ask = 1
		case <-w.asked:
			ask = 0
		case <-ctx.Done():
			return
		}
	}
}

// epoch is the year 2000 in microseconds, from which the server counts.
const epoch = 946684800_000000

func appendStatus(dst []byte, written, flushed uint64, ask byte) []byte {
	dst = append(dst, 'd', 0, 0, 0, 38, 'r')
	for _, n := range []uint64{written, flushed, flushed, uint64(time.Now().UnixMicro() - epoch)} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return append(dst, ask)
}

func (w *wire) close() {
	w.stop()
	_ = w.Conn().Close() // nothing is lost
	w.running.Wait()
	w.session.close()
}
