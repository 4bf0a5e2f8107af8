package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/transport/jsapi"
)

// A webhook stores a request that fits into no message in parts, and then a list of their sequence
// numbers. The list stands for the request, and has its headers and its key. So a request counts
// whole or not at all, and parts without a list are passed over.
const (
	kindHeader = "Askback-Kind"
	partKind   = "part"
	listKind   = "list"
)

func (m *request) kind() string { return m.Header.Get(kindHeader) }

// widen sets the limits of a journal whose requests may have parts.
func (j *Journal) widen(given *Options, stream *jetstream.StreamConfig, maxRecord int) {
	// The server answers with a message in base64, and a leaf node closes its link at an answer above max_payload.
	if j.longest = int(j.nc.MaxPayload()) / 2; stream.MaxMsgSize > 0 {
		j.longest = min(j.longest, int(stream.MaxMsgSize)-headroom)
	}
	most, by := int64(maxRecord), sizes.Flag
	// The parts of a request that the journal cannot hold would keep all others out for a Window.
	if share := max(stream.MaxBytes/4, smallBody); stream.MaxBytes > 0 && share < most {
		most, by = share, "the journal's MaxBytes"
	}
	if given.MaxPending > 0 && given.MaxPending < most {
		most, by = given.MaxPending, "the journal's MaxPending"
	}
	if given.MaxBody > 0 {
		most, by = int64(given.MaxBody), "the journal's MaxBody"
	}
	j.opt.MaxBody, j.boundBy = int(most), by
	j.opt.MaxPending = cmp.Or(given.MaxPending, max(j.opt.MaxPending, 2*most))
}

// unlisted holds a number for each request whose parts are being written. None of them lies before it.
type unlisted struct{ floors sync.Map } // its keys are of type *uint64

func (u *unlisted) add(floor uint64) (remove func()) {
	u.floors.Store(&floor, nil)
	return func() { u.floors.Delete(&floor) }
}

// least returns the least of them and seq.
func (u *unlisted) least(seq uint64) uint64 {
	for floor := range u.floors.Range {
		seq = min(seq, *floor.(*uint64))
	}
	return seq
}

// put writes the message of a request, in parts if need be.
func (r *receiver) put(m *nats.Msg) (ack, error) {
	j := r.opened
	if len(m.Data) <= j.longest && (&nats.Msg{Header: m.Header, Data: m.Data}).Size() <= j.longest+headroom {
		return r.insist(m)
	}
	defer r.unlisted.add(r.stored.get())()
	var list []uint64
	for data := range slices.Chunk(m.Data, min(j.longest, smallBody)) {
		a, err := r.insist(&nats.Msg{Subject: r.base + partKind, Header: nats.Header{kindHeader: {partKind}}, Data: data})
		if err != nil {
			return ack{}, err
		}
		list = append(list, a.Sequence)
	}
	m.Subject = r.base + listKind
	m.Header.Set(kindHeader, listKind)
	m.Data, _ = json.Marshal(list) // of numbers
	return r.insist(m)
}

// insist writes a message, and again within Timeout if that cannot store a request twice. Many senders
// never retry, and a connection breaks whenever a server restarts or a JWT expires.
func (r *receiver) insist(m *nats.Msg) (ack, error) {
	repeatable := m.Header.Get(nats.MsgIdHdr) != "" || m.Header.Get(kindHeader) == partKind
	for end := time.Now().Add(r.opened.opt.Timeout); ; time.Sleep(50 * time.Millisecond) {
		if a, err := r.opened.writer.put(m); time.Now().After(end) || err != errUnsent && !(repeatable && errors.Is(err, ErrUnknown)) {
			return a, err
		}
	}
}

// parts returns the sequence numbers in a list.
func (m *request) parts() (list []uint64, err error) {
	if json.Unmarshal(m.Data, &list) != nil || len(list) == 0 {
		return nil, fmt.Errorf("%w: request %d lists no parts", errChanged, m.Seq)
	}
	return list, nil
}

// passed reports whether a reader passes over the message: a part, a loss that is known, or what is left
// of a request that an earlier topology has read and removed.
func (m *request) passed(at position) bool {
	if kind := m.kind(); kind != listKind {
		return kind == partKind || kind == lostKind && m.Seq <= at.Lost
	}
	list, err := m.parts()
	return err == nil && list[0] <= at.Removed
}

// join replaces a list by the bytes of its parts. It leaves any other request as it is.
func (r *receiver) join(ctx context.Context, m *request) error {
	if m.kind() == lostKind {
		return lostError(m.Seq)
	}
	if m.kind() != listKind {
		return nil
	}
	list, err := m.parts()
	if err != nil {
		return err
	}
	parts := make([][]byte, len(list))
	for i, seq := range list {
		got, err := r.requests(ctx, seq, seq)
		if err != nil {
			return err
		}
		if got[0].kind() == lostKind {
			return lostError(seq)
		}
		if parts[i] = got[0].Data; got[0].kind() != partKind {
			return fmt.Errorf("%w: message %d is no part of request %d", errChanged, seq, m.Seq)
		}
	}
	m.Data = slices.Concat(parts...)
	m.Header.Del(kindHeader)
	return nil
}

// needed returns the first message that a reader from a position needs: later requests may have parts before it.
func (r *receiver) needed(ctx context.Context, at position) (uint64, error) {
	first := r.unlisted.least(at.Seq) // before the lists are looked at: a request leaves it when it has one
	for seq := uint64(at.At()) + 1; ; {
		m, err := r.api().Get(ctx, jsapi.Query{Seq: seq, NextFor: r.base + listKind})
		if err != nil || m.Seq == 0 {
			return first, err
		}
		list, err := (&request{Message: m}).parts()
		if err != nil {
			return 0, err
		}
		first, seq = min(first, list[0]), m.Seq+1
	}
}
