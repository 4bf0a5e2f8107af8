package natschan

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/pieces"
	"github.com/askback/askback/msgid"
)

// A message above the server's max_payload goes in pieces, at the pace of its receiver. In one burst
// it could fill what a server holds for a client, or delay a ping for too long. The connection would
// break, and again at each resend.
const (
	pieceSize  = 256 << 10
	pieceAhead = 2 << 20 // bytes without a receipt
	probeEvery = 100 * time.Millisecond
	// After so many probes without an answer there is no receiver that could be overrun.
	mostProbes = int((pingsOut + 1) * pingInterval / probeEvery)
)

// A transfer is a long message that is being sent.
type transfer struct {
	received atomic.Uint32 // by the highest receipt
	news     chan struct{} // holds a token when that has risen
}

// sendLong sends a message in pieces, and returns when the last one is on its way.
func (e *endpoint) sendLong(kind channel.Kind, to msgid.Alias, subject string, payload []byte) error {
	p := pieces.Piece{ID: rand.Uint64(), Length: uint32(len(payload))}
	x := &transfer{news: make(chan struct{}, 1)}
	e.transfers.Store(p.ID, x)
	defer e.transfers.Delete(p.ID)
	size, paced := max(1, min(e.t.link(kind).longest(), pieceSize)-pieces.HeadSize), !e.t.mirrors(to)
	var buf []byte
	for len(payload) > 0 {
		paced = paced && e.await(x, kind, subject, p)
		if e.silent() {
			return nil
		}
		p.Data = payload[:min(size, len(payload))]
		buf = p.Append(buf[:0])
		if err := e.t.publish(kind, subject, buf); err != nil {
			return err
		}
		p.Offset, payload = p.Offset+uint32(len(p.Data)), payload[len(p.Data):]
	}
	return nil
}

// await returns when the next piece may go. It reports false if nobody answers.
func (e *endpoint) await(x *transfer, kind channel.Kind, subject string, next pieces.Piece) bool {
	for probes := 0; next.Offset >= x.received.Load()+pieceAhead; {
		select {
		case <-x.news:
		case <-time.After(probeEvery): // pieces or receipts are lost, or the receiver is a new one
			probe := pieces.Piece{Kind: pieces.Probe, ID: next.ID, Offset: next.Offset}
			if probes++; probes > mostProbes || e.silent() || e.t.publish(kind, subject, probe.Append(nil)) != nil {
				return false
			}
		}
	}
	return true
}

func (e *endpoint) silent() bool { return e.left.Load() || e.muted.Load() }

// mirrors reports whether messages to a task are only copies, for a tap or a rival: it is in this
// process, and does not hear them.
func (t *Transport) mirrors(to msgid.Alias) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for e := range t.endpoints {
		if e.self == to {
			return t.data.Opts.NoEcho
		}
	}
	return false
}

// takePiece returns the message that a piece completes; else nil.
func (in *inlet) takePiece(from msgid.Alias, subject string, p pieces.Piece) []byte {
	if p.Kind == pieces.Receipt {
		found, _ := in.of.transfers.Load(p.ID)
		if x, ok := found.(*transfer); ok && p.Offset > x.received.Load() {
			x.received.Store(p.Offset)
			select {
			case x.news <- struct{}{}:
			default:
			}
		}
		return nil
	}
	if back, err := in.of.subject(channel.Control, from); err == nil {
		receipt := pieces.Piece{Kind: pieces.Receipt, ID: p.ID, Offset: p.Offset + uint32(len(p.Data))}
		_ = in.t.publish(channel.Control, back, receipt.Append(nil)) // the sender probes
	}
	if p.Kind != pieces.Data {
		return nil
	}
	return in.joiner.Add(subject, p)
}
