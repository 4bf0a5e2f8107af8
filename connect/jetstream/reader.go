package jetstream

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
)

// A message is one of the stream's.
type message struct {
	subject string
	data    []byte
	header  nats.Header
	seq     uint64
	passed  uint64 // how many of the span's holes lie before it
	time    time.Time
}

// A batch is what the reader has read since the last one. After a batch with an error comes nothing more.
type batch struct {
	messages []message
	upTo     uint64 // everything up to here has been read, including what is not for us
	passed   uint64 // how many of the span's holes lie up to there
	span     span   // with what the reader has learned of the stream
	err      error
}

// Delays.
const (
	minPause  = 10 * time.Millisecond // between tries while the server is away
	maxPause  = 500 * time.Millisecond
	awayAfter = 5 * time.Second // when nothing can be read for so long, that is an outage
	lookEvery = 2 * time.Second // a busy reader looks this often how far the stream is
)

// A reader reads messages ahead of its task, in the order of their sequence numbers. Its goroutine, run, ends with
// close.
//
// It pulls from an ordinary ephemeral consumer, and makes another that begins at next whenever something is odd:
// silence, a hole in the consumer's own numbers, a server that has forgotten it. So nothing is missed or repeated.
// The client library's ordered consumer does likewise, but starts a goroutine and a large buffer for each pull, and
// passes over messages that are gone.
type reader struct {
	*input
	span    span
	next    uint64 // everything before has been handed over
	passed  uint64 // how many of the span's holes lie before next
	bytes   int    // the most that one pull asks for
	batches chan batch
	wake    func()      // tells the task of a batch
	rules   rules.Rules // of the task
	// caughtUp means that the last consumer has ended only to make way for one with filters.
	caughtUp bool
	// unbound means that nothing has been handed over of a stream that rolls, so the reading may yet begin later; see overtaken.
	unbound bool

	leader   *streamLeader
	close    func()                // ends the reader and waits for it
	answered time.Time             // when the reading was last known to work
	away     atomic.Pointer[error] // why nothing has come for a while; see awayAfter
	newest   atomic.Uint64         // the last sequence number of the stream, when it was looked at
	goal     atomic.Uint64         // the one after that, at the first look
	looked   time.Time

	needed atomic.Uint64 // messages before it are not needed any more; see Source.Purge
	purged uint64        // those before it have been removed
}

func startReader(in *input, sp span, next, passed uint64, wake func(), under rules.Rules) *reader {
	if wake == nil {
		wake = func() {}
	}
	r := &reader{
		input: in, span: sp, next: next, passed: passed, bytes: pullBytes, unbound: sp.rolls && next == sp.start,
		batches: make(chan batch, 1), wake: wake, rules: under, answered: time.Now(),
		leader: newStreamLeader(in.nc, in.domain, in.stream),
	}
	r.close = routine.Start(context.Background(), r.run)
	return r
}

// errEnded ends a reader that has handed over the last message.
var errEnded = errors.New("jetstream: ended")

// A doubt is a final error that a server may report wrongly for a while, as it starts, stops or loses the lead. It is believed
// when nothing else has been heard for so long.
type doubt struct {
	error
	lasts time.Duration
}

func (d doubt) Unwrap() error { return d.error }

func (r *reader) run(ctx context.Context) {
	var doubted time.Time // since when
	for pauses := newPauses(); ctx.Err() == nil; _ = pauses.Wait(ctx) {
		before := r.next
		err := r.read(ctx)
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			gone := fmt.Errorf("%w: stream %s is gone: %w", ErrChanged, r.stream, err)
			err = doubt{failure.WithRemedy(gone, "bring it back, or make it and "+reading.Restore), awayAfter}
		}
		var d doubt
		if !errors.As(err, &d) {
			doubted = time.Time{}
		} else if doubted.IsZero() || r.answered.After(doubted) {
			doubted = time.Now()
		}
		switch {
		case errors.Is(err, errEnded):
			return
		case final(err) && time.Since(doubted) >= d.lasts:
			_ = r.hand(ctx, batch{err: err})
			return
		case r.next > before:
			pauses.Reset()
		}
		if time.Since(r.answered) >= awayAfter {
			r.away.Store(&err)
		}
	}
}

// heard notes that the reading works: messages were handed over, or the server has none. A refusal does not count.
func (r *reader) heard() {
	r.answered = time.Now()
	r.away.Store(nil)
}

