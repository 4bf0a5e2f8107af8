package lease

import (
	"errors"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A Candidate waits for the lease, then takes over.
//
// It takes the lease when it is free (the server lets it expire by its TTL), or when it has seen it unrenewed for its TTL.
// The latter is sooner, for the server checks once a second, and does not depend on its clock.
type Candidate struct {
	claim Claim
	next  Request
	at    time.Time // of the next request: not before
	seen  uint64    // revision of the lease
	free  time.Time // when the lease will have been unrenewed for its TTL

	revision uint64    // of the lease, for the condition of the next write
	until    time.Time // when the lease that was taken ends; by the own clock, from the moment before the write was sent
	epoch    Value     // as it was read last
	wrote    bool      // it has sent its epoch since it took the lease, and does not know the outcome
	lead     uint64    // the epoch that was written; 0 none
	fence    uint64    // and its revision
}

// NewCandidate returns a candidate. Its claim has a TTL.
func NewCandidate(c Claim) *Candidate { return &Candidate{claim: c, next: ReadLease} }

// Next returns what to do. Over means that it leads: see Holder.
func (c *Candidate) Next(now time.Time) Step {
	if c.lead > 0 {
		return Step{Request: Over}
	}
	if (c.next == ReadEpoch || c.next == WriteEpoch) && !now.Before(c.until) { // the lease has ended: another may have taken over
		c.failed(now, errHeld)
	}
	if now.Before(c.at) {
		return Step{Request: Wait, At: c.at}
	}
	s := Step{Request: c.next, Claim: c.claim}
	switch c.next {
	case WriteLease:
		s.Revision = c.revision
	case WriteEpoch:
		s.Revision = c.epoch.Revision
		s.Claim.TTL, s.Claim.Epoch = 0, c.epoch.Claim.Epoch+1
	}
	return s
}

// Wake has the lease read at once, since it has changed.
func (c *Candidate) Wake() {
	if c.next == ReadLease {
		c.at = time.Time{}
	}
}

// errHeld: another candidate holds the lease.
var errHeld = errors.New("the lease is held")

// LeaseRead reports the lease, or why it could not be read.
func (c *Candidate) LeaseRead(now time.Time, v Value, err error) {
	if err != nil {
		c.failed(now, err)
		return
	}
	c.observe(now, v)
	if now.Before(c.free) {
		c.failed(now, errHeld)
		return
	}
	c.next, c.at, c.revision = WriteLease, now, v.Revision
}

// observe notes when the lease changed last.
func (c *Candidate) observe(now time.Time, v Value) {
	if v.Gone || v.Revision == 0 {
		c.seen, c.free = v.Revision, time.Time{}
		return
	}
	if v.Revision == c.seen {
		return
	}
	ttl := v.Claim.TTL
	if v.Damaged != nil || ttl < MinTTL || ttl > MaxTTL {
		ttl = MaxTTL
	}
	c.seen, c.free = v.Revision, now.Add(ttl)
	if v.Claim.Nonce == c.claim.Nonce { // it was taken, and the answer was lost
		c.free = time.Time{}
	}
}

// LeaseWritten reports the revision of the lease that was sent at a moment, or why it was not written.
func (c *Candidate) LeaseWritten(now, sent time.Time, revision uint64, err error) {
	if err != nil {
		c.failed(now, err)
		return
	}
	c.revision, c.until, c.wrote = revision, sent.Add(c.claim.TTL), false
	c.next, c.at = ReadEpoch, now
}

// failed has the lease read again after a while.
func (c *Candidate) failed(now time.Time, err error) {
	pause := c.claim.TTL / 3
	if errors.Is(err, cluster.ErrUnknown) || errors.Is(err, ErrConflict) {
		pause = min(pause, ErrorPause)
	}
	if left := c.free.Sub(now); left > 0 && left < pause {
		pause = left
	}
	c.next, c.at = ReadLease, now.Add(max(pause, time.Millisecond))
}

// EpochRead reports the epoch, or why it could not be read. An own one of an earlier lease does not do: a candidate that has
// held the lease since may have sent its epoch, which only another revision makes fail.
func (c *Candidate) EpochRead(now time.Time, v Value, err error) {
	switch {
	case err != nil || v.Damaged != nil:
		c.at = now.Add(ErrorPause / 10)
	case c.wrote && v.Claim.Nonce == c.claim.Nonce: // it was written, and the answer was lost
		c.lead, c.fence = v.Claim.Epoch, v.Revision
	default:
		c.next, c.epoch = WriteEpoch, v
	}
}

// EpochWritten reports the revision of the epoch, or why it was not written.
func (c *Candidate) EpochWritten(now time.Time, revision uint64, err error) {
	if err != nil {
		c.next, c.at, c.wrote = ReadEpoch, now.Add(ErrorPause/10), true
		return
	}
	c.lead, c.fence = c.epoch.Claim.Epoch+1, revision
}

// Holder returns the holder of the lease, when Next has returned Over.
func (c *Candidate) Holder() *Holder {
	h := &Holder{claim: c.claim, revision: c.revision, Epoch: c.lead, Fence: c.fence}
	h.holdUntil(c.until)
	return h
}
