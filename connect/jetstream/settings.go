package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
)

// This file refuses streams on which the sink could lose or repeat messages without noticing.

const orRiskDuplicates = "or accept duplicates with SinkConfig.RiskDuplicates"

// mustReadBack reports whether the sink fails if it cannot find its messages again.
func (s *publisher) mustReadBack() bool {
	return !s.AtLeastOnce && !s.RiskDuplicates && s.RefusesRisks()
}

// checkSettings is called whenever the task hears of the stream, as at its start and at each snapshot.
func (s *publisher) checkSettings(c *jetstream.StreamConfig) error {
	switch {
	case c.Retention != jetstream.LimitsPolicy && s.mustReadBack():
		return fmt.Errorf("%w: it removes messages when they are consumed, so a restored sink cannot tell which it "+
			"has published: use limits retention, %s", ErrUnfit, orRiskDuplicates)
	case c.PersistMode != jetstream.DefaultPersistMode && s.RefusesRisks():
		return fmt.Errorf("%w: it has persist_mode async, so it loses acknowledged messages when its server is "+
			"killed: publish to a stream without it", ErrUnfit)
	}
	return s.fits(c)
}

// checkReadable refuses a user who may not read the stream back.
func (s *publisher) checkReadable(ctx context.Context, info *jetstream.StreamInfo) error {
	if !s.mustReadBack() {
		return nil
	}
	_, err := s.next(ctx, ">", info.State.LastSeq+1)
	if errors.Is(err, errDenied) {
		return s.unreadable()
	}
	return err
}

func (s *publisher) unreadable() error {
	return fmt.Errorf("%w: the sink may not read it back, so a restored sink cannot tell what it has published: "+
		"permit publishing to %s, %s", ErrUnfit, s.getSubject(), orRiskDuplicates)
}

// failIfUnfit ends the job if an error tells that the stream has become unfit.
func (s *publisher) failIfUnfit(err error) {
	if errors.Is(err, ErrUnfit) && s.failed == nil && s.RefusesRisks() {
		s.failed = sink.Blameless(bolt.Permanent(fmt.Errorf("jetstream: stream %s: %w", s.Stream, err)))
	}
}