// outage returns why nothing could be read for a while; nil if all is well. The reader goes on asking.
func (r *reader) outage() error {
	err := r.away.Load()
	if err == nil {
		return nil
	}
	what := "nothing could be read"
	if errors.Is(*err, errAway) || errors.Is(*err, errSilent) || errors.Is(*err, context.DeadlineExceeded) {
		what = "the server has not answered"
	}
	return spout.Away(fmt.Errorf("stream %s: %s for %v: %w", r.stream, what, awayAfter, *err))
}

func newPauses() retry.Backoff { return retry.Backoff{Min: minPause, Max: maxPause} }

// final reports whether asking again would not help. A connection that is away, a server without a leader or a
// consumer that is forgotten are only a pause. So is a limit on consumers: those of dead tasks go by themselves.
func final(err error) bool {
	var api *jetstream.APIError
	switch {
	case errors.As(err, new(*MissingError)), errors.Is(err, ErrChanged), errors.Is(err, ErrUnfit), errors.Is(err, nats.ErrConnectionClosed):
		return true
	case errors.Is(err, jetstream.ErrConsumerNotFound), errors.Is(err, jetstream.ErrMaximumConsumersLimit):
		return false
	case errors.As(err, &api):
		return api.Code >= 400 && api.Code < 500 && api.Code != 429 // too many requests
	}
	return false
}

// read makes a consumer and pulls from it until something is odd.
func (r *reader) read(ctx context.Context) error {
	caughtUp := r.caughtUp
	r.caughtUp = false
	info, err := r.examine(ctx)
	if err != nil {
		return err
	}
	if err := r.checkHoles(ctx, info); err != nil {
		return err
	}
	c, err := r.consume(ctx, info, caughtUp)
	if err != nil {
		return err
	}
	defer c.close()
	for !c.ended() {
		r.purge(ctx)
		if err := c.pull(ctx); err != nil {
			return err
		}
		if time.Since(r.looked) >= lookEvery {
			r.look(ctx)
		}
		if err := c.keepUp(ctx); err != nil {
			return err
		}
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	return errEnded
}

var errAway = errors.New("not connected")

// examine returns the state of the stream, which must still be the one that is meant, and fit.
func (r *reader) examine(ctx context.Context) (info *jetstream.StreamInfo, err error) {
	if !r.nc.IsConnected() && !r.nc.IsClosed() {
		return nil, errAway
	}
	if info, err = r.leader.info(ctx); err != nil {
		return nil, err
	}
	r.reaches(info)
	learned := r.span
	if err := learned.recognize(ctx, r.leader, info, r.next); err != nil {
		return nil, err
	}
	if err := r.fit(info.Config); err != nil {
		return nil, fmt.Errorf("stream %s: %w", r.stream, err)
	}
	if !learned.counted {
		to := info.State.LastSeq
		if r.ends {
			to = min(to, learned.end)
		}
		if err := learned.count(ctx, r.leader, info, r.next, to); err != nil {
			return nil, err
		}
	}
	if learned == r.span {
		return info, nil
	}
	r.span = learned
	return info, r.hand(ctx, batch{span: learned}) // the position needs it, also if no message comes
}

// hand gives a batch to the task, which may take its time. It is an error when the reader is closed meanwhile.
func (r *reader) hand(ctx context.Context, b batch) error {
	for {
		select {
		case r.batches <- b:
			r.wake()
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lookEvery):
			r.look(ctx)
		}
	}
}

// look finds out how far the stream is by now. Without an answer the lag stays as it was.
func (r *reader) look(ctx context.Context) {
	if !r.nc.IsConnected() {
		return
	}
	if info, err := r.leader.info(ctx); err == nil {
		r.reaches(info)
	}
	r.looked = time.Now() // a replica delivers while there is no leader, and each pull would wait for one
}

// reaches notes how far the stream is.
func (r *reader) reaches(info *jetstream.StreamInfo) {
	r.newest.Store(info.State.LastSeq)
	r.goal.CompareAndSwap(0, info.State.LastSeq+1)
	r.looked = time.Now()
}

// purge removes the messages that are not needed any more. What cannot be removed now is removed later.
func (r *reader) purge(ctx context.Context) {
	needed := r.needed.Load()
	if needed <= r.purged {
		return
	}
	// The stream may have been made anew while the task was busy.
	if info, err := r.leader.info(ctx); err != nil || r.span.recognize(ctx, r.leader, info, r.next) != nil {
		return
	}
	for _, filter := range orAll(r.subjects) {
		if err := r.leader.Ask(ctx, "STREAM.PURGE", jetstream.StreamPurgeRequest{Subject: filter, Sequence: needed}, &struct{}{}); err != nil {
			return
		}
	}
	r.purged = needed
}
