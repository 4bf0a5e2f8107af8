package lease

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

const ttl = 3 * time.Second

var began = time.Date(2026, 11, 21, 8, 0, 0, 0, time.UTC)

// taken returns a candidate that has just taken the lease, which it asked for at began.
func taken(t *testing.T) *Candidate {
	t.Helper()
	c := NewCandidate(Claim{Name: "a", Nonce: "1", TTL: ttl})
	c.LeaseRead(began, Value{}, nil)
	if s := c.Next(began); s.Request != WriteLease || s.Revision != 0 || s.Claim.TTL != ttl {
		t.Fatalf("a free lease leads to %+v", s)
	}
	c.LeaseWritten(began, began, 1, nil)
	return c
}

func TestCandidateLeads(t *testing.T) {
	c := taken(t)
	if s := c.Next(began); s.Request != ReadEpoch {
		t.Fatalf("%+v", s)
	}
	c.EpochRead(began, Value{Revision: 7, Claim: Claim{Name: "b", Nonce: "2", Epoch: 4}}, nil)
	if s := c.Next(began); s.Request != WriteEpoch || s.Revision != 7 || s.Claim.Epoch != 5 || s.Claim.TTL != 0 {
		t.Fatalf("%+v", s)
	}
	c.EpochWritten(began, 8, nil)
	if h := c.Holder(); c.Next(began).Request != Over || h.Epoch != 5 || h.Fence != 8 || h.Revision() != 1 {
		t.Errorf("%+v", h)
	}
}

// An epoch that was written, and whose answer was lost, is the candidate's own.
func TestCandidateFindsItsEpoch(t *testing.T) {
	c := taken(t)
	c.EpochRead(began, Value{Revision: 7, Claim: Claim{Nonce: "2", Epoch: 4}}, nil)
	c.EpochWritten(began, 0, cluster.ErrUnknown)
	now := began.Add(ErrorPause)
	if s := c.Next(now); s.Request != ReadEpoch {
		t.Fatalf("%+v", s)
	}
	c.EpochRead(now, Value{Revision: 8, Claim: Claim{Nonce: "1", Epoch: 5}}, nil)
	if h := c.Holder(); c.Next(now).Request != Over || h.Epoch != 5 || h.Fence != 8 {
		t.Errorf("%+v", h)
	}
}

// A candidate whose lease has ended before it could write the epoch does not write it: another may have taken over.
func TestCandidateTooLate(t *testing.T) {
	c := taken(t)
	late := began.Add(ttl)
	c.EpochRead(late, Value{Revision: 7, Claim: Claim{Nonce: "2", Epoch: 4}}, nil)
	if s := c.Next(late); s.Request != Wait {
		t.Errorf("after its lease it goes on with %+v", s)
	}
	c = taken(t)
	if s := c.Next(late); s.Request != Wait {
		t.Errorf("after its lease it goes on with %+v", s)
	}
}

// A lease is taken when it has not been renewed for its TTL, and not before.
func TestCandidateWaits(t *testing.T) {
	c := NewCandidate(Claim{Name: "a", Nonce: "1", TTL: ttl})
	held := Value{Revision: 3, Claim: Claim{Nonce: "2", TTL: 2 * time.Second}}
	for _, after := range []time.Duration{0, time.Second, 2*time.Second - 1} {
		c.LeaseRead(began.Add(after), held, nil)
		if s := c.Next(began.Add(after)); s.Request != Wait || s.At.After(began.Add(2*time.Second)) && after > 0 && after < 2*time.Second-1 {
			t.Errorf("after %v: %+v", after, s)
		}
	}
	c.LeaseRead(began.Add(2*time.Second), held, nil)
	if s := c.Next(began.Add(2 * time.Second)); s.Request != WriteLease || s.Revision != 3 {
		t.Errorf("%+v", s)
	}
	for _, v := range []Value{{Revision: 4, Gone: true}, {}} {
		c := NewCandidate(Claim{Name: "a", Nonce: "1", TTL: ttl})
		c.LeaseRead(began, v, nil)
		if s := c.Next(began); s.Request != WriteLease || s.Revision != v.Revision {
			t.Errorf("a free lease %+v leads to %+v", v, s)
		}
	}
	c = NewCandidate(Claim{Name: "a", Nonce: "1", TTL: ttl})
	c.LeaseRead(began, Value{Revision: 5, Damaged: errors.New("not JSON")}, nil)
	c.LeaseRead(began.Add(MaxTTL-1), Value{Revision: 5, Damaged: errors.New("not JSON")}, nil)
	if s := c.Next(began.Add(MaxTTL - 1)); s.Request != Wait {
		t.Errorf("an unreadable lease is taken early: %+v", s)
	}
}

// holder returns one whose lease was asked for at began.
func holder(t *testing.T) *Holder {
	t.Helper()
	c := taken(t)
	c.EpochRead(began, Value{}, nil)
	c.EpochWritten(began, 2, nil)
	return c.Holder()
}

