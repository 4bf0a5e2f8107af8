package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/transport/jsapi"
)

// A journal has no holes. Where the disk of a local run has damaged a message, package inventory puts
// an empty one of this kind. A reader fails there, unless a restore has told the user of the loss.
const lostKind = "lost"

var errLost = errors.New("the disk has damaged it")

// lostError returns the error of a reader that needs a lost message.
func lostError(seq uint64) error { return fmt.Errorf("message %d is needed: %w", seq, errLost) }

// lastLost returns the number of the last lost message; 0 if there is none.
func (r *receiver) lastLost(ctx context.Context) (uint64, error) {
	m, err := r.api().Get(ctx, jsapi.Query{LastFor: r.base + lostKind})
	return m.Seq, err
}

// lostAfter returns the last lost message that a reader from a position would need; 0 if there is none.
func (r *receiver) lostAfter(ctx context.Context, at position) (uint64, error) {
	last, err := r.lastLost(ctx)
	if err != nil || last <= at.Lost {
		return 0, err
	}
	if last > uint64(at.At()) {
		return last, nil
	}
	needed, err := r.needed(ctx, at) // a later request may have had a part there
	if err != nil || needed >= at.Seq || last < needed {
		return 0, err
	}
	return last, nil
}

// hasLostPart reports whether the message lists a part whose loss a position has accepted.
func (r *receiver) hasLostPart(ctx context.Context, m *request, at position) (bool, error) {
	if m.kind() != listKind || at.Lost == 0 {
		return false, nil
	}
	list, err := m.parts()
	if err != nil {
		return false, err
	}
	for _, seq := range slices.DeleteFunc(list, func(seq uint64) bool { return seq > at.Lost }) {
		part, err := r.get(ctx, seq)
		if err != nil || part.kind() == lostKind {
			return err == nil, err
		}
	}
	return false, nil
}

// proves reports whether the message of a position shows that the journal is still the same one.
func (m *request) proves(at position) bool {
	return m.Time.UnixNano() == at.Time || m.kind() == lostKind && at.Values == 0
}
