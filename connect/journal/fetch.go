package journal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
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
	jsapi.Message
	described Delivery // see delivery
	prefix    string   // of the places of its values, once one is read
}

// api returns the way to the journal's stream.
func (r *receiver) api() jsapi.Stream {
	return jsapi.Stream{Conn: r.nc, Domain: r.opt.Domain, Name: r.opt.Stream, Request: r.ask}
}

func (r *receiver) ask(ctx context.Context, question *nats.Msg) (*nats.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reply, err := r.nc.RequestMsgWithContext(ctx, question)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", question.Subject, natscheck.Explain(err))
	}
	return reply, nil
}

// info returns the state of the stream, and notes how far it is.
func (r *receiver) info(ctx context.Context) (*jetstream.StreamInfo, error) {
	var info jetstream.StreamInfo
	if err := r.api().Ask(ctx, "STREAM.INFO", struct{}{}, &info); err != nil {
		return nil, err
	}
	return &info, r.settle(ctx, info.State.LastSeq)
}

// get returns one request.
func (r *receiver) get(ctx context.Context, seq uint64) (request, error) {
	m, err := r.api().Get(ctx, jsapi.Query{Seq: seq})
	if err == nil && m.Seq == 0 {
		err = fmt.Errorf("request %d is needed, and not there: %w", seq, errGone)
	}
	return request{Message: m}, err
}

// requests returns requests from first on, without a hole: two at least, unless first is last. Any
// replica may answer for many at once. It may be behind, so the leader is asked for what it lacks.
func (r *receiver) requests(ctx context.Context, first, last uint64) (got []request, err error) {
	ask := jsapi.Query{Seq: first, NextFor: ">", Batch: int(min(last-first+1, fetchRequests)), MaxBytes: fetchBytes}
	for m := range r.api().Batch(ctx, ask, askTimeout) {
		if m.Seq != first+uint64(len(got)) { // an error, or a hole
			break
		}
		if got = append(got, request{Message: m}); len(got) == ask.Batch {
			break
		}
	}
	for seq := first + uint64(len(got)); seq <= min(last, first+1); seq++ {
		m, err := r.get(ctx, seq)
		if err != nil {
			return nil, err
		}
		got = append(got, m)
	}
	return got, nil
}

// firstSince returns the first request in [from, to) that was stored at t or later; else to.
func (r *receiver) firstSince(ctx context.Context, t time.Time, from, to uint64) (uint64, error) {
	for from < to {
		middle := from + (to-from)/2
		m, err := r.get(ctx, middle)
		if err != nil {
			return 0, err
		}
		if m.Time.Before(t) {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return to, nil
}