func TestHolderRenews(t *testing.T) {
	h, now := holder(t), began
	for range 5 {
		s := h.Next(now)
		if s.Request != Wait || s.At.Sub(now) != ttl/3 {
			t.Fatalf("%+v", s)
		}
		now = s.At
		if s := h.Next(now); s.Request != WriteLease || s.Revision != h.Revision() {
			t.Fatalf("%+v", s)
		}
		h.LeaseWritten(now, now, h.Revision()+1, nil)
	}
}

// A candidate takes over and keeps the lease on servers that need almost a third of its TTL to sync each write.
func TestSlowWrites(t *testing.T) {
	const write = ttl * 3 / 10
	c, now := taken(t), began.Add(write)
	c.EpochRead(now, Value{}, nil)
	now = now.Add(write)
	c.EpochWritten(now, 2, nil)
	h := c.Holder()
	for now.Before(began.Add(10 * ttl)) {
		s := h.Next(now)
		if s.Request == Wait {
			now = s.At
			continue
		}
		answered := now.Add(write)
		if s.Request != WriteLease || answered.After(s.At) {
			t.Fatalf("after %v there is no time for a renewal: %+v, %v", now.Sub(began), s, h.Err())
		}
		h.LeaseWritten(answered, now, h.Revision()+1, nil)
		now = answered
	}
}

// A holder whose renewals have no answer tries again, and ends when its lease does.
func TestHolderEnds(t *testing.T) {
	h, now, tries := holder(t), began, 0
	for s := h.Next(now); s.Request != Over; s = h.Next(now) {
		if s.Request == WriteLease {
			tries++
			h.LeaseWritten(s.At, now, 0, cluster.ErrUnknown)
		}
		now = s.At
	}
	if !errors.Is(h.Err(), cluster.ErrDeposed) || now.Sub(began) != ttl || tries < 2 {
		t.Errorf("%v after %v, %d tries", h.Err(), now.Sub(began), tries)
	}
}

// A renewal that was refused is settled by reading the lease and the epoch.
func TestHolderRefused(t *testing.T) {
	at := began.Add(ttl / 3)
	refused := func() *Holder {
		h := holder(t)
		h.Next(at)
		h.LeaseWritten(at, at, 0, ErrConflict)
		if s := h.Next(at); s.Request != ReadLease {
			t.Fatalf("%+v", s)
		}
		return h
	}
	h := refused()
	h.LeaseRead(at, Value{Revision: 9, Claim: Claim{Nonce: "2"}}, nil)
	if h.Next(at).Request != Over || !errors.Is(h.Err(), cluster.ErrDeposed) {
		t.Error("it goes on though another holds the lease")
	}
	for _, own := range []Value{{Revision: 9, Claim: Claim{Nonce: "1"}}, {Revision: 9, Gone: true}, {}} {
		h := refused()
		h.LeaseRead(at, own, nil)
		if s := h.Next(at); s.Request != ReadEpoch {
			t.Fatalf("%+v: %+v", own, s)
		}
		h.EpochRead(at, Value{Revision: 2}, nil)
		soon := h.Next(at)
		if s := h.Next(soon.At); soon.Request != Wait || s.Request != WriteLease || s.Revision != own.Revision {
			t.Errorf("%+v: %+v, then %+v", own, soon, s)
		}
		h = refused()
		h.LeaseRead(at, own, nil)
		h.EpochRead(at, Value{Revision: 8, Claim: Claim{Name: "b", Epoch: 2}}, nil)
		if h.Next(at).Request != Over || !errors.Is(h.Err(), cluster.ErrDeposed) {
			t.Error("it goes on though another leads")
		}
	}
}

// A write is sent until its outcome is known.
func TestWrite(t *testing.T) {
	w, now := NewWrite(2), began
	for _, err := range []error{cluster.ErrUnknown, cluster.ErrUnknown, ErrConflict} {
		if s := w.Next(now); s.Request == Wait {
			now = s.At
		}
		if s := w.Next(now); s.Request != Store || s.Revision != 2 {
			t.Fatalf("%+v", s)
		}
		if w.Stored(now, 0, err); !errors.Is(second(w.Outcome()), cluster.ErrUnknown) {
			t.Fatalf("the outcome is %v", second(w.Outcome()))
		}
	}
	if s := w.Next(now); s.Request != ReadEpoch {
		t.Fatalf("%+v", s)
	}
	w.EpochRead(now, Value{Revision: 2}, nil) // a candidate's try was under way
	now = w.Next(now).At
	w.Stored(now, 5, nil)
	if revision, err := w.Outcome(); w.Next(now).Request != Over || revision != 5 || err != nil {
		t.Errorf("%d, %v", revision, err)
	}
	w = NewWrite(2)
	w.Stored(now, 0, ErrConflict)
	w.EpochRead(now, Value{Revision: 6}, nil)
	if _, err := w.Outcome(); w.Next(now).Request != Over || !errors.Is(err, cluster.ErrDeposed) {
		t.Errorf("%v, want ErrDeposed", err)
	}
}

func second(_ uint64, err error) error { return err }

