package jetstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
)

// PassGone is that of reading.Capabilities.
func (t *task) PassGone(ctx context.Context) ([]string, error) {
	if t.ended() {
		return nil, nil
	}
	switch lost, err := t.passGone(ctx); {
	case err == nil: // a stream that loses its end numbers the next messages as if it had never had more
		return lost, reading.Untraced(fmt.Sprintf("any messages after the restore point that stream %s has lost in a power cut, or by going back to a backup", t.stream))
	case final(err):
		return nil, err
	default:
		return nil, bolt.Outage(err)
	}
}

// passGone returns the losses that leave a trace. After one the task has a new span, as if it began
// now at its position: the holes that a stream has then are no error.
func (t *task) passGone(ctx context.Context) (lost []string, err error) {
	leader := newStreamLeader(t.nc, t.domain, t.stream)
	info, err := leader.info(ctx)
	if err != nil {
		return nil, err
	}
	s, at, last := t.span, t.cursor, info.State.LastSeq
	if err = s.recognize(ctx, leader, info, at.next); errors.Is(err, ErrChanged) {
		s.rolls = rolls(info) && nanosOf(info.State.FirstTime) > s.witness.time // it goes on at the front
		var unread uint64                                                       // whatever its number, a message that is newer than the witness is
		if unread, err = firstSince(ctx, leader, info, time.Unix(0, s.witness.time+1)); err == nil {
			s.witness, err = leader.last(ctx, info.State)
		}
		if s.created = nanosOf(info.Created); unread <= at.next {
			at = cursor{next: unread}
		}
		for _, marks := range at.earlier { // what earlier tasks have emitted from there on were other messages
			for i := range marks {
				if marks[i].Next >= unread {
					marks[i] = position.Mark{Next: unread}
				}
			}
		}
		s.end = min(s.end, last)
		lost = append(lost, fmt.Sprintf("stream %s was made anew or went back: what it had from message %d on may be gone, and it goes on at %d", t.stream, t.next, at.next))
		if s.rolls {
			lost[0] += ", after those that expire until it reads"
		}
	}
	if err != nil {
		return nil, err
	}
	if t.ends {
		last = min(last, s.end)
	}
	known := s.holes - t.passed
	if first := info.State.FirstSeq; first > at.next {
		what := fmt.Sprintf("messages %d to %d of stream %s", at.next, min(first-1, last), t.stream)
		if s.rolls = rolls(info); s.rolls {
			what += ", and those that expire until it reads"
		}
		lost, at, known = append(lost, what), cursor{next: first, earlier: at.earlier}, 0
	}
	if err := s.count(ctx, leader, info, at.next, last); err != nil {
		return nil, err
	}
	if s.holes > known {
		lost = append(lost, fmt.Sprintf("%d of the messages %d to %d of stream %s", s.holes-known, at.next, last, t.stream))
	}
	moved := lost != nil
	if n := info.State.NumDeleted; s.holes == 0 && !leader.canListHoles(&info.State) && at.next <= last {
		lost = append(lost, fmt.Sprintf("perhaps some of the messages %d to %d of stream %s, whose %d holes are too many to list: "+
			"if it fails for them, restore with AllowGaps", at.next, last, t.stream, n))
	}
	if !moved {
		return lost, nil
	}
	within, err := leader.at(ctx, at.next)
	if err != nil {
		return nil, err
	}
	if s.start, at.passed = at.next, 0; within.seq == 0 {
		at.offset, at.loose = 0, false
	}
	t.span, t.cursor = s, at
	return lost, nil
}
