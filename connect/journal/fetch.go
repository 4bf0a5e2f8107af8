package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/natscheck"
)

// This file asks JetStream for the requests of a webhook. A journal has no holes and no filter, so
// it needs no consumer, and nothing of the reader of package jetstream.

const (
	askTimeout    = 5 * time.Second
	fetchRequests = 256
	fetchBytes    = 2 << 20
)

var (
	errGone    = errors.New("it was deleted, purged or has expired, or a power cut has taken it")
	errChanged = errors.New("the stream was made anew, or a power cut has taken its end")
)

// A request is a message of the journal.
type request struct {
	seq       uint64
	time      time.Time
	header    nats.Header
	data      []byte
	described Delivery // see delivery
	prefix    string   // of the places of its values, once one is read
}

func (r *receiver) api(verb string) string {
	if r.opt.Domain != "" {
		return "$JS." + r.opt.Domain + ".API." + verb + "." + r.opt.Stream
	}
	return jetstream.DefaultAPIPrefix + verb + "." + r.opt.Stream
}

// ask asks the stream's leader.
func (r *receiver) ask(ctx context.Context, verb string, question, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	data, _ := json.Marshal(question) // of numbers and texts
	m, err := r.nc.RequestWithContext(ctx, r.api(verb), data)
	var refusal struct{ Error *jetstream.APIError }
	if err == nil {
		err = json.Unmarshal(m.Data, &refusal)
	}
	switch e := refusal.Error; {
	case err != nil:
		return fmt.Errorf("ask %s: %w", r.api(verb), natscheck.Explain(err))
	case e == nil:
		return json.Unmarshal(m.Data, answer)
	case e.ErrorCode == jetstream.JSErrCodeStreamNotFound:
		return fmt.Errorf("the stream is not there: %w", errGone)
	default:
		return e
	}
}

// info returns the state of the stream, and notes how far it is.
func (r *receiver) info(ctx context.Context) (*jetstream.StreamInfo, error) {
	var info jetstream.StreamInfo
	if err := r.ask(ctx, "STREAM.INFO", struct{}{}, &info); err != nil {
		return nil, err
	}
	r.stored.raise(info.State.LastSeq)
	return &info, nil
}

// get returns one request.
func (r *receiver) get(ctx context.Context, seq uint64) (request, error) {
	m, err := r.find(ctx, seq, "")
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		err = fmt.Errorf("request %d is needed, and not there: %w", seq, errGone)
	}
	return m, err
}

// find returns the first message of a subject from a sequence number on; without a subject, that of the number.
func (r *receiver) find(ctx context.Context, seq uint64, subject string) (m request, err error) {
	question := struct {
		Seq     uint64 `json:"seq"`
		Subject string `json:"next_by_subj,omitempty"`
	}{seq, subject}
	var answer struct {
		Message struct {
			Seq        uint64
			Time       time.Time
			Hdrs, Data []byte
		}
	}
	err = r.ask(ctx, "STREAM.MSG.GET", question, &answer)
	m = request{seq: answer.Message.Seq, time: answer.Message.Time, data: answer.Message.Data}
	if err == nil && len(answer.Message.Hdrs) > 0 {
		m.header, err = nats.DecodeHeadersMsg(answer.Message.Hdrs)
	}
	return m, err
}

// requests returns requests from first on, without a hole: two at least, unless first is last. Any
// replica may answer for many at once. It may be behind, so the leader is asked for what it lacks.
func (r *receiver) requests(ctx context.Context, first, last uint64) ([]request, error) {
	got := r.batch(ctx, first, int(min(last-first+1, fetchRequests)))
	for seq := first + uint64(len(got)); seq <= min(last, first+1); seq++ {
		m, err := r.get(ctx, seq)
		if err != nil {
			return nil, err
		}
		got = append(got, m)
	}
	return got, nil
}

// batch returns up to so many requests from first on, as far as they come without a fault.
func (r *receiver) batch(ctx context.Context, first uint64, most int) (got []request) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	inbox := make(chan *nats.Msg, most+1) // and the mark at the end: never full
	sub, err := r.nc.ChanSubscribe(r.nc.NewInbox(), inbox)
	if err != nil {
		return nil
	}
	defer func() { _ = sub.Unsubscribe() }()
	question := fmt.Appendf(nil, `{"seq":%d,"batch":%d,"max_bytes":%d,"next_by_subj":">"}`, first, most, fetchBytes)
	if r.nc.PublishRequest(r.api("DIRECT.GET"), sub.Subject, question) != nil {
		return nil
	}
	for len(got) < most {
		select {
		case m := <-inbox:
			seq, _ := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
			at, err := time.Parse(time.RFC3339Nano, m.Header.Get(jetstream.TimeStampHeaer))
			if err != nil || seq != first+uint64(len(got)) { // the end, a refusal or a hole
				return got
			}
			got = append(got, request{seq: seq, time: at, header: m.Header, data: m.Data})
		case <-ctx.Done():
			return got
		}
	}
	return got
}

// firstSince returns the first request in [from, to) that was stored at t or later; else to.
func (r *receiver) firstSince(ctx context.Context, t time.Time, from, to uint64) (uint64, error) {
	for from < to {
		middle := from + (to-from)/2
		m, err := r.get(ctx, middle)
		if err != nil {
			return 0, err
		}
		if m.time.Before(t) {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return to, nil
}

// purge removes the requests before a sequence number.
func (r *receiver) purge(ctx context.Context, before uint64) error {
	return r.ask(ctx, "STREAM.PURGE", jetstream.StreamPurgeRequest{Sequence: before}, &struct{}{})
}