// An epoch of the candidate's own from an earlier lease does not do: a write of the epoch by the candidate that held the lease
// in between may be on its way, and only a new revision makes it fail.
func TestCandidateWritesAnEpochForEachLease(t *testing.T) {
	c := taken(t)
	c.EpochRead(began, Value{Revision: 7, Claim: Claim{Nonce: "2", Epoch: 4}}, nil)
	c.EpochWritten(began, 0, cluster.ErrUnknown)
	late := began.Add(ttl)
	for s := c.Next(late); s.Request == Wait; s = c.Next(late) {
		late = s.At
	}
	c.LeaseRead(late, Value{Revision: 9, Gone: true}, nil)
	c.LeaseWritten(late, late, 10, nil)
	c.EpochRead(late, Value{Revision: 8, Claim: Claim{Nonce: "1", Epoch: 5}}, nil)
	if s := c.Next(late); s.Request != WriteEpoch || s.Revision != 8 || s.Claim.Epoch != 6 {
		t.Errorf("%+v", s)
	}
}

// A lease that is older than the one that was written shows that the bucket has lost its newest writes: what the leader knows
// is not what is there.
func TestHolderOfABucketThatWentBack(t *testing.T) {
	h := holder(t)
	at := began.Add(ttl / 3)
	h.Next(at)
	h.LeaseWritten(at, at, 5, nil)
	at = at.Add(ttl / 3)
	h.Next(at)
	h.LeaseWritten(at, at, 0, ErrConflict)
	h.LeaseRead(at, Value{Revision: 1, Claim: Claim{Nonce: "1"}}, nil)
	if h.Next(at).Request != Over || !errors.Is(h.Err(), cluster.ErrDeposed) {
		t.Errorf("it goes on: %v", h.Err())
	}
}

// A refusal does not settle a write that was sent before without an answer: that one may be stored yet. Only the end of the
// epoch makes it fail.
func TestWriteRefusedAfterDoubt(t *testing.T) {
	w := NewWrite(2)
	w.Stored(began, 0, cluster.ErrUnknown)
	now := w.Next(began).At
	w.Stored(now, 0, cluster.ErrFull)
	if _, err := w.Outcome(); w.Next(now).Request != Over || !errors.Is(err, cluster.ErrUnknown) || !errors.Is(err, cluster.ErrFull) {
		t.Errorf("%v, want unknown, and why", err)
	}
	w = NewWrite(2)
	w.Stored(began, 0, cluster.ErrFull)
	if _, err := w.Outcome(); errors.Is(err, cluster.ErrUnknown) || !errors.Is(err, cluster.ErrFull) {
		t.Errorf("%v, want full", err)
	}
}

// A holder whose renewals are refused for want of room leads as long as the epoch is its own: nobody else can write either.
func TestHolderOfFullBucket(t *testing.T) {
	full := fmt.Errorf("%w: no room", cluster.ErrFull)
	h, now := holder(t), began
	own := Value{Revision: h.Fence, Claim: Claim{Nonce: "1", Epoch: h.Epoch}}
	for now.Sub(began) < 10*ttl {
		s := h.Next(now)
		switch s.Request {
		case Wait:
			now = s.At
		case WriteLease:
			h.LeaseWritten(now, now, 0, full)
		case ReadEpoch:
			h.EpochRead(now, own, nil)
		default:
			t.Fatalf("after %v: %+v, %v", now.Sub(began), s, h.Err())
		}
	}
	if !h.Full() {
		t.Error("it does not show that the bucket is full")
	}
	for s := h.Next(now); s.Request != WriteLease; s = h.Next(now) { // room again, and another has taken over
		now = s.At
	}
	h.LeaseWritten(now, now, 0, ErrConflict)
	h.LeaseRead(now, Value{Revision: 9, Claim: Claim{Name: "b", Nonce: "3"}}, nil)
	if h.Next(now).Request != Over || !errors.Is(h.Err(), cluster.ErrDeposed) {
		t.Errorf("another holds the lease: %v", h.Err())
	}

	h, now = holder(t), began // the epoch cannot be read: another may have written before the bucket was full
	for s := h.Next(now); s.Request != Over; s = h.Next(now) {
		switch s.Request {
		case Wait:
			now = s.At
		case WriteLease:
			h.LeaseWritten(now, now, 0, full)
		case ReadEpoch:
			now = now.Add(100 * time.Millisecond)
			h.EpochRead(now, Value{}, cluster.ErrUnknown)
		}
		if now.Sub(began) > 2*ttl {
			t.Fatal("it leads without having seen its epoch")
		}
	}
}

// A key that does not exist, or not any more, has no claim, and one that cannot be read is damaged.
func TestRead(t *testing.T) {
	for _, test := range []struct {
		revision uint64
		gone     bool
		data     string
		name     string
		damaged  bool
	}{{0, false, "", "", false}, {3, true, "", "", false}, {4, false, `{"name":"a"}`, "a", false}, {5, false, "{", "", true}} {
		v := Read(test.revision, test.gone, []byte(test.data))
		if v.Revision != test.revision || v.Gone != test.gone || v.Claim.Name != test.name || (v.Damaged != nil) != test.damaged {
			t.Errorf("%+v is read as %+v", test, v)
		}
	}
}
