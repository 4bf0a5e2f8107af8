package lease

import (
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A Holder renews the lease that a leader holds, every third of its TTL.
type Holder struct {
	Epoch uint64
	Fence uint64 // revision of the epoch: the condition of the leader's writes

	claim    Claim
	revision uint64    // of the lease: the condition of the next renewal
	until    time.Time // by the own monotonic clock, from the moment before the last renewal was sent
	at       time.Time // of the next renewal
	next     Request   // Wait between renewals
	deadline time.Time // of the renewal that is under way
	full     time.Time // when the last renewal was refused because the bucket has no room; zero: it was not
	err      error     // why the leadership is over
}

// every is the time between two renewals.
func (h *Holder) every() time.Duration { return h.claim.TTL / 3 }

// Next returns what to do. Over means that the leadership is over: Err returns why.
func (h *Holder) Next(now time.Time) Step {
	if h.err == nil && !now.Before(h.until) {
		h.err = fmt.Errorf("%w, or may: the lease could not be renewed for %v", cluster.ErrDeposed, h.claim.TTL)
	}
	if h.err != nil {
		return Step{Request: Over}
	}
	if h.next != Wait && !now.Before(h.deadline) {
		h.again(now)
	}
	if h.next == Wait {
		if now.Before(h.at) {
			return Step{Request: Wait, At: earlier(h.at, h.until)}
		}
		h.next, h.deadline = WriteLease, earlier(now.Add(h.every()), h.until)
	}
	return Step{Request: h.next, At: h.deadline, Revision: h.revision, Claim: h.claim}
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// holdUntil notes the end of the lease. The next renewal is due when a third of the lease has passed, however late the
// answer came: servers that sync each write may take most of that time.
func (h *Holder) holdUntil(end time.Time) {
	h.until = end
	h.next, h.at = Wait, end.Add(h.every()-h.claim.TTL)
}

// again has the lease renewed again soon.
func (h *Holder) again(now time.Time) { h.next, h.at = Wait, now.Add(h.every()/10) }

// Err returns why the leadership is over; nil before that.
func (h *Holder) Err() error { return h.err }

// Until returns when the lease ends unless it is renewed.
func (h *Holder) Until() time.Time { return h.until }

// Revision returns that of the lease, which is the condition of its release.
func (h *Holder) Revision() uint64 { return h.revision }

// LeaseWritten reports the revision of a renewal that was sent at a moment, or why it was not written.
func (h *Holder) LeaseWritten(now, sent time.Time, revision uint64, err error) {
	switch {
	case err == nil:
		h.full, h.revision = time.Time{}, revision
		h.holdUntil(sent.Add(h.claim.TTL))
	case errors.Is(err, ErrConflict):
		h.full, h.next = time.Time{}, ReadLease
	case errors.Is(err, cluster.ErrFull):
		h.full, h.next = now, ReadEpoch
	default:
		h.again(now)
	}
}

// LeaseRead reports the lease after a renewal that was refused. It may be ours, by a renewal whose answer was lost, or free,
// because the server's clock has leapt. Otherwise the leadership is over.
func (h *Holder) LeaseRead(now time.Time, v Value, err error) {
	switch {
	case err != nil:
		h.again(now)
	case !v.Gone && v.Revision > 0 && (v.Damaged != nil || v.Claim.Nonce != h.claim.Nonce):
		h.err = fmt.Errorf("%w: %.80q holds the lease", cluster.ErrDeposed, v.Claim.Name)
	case !v.Gone && v.Revision > 0 && v.Revision < h.revision: // records may be lost too: they are to be read again
		h.err = fmt.Errorf("%w, or will: the bucket has lost its newest writes", cluster.ErrDeposed)
	default:
		h.revision, h.next = v.Revision, ReadEpoch
	}
}

// Full reports whether the last renewal was refused because the bucket has no room.
func (h *Holder) Full() bool { return !h.full.IsZero() }

// EpochRead reports the epoch after a renewal that was refused. If that was for want of room, no other candidate can have written
// either, as long as the epoch is the own one: the holder goes on leading. When there is room again a candidate may take over,
// and the next renewal finds its lease.
func (h *Holder) EpochRead(now time.Time, v Value, err error) {
	if err == nil {
		h.err = Deposed(v, h.Fence)
	}
	h.again(now)
	if err == nil && h.err == nil && h.Full() {
		h.until, h.at = h.full.Add(h.claim.TTL), now.Add(h.every())
	}
}
