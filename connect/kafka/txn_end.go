package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errUnanswered reports that a request to commit may still be on its way.
var errUnanswered = errors.New("a request to commit has got no answer")

// An endWatch makes sure that no transaction follows an EndTxn without an answer.
//
// Without transaction.version 2, all transactions of a claim have one epoch. An EndTxn that was only delayed could
// then commit half of the next one. So the commit must fail even if a second EndTxn succeeds: the next Claim
// raises the epoch, which fences the first.
//
// Whether the client repeats the request depends on its version, and no option keeps it from that. So we count what
// it writes and reads. To repeat a request that a broker has refused is safe.
type endWatch struct {
	mu   sync.Mutex
	open int                     // requests without an answer
	stop context.CancelCauseFunc // of the last commit
}

var (
	_ kgo.HookBrokerWrite = (*endWatch)(nil)
	_ kgo.HookBrokerRead  = (*endWatch)(nil)
)

// commit calls end, which commits a transaction. It succeeds only if each EndTxn has had its answer.
func (e *endWatch) commit(ctx context.Context, end func(context.Context, kgo.TransactionEndTry) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	e.mu.Lock()
	e.stop = stop
	e.mu.Unlock()

	err := end(ctx, kgo.TryCommit)
	if cause := context.Cause(ctx); errors.Is(cause, errUnanswered) {
		return cause
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil && e.open > 0 {
		return errUnanswered
	}
	return err
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (e *endWatch) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key != kmsg.EndTxn.Int16() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.open++
	e.giveUp(err)
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (e *endWatch) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key != kmsg.EndTxn.Int16() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil {
		e.open--
	}
	e.giveUp(err)
}

// giveUp ends the commit at once if a connection has failed, since it cannot succeed. The caller holds mu.
func (e *endWatch) giveUp(err error) {
	if err != nil && e.stop != nil {
		e.stop(fmt.Errorf("%w: %w", errUnanswered, err))
	}
}
