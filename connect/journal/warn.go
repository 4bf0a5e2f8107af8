package journal

import (
	"context"
	"time"

	"github.com/askback/askback/internal/base/retry"
)

// This file counts the losses of senders that have asked for no acknowledgement.

// warnOfLost logs when Stats.Lost has risen, until the context ends. A Journal runs it while it listens.
func (j *Journal) warnOfLost(ctx context.Context) {
	for pause := time.Second; retry.Sleep(ctx, pause) == nil; {
		pause = time.Second
		if j.tellLost() {
			pause = logEvery
		}
	}
}

// lastWarning ends warnOfLost, and tells what that has not.
func (j *Journal) lastWarning() {
	j.mu.Lock()
	stop := j.stopWarning
	j.stopWarning = nil
	j.mu.Unlock()
	if stop != nil {
		stop()
		j.tellLost()
	}
}

// tellLost logs the messages that were lost since its last call, and reports whether there are any.
func (j *Journal) tellLost() bool {
	lost := j.Stats().Lost
	if lost <= j.toldLost {
		return false
	}
	j.toldLost = lost
	j.guest.Warn("journal: NATS messages were lost, because the stream was full, busy or unavailable: "+
		"send them as requests, and retry those that get no +OK", "stream", j.opt.Stream, "lost so far", lost)
	return true
}
