package natskv

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
)

// Bounds of the writes that await their answers. A server drops what exceeds a stream's queue.
const (
	flightMessages = 256
	flightBytes    = 4 << 20
)

// JetStream's error codes.
const (
	codeTooLarge      = 10054 // above the bucket's max_value_size
	codeWrongRevision = 10071
	codeKeyInFlight   = 10164 // a replicated stream has yet to store another write of the key
)

// publish sends writes of different keys, and removes those that the bucket takes from the pending ones. It reports
// whether any key had another revision than the keeper has read.
func (k *keeper) publish(ctx context.Context, writes []write) (conflicts bool, _ error) {
	nc := k.bucket.Conn
	answers := make(chan *nats.Msg, flightMessages) // one for each write in flight: never full
	inbox := nc.NewInbox() + "."
	sub, err := nc.ChanSubscribe(inbox+"*", answers)
	if err != nil {
		return false, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	for sent := 0; sent < len(writes); {
		first := sent
		for bytes := 0; sent < len(writes) && sent-first < flightMessages && bytes < flightBytes; sent++ {
			if err := k.send(&writes[sent], inbox+strconv.Itoa(sent)); err != nil {
				return false, err
			}
			bytes += len(writes[sent].value)
		}
		for range sent - first {
			answer, err := await(ctx, answers)
			if err != nil {
				return false, err
			}
			n, err := strconv.Atoi(strings.TrimPrefix(answer.Subject, inbox))
			if err != nil || n < first || n >= sent {
				return false, jsapi.ErrUnreadable
			}
			stored, err := k.understand(&writes[n], answer)
			if err != nil {
				return false, err
			}
			conflicts = conflicts || !stored
		}
	}
	return conflicts, nil
}

func (k *keeper) send(w *write, reply string) error {
	m := &nats.Msg{Subject: k.bucket.address(w.key), Reply: reply, Data: w.value, Header: nats.Header{}}
	m.Header.Set(ownerHeader, k.held.owner)
	m.Header.Set(writerHeader, k.held.writer)
	m.Header.Set(serialHeader, strconv.FormatInt(w.serial, 10))
	if !w.puts() {
		m.Header.Set(operationHeader, opDelete)
	}
	if w.key != k.askKey {
		m.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(k.held.keys[w.key].revision, 10))
	}
	if !k.bucket.Conn.IsConnected() { // the client would keep the message, and send it when the task has ended
		return nats.ErrDisconnected
	}
	err := k.bucket.Conn.PublishMsg(m)
	if errors.Is(err, nats.ErrMaxPayload) {
		return k.tooLarge(w, "the server's max_payload")
	}
	return err
}

func await(ctx context.Context, answers <-chan *nats.Msg) (*nats.Msg, error) {
	select {
	case answer := <-answers:
		return answer, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(askTimeout):
		return nil, context.DeadlineExceeded
	}
}

// understand reads the answer to a write, and reports whether the bucket has stored it.
func (k *keeper) understand(w *write, answer *nats.Msg) (stored bool, _ error) {
	if answer.Header.Get("Status") == "503" {
		return false, errors.New("no server takes its writes")
	}
	var ack jetstream.PubAck
	err := jsapi.Decode(answer, &ack)
	refusal, refused := errors.AsType[*jetstream.APIError](err)
	switch {
	case err == nil:
		k.noteStored(w, ack.Sequence)
		return true, nil
	case !refused:
		return false, err
	case refusal.ErrorCode == codeWrongRevision, refusal.ErrorCode == codeKeyInFlight:
		return false, nil
	case refusal.ErrorCode == codeTooLarge:
		return false, k.tooLarge(w, "the bucket's max_value_size")
	}
	return false, fmt.Errorf("it refuses a write; if it is full, raise its limits: %w", err)
}

// noteStored notes a write that the bucket has taken. The follower may never read it, since others can delete or purge
// its key first, and that must count as a loss.
func (k *keeper) noteStored(w *write, seq uint64) {
	delete(k.pending, w.key)
	k.held.keys[w.key] = holding{revision: seq, live: w.puts(), own: true, serial: w.serial, sum: sumOf(w.value)}
	k.follower.expect(w.key, seq)
}

func (k *keeper) tooLarge(w *write, limit string) error {
	const what = "natskv: bucket %s: a value of %d bytes, with about 200 of headers, exceeds %s: raise that"
	return withKey(fmt.Sprintf(what, k.bucket.Name, len(w.value), limit), w.key)
}
