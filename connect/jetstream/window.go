package jetstream

import (
	"context"
)

// This file keeps a replay from storing a message that the stream had dropped for its Message.ID.

// pastIDs are the ids that the stream may have forgotten since a crash. A message that it had dropped
// for one of them leaves nothing to read back, so its replay would be stored.
type pastIDs struct {
	until  instant         // when the replay counts as over; 0 before the first message
	hashes map[uint64]bool // nil until a message has an ID of its own
}

// maxPastIDs bounds their number.
const maxPastIDs = 1 << 15

// wasDropped reports whether a replayed message has the ID of one that the stream had taken before the crash, and
// has forgotten since.
func (s *publisher) wasDropped(ctx context.Context, m *outgoing) bool {
	l, past := s.ledger, &s.past
	if l.Replays == 0 {
		return false
	}
	if past.until == 0 && !s.remembers(l.Replays) {
		past.until = s.now() + instant(s.window)
	}
	if s.now() > past.until {
		l.Replays, past.hashes = 0, nil
		return false
	}
	if !m.given {
		return false
	}
	if past.hashes == nil {
		s.readPastIDs(ctx)
	}
	return past.hashes[hashOfID(m.Header)]
}

// readPastIDs reads the ids since one duplicate window before the replay, as far as the stream has them. After an
// error the next message tries again.
func (s *publisher) readPastIDs(ctx context.Context) {
	info, err := s.describe(ctx)
	if err != nil {
		return
	}
	hashes, horizon := map[uint64]bool{}, s.ledger.Replays-instant(s.window)
	_, err = s.backward(ctx, &info.State, func(m sighting) bool {
		if m.at < horizon || len(hashes) == maxPastIDs {
			return true
		}
		hashes[hashOfID(m.header)] = true
		return false
	})
	if err == nil {
		s.past.hashes = hashes
	}
}
