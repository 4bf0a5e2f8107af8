package natsstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
)

var (
	// ErrGone occurs when the stream does not exist, or has lost blocks.
	ErrGone = errors.New("the savepoint is no longer in NATS")
	// ErrFull occurs in Put when the stream or the server has no room.
	ErrFull = errors.New("NATS has no room for the savepoint")
)

// How long an answer may take. A server that dies takes requests with it, so the first one is soon sent again.
const (
	firstPatience = 500 * time.Millisecond
	longest       = 10 * time.Second
	giveUp        = 30 * time.Second // an election of the stream's leader takes a third of that
)

// A Store is a savepoint.Store in a stream. It has no goroutine, and the connection remains the caller's.
type Store struct {
	nc   *nats.Conn
	js   jetstream.JetStream
	name Name

	asking chan struct{} // its holder owns counts
	counts counts
	census census
	window jsapi.Window
}

var _ savepoint.Store = (*Store)(nil)

// Open returns a store that another party makes. It sends nothing, so one that only puts needs no other permission.
func Open(nc *nats.Conn, name Name) (*Store, error) {
	if err := name.check(); err != nil {
		return nil, err
	}
	js := jsapi.Client(nc, name.Domain)
	s := &Store{nc: nc, js: js, name: name, asking: make(chan struct{}, 1)}
	s.census = census{turn: make(chan struct{}, 1), of: map[string][]uint64{}}
	return s, nil
}

// MaxBlock returns the size of the largest block: half the server's max_payload, so that it also fits into a message of JSON.
// It is 2 MiB at most.
func (s *Store) MaxBlock() int { return min(int(s.nc.MaxPayload())/2, heldBytes) }

// Put implements savepoint.Store. It sends the block again while no answer comes, for half a minute.
func (s *Store) Put(ctx context.Context, block []byte) error {
	if len(block) > s.MaxBlock() {
		return fmt.Errorf("write to stream %s: a block has %d bytes, and at most %d fit: raise the server's max_payload", s.name.Stream(), len(block), s.MaxBlock())
	}
	subject := s.name.inlet(tokenOf(savepoint.StepOf(block)))
	err := s.insist(ctx, func(try context.Context) error {
		waiting, stop := s.whileSending(ctx, try)
		defer stop()
		var ack struct{ Stream string }
		err := s.request(waiting, subject, block, &ack)
		if errors.Is(err, context.Canceled) {
			return context.Cause(waiting)
		}
		if err == nil && ack.Stream != s.name.Stream() {
			return final{fmt.Errorf("stream %q listens to its subject %s: delete that one", ack.Stream, subject)}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("write to stream %s: %w", s.name.Stream(), err)
	}
	return nil
}

// whileSending returns a context that outlasts a try until the server has all that was sent by then.
// On a slow link a block is still on its way, and another copy would take the link and the store's room.
func (s *Store) whileSending(ctx, try context.Context) (context.Context, func()) {
	waiting, end := context.WithCancelCause(ctx)
	stop := context.AfterFunc(try, func() {
		flushing, cancel := context.WithTimeout(waiting, longest)
		defer cancel()
		if began := time.Now(); s.nc.IsConnected() && s.nc.FlushWithContext(flushing) == nil {
			_ = retry.Sleep(waiting, min(time.Since(began), firstPatience)) // it answers the ping before it has stored the block
		}
		end(context.Cause(try))
	})
	return waiting, func() { stop(); end(nil) }
}

// A final error does not pass by itself.
type final struct{ error }

// insist calls try until it succeeds, or fails for good, with more patience each time.
func (s *Store) insist(ctx context.Context, try func(context.Context) error) error {
	for began, patience, pause := time.Now(), firstPatience, time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		limited, cancel := context.WithTimeout(ctx, patience)
		err := try(limited)
		late := limited.Err() != nil
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f, ok := errors.AsType[final](err); ok {
			return f.error
		}
		if errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, nats.ErrConnectionDraining) {
			return err
		}
		if (late || errors.Is(err, nats.ErrNoResponders)) && s.gone(ctx) {
			return ErrGone
		}
		if time.Since(began) > giveUp && errors.Is(err, errLacks) {
			return fmt.Errorf("%w: no server can read one of its blocks", ErrGone)
		}
		if time.Since(began) > giveUp {
			if denied := natscheck.Denied(s.nc); denied != nil {
				return fmt.Errorf("no answer for %v: %w; the server's last complaint: %v", giveUp, err, denied)
			}
			return fmt.Errorf("no answer for %v: %w", giveUp, natscheck.Explain(err))
		}
		if late {
			patience = min(2*patience, longest)
		}
		if retry.Sleep(ctx, pause) != nil {
			return context.Cause(ctx)
		}
	}
}

// gone reports whether the stream does not exist, and not only has no leader.
func (s *Store) gone(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, firstPatience)
	defer cancel()
	return errors.Is(s.request(ctx, s.api().Subject("STREAM.INFO"), nil, new(struct{})), final{ErrGone})
}

// request sends a request that JetStream answers with JSON.
func (s *Store) request(ctx context.Context, subject string, body []byte, answer any) error {
	m, err := s.nc.RequestWithContext(ctx, subject, body)
	if err != nil {
		return err
	}
	err = jsapi.Decode(m, answer)
	e, refused := errors.AsType[*jetstream.APIError](err)
	if !refused {
		return err
	}
	switch remedy, kind := natscheck.Lack(int(e.ErrorCode)); {
	case e.ErrorCode == jetstream.JSErrCodeStreamNotFound:
		return final{ErrGone}
	case kind == natscheck.ErrNoRoom && strings.Contains(e.Description, "maximum bytes"):
		return final{fmt.Errorf("%w: %w; it reserves up to twice the room of the task log, if the servers have that: "+
			`raise their max_file_store, or that room with "askback task-log"`, ErrFull, e)}
	case kind == natscheck.ErrNoRoom:
		return final{fmt.Errorf("%w: %w; %s", ErrFull, e, remedy)}
	case e.Code >= 500 || e.Code == 429: // no leader yet, or too much to do
		return e
	}
	return final{e}
}

// api returns the way to the stream.
func (s *Store) api() jsapi.Stream {
	return jsapi.Stream{Conn: s.nc, Domain: s.name.Domain, Name: s.name.Stream()}
}

func (s *Store) checkFormat(info *jetstream.StreamInfo) error {
	return stored.CheckStamp("the savepoint in stream "+s.name.Stream(), info.Config.Metadata[stored.Key])
}
