package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// A sighting is a message that a sink has read back.
type sighting struct {
	seq    uint64
	at     instant
	header nats.Header
}

// A block of messages is read in stripes side by side, each one message after another.
const (
	stripeLength = 8
	maxStripes   = 64
	stripesBytes = 4 << 20 // on their way at once, about: a server cuts off a client for which too much waits
)

// blockOf returns how many messages of a stream are a block.
func blockOf(state *jetstream.StreamState) uint64 {
	size := state.Bytes/max(state.Msgs, 1) + 1
	return stripeLength * min(max(stripesBytes/size, 1), maxStripes)
}

// errDenied occurs when the server does not permit the sink to read the stream back.
var errDenied = errors.New("reading is not permitted")

// getSubject is where a stream's leader answers for single messages. A consumer would be faster.
// But a replica that lags may serve it, a work queue allows no second one, and under interest
// retention it decides what is kept.
func (s *publisher) getSubject() string { return s.leader.Subject("STREAM.MSG.GET") }

// next returns the first message on a subject from a sequence number on; one with number 0 if there is none.
func (s *publisher) next(ctx context.Context, subject string, from uint64) (sighting, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	before := s.Conn.LastError()
	m, err := s.leader.Get(ctx, jsapi.Query{Seq: from, NextFor: subject})
	switch last := s.Conn.LastError(); {
	case m.Seq != 0: // headers that cannot be read are not the sink's
		if mark, ok := markOf(m.Header); wasScheduled(m.Header) && (!ok || mark.signature != s.signature) {
			m.Header = nil // they are copied from the schedule, whose publisher may have ended long ago
		}
		return sighting{m.Seq, instantOf(m.Time), m.Header}, nil
	case err == nil:
		return sighting{}, nil
	case last != before && denies(last, s.getSubject()):
		return sighting{}, errDenied
	}
	return sighting{}, fmt.Errorf("read message %d back: %w", from, err)
}

// denies reports whether an error of a connection refuses a subject. A request to it only goes unanswered.
func denies(err error, subject string) bool {
	return errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), `"`+subject+`"`)
}

// block returns the messages on a subject from one sequence number to another, in order.
func (s *publisher) block(ctx context.Context, subject string, from, to uint64) ([]sighting, error) {
	stripes := make([][]sighting, (to-from)/stripeLength+1)
	errs := make([]error, len(stripes))
	var wg sync.WaitGroup
	for i := range stripes {
		wg.Go(func() {
			first := from + uint64(i)*stripeLength
			for seq, last := first, min(first+stripeLength-1, to); seq <= last; {
				var m sighting
				if m, errs[i] = s.next(ctx, subject, seq); m.seq < seq || m.seq > last {
					return
				}
				stripes[i], seq = append(stripes[i], m), m.seq+1
			}
		})
	}
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	s.heard = time.Now()
	return slices.Concat(stripes...), nil
}

// forward reads the messages on a subject after one sequence number up to another. It yields them
// block by block, each with the last number of the block and those in it that it has not found.
// It stops without an error where reading is denied.
func (s *publisher) forward(ctx context.Context, subject string, after, to uint64, yield func(found []sighting, last uint64, holes msgid.Ranges)) error {
	for after < to && !s.denied {
		first, err := s.next(ctx, subject, after+1)
		if err != nil {
			return s.unlessDenied(err)
		}
		var found []sighting
		last := to
		if first.seq > after && first.seq <= to {
			last = min(first.seq+s.blockLength-1, to)
			if found, err = s.block(ctx, subject, first.seq, last); err != nil {
				return s.unlessDenied(err)
			}
		}
		holes := between(after, last)
		for _, m := range found {
			holes.Remove(msgid.Range{First: msgid.Seq(m.seq), Last: msgid.Seq(m.seq)})
		}
		yield(found, last, holes)
		after = last
	}
	return nil
}

// between returns the sequence numbers after one up to another.
func between(after, to uint64) (r msgid.Ranges) {
	r.Add(msgid.Range{First: msgid.Seq(after + 1), Last: msgid.Seq(to)})
	return r
}

// backward returns the newest message that is wanted; one with number 0 if there is none.
func (s *publisher) backward(ctx context.Context, state *jetstream.StreamState, wanted func(sighting) bool) (sighting, error) {
	// Steps grow, so that a stream which is mostly holes is passed quickly.
	for to, step := state.LastSeq, uint64(stripeLength); to > 0 && to >= state.FirstSeq; step *= 2 {
		var newest sighting
		after := to - min(to, step)
		err := s.forward(ctx, ">", after, to, func(found []sighting, _ uint64, _ msgid.Ranges) {
			for _, m := range found {
				if wanted(m) {
					newest = m
				}
			}
		})
		if err != nil || newest.seq != 0 {
			return newest, err
		}
		to = after
	}
	return sighting{}, nil
}
