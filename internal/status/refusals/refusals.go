// Package refusals counts the requests that a source has refused, and decides when that is a problem.
// A task's executor owns the Tally. It reaches the source in the context of its calls.
package refusals

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/withhold"
)

// A Reason is why a request was refused. It is the value of a label.
type Reason string

// The reasons. The last three are also those of scanners.
const (
	Unauthorized Reason = "unauthorized" // the token or signature is wrong
	Malformed    Reason = "malformed"
	TooLarge     Reason = "too_large"
	Unavailable  Reason = "unavailable" // the journal is full, busy or away, or the receiver has panicked
	Anonymous    Reason = "anonymous"   // it has no token or signature
	Stray        Reason = "stray"       // it is no POST, or comes from a browser
	Handshake    Reason = "tls"
)

// Reasons are all of them.
var Reasons = []Reason{Unauthorized, Malformed, TooLarge, Unavailable, Anonymous, Stray, Handshake}

// A Refusal is one refused request.
type Refusal struct {
	Reason Reason
	Text   string // the cause and its remedy, without a secret
	// Stranger is its host and path if nothing shows that it was a delivery, and else "".
	Stranger string
}

// Refusals are a problem if so many deliveries are refused with none accepted between them. A sender
// that shows nothing of itself differs from a scanner only in that it repeats one path.
const (
	manyDeliveries = 3
	manyRepeats    = 10
	forgetAfter    = time.Hour
)

// A Tally is the refusals of one task in this process. It is safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	counts map[string]uint64 // by reason; nil until a source has taken it
	row    row
}

// A row is the refusals since a request was last accepted.
type row struct {
	deliveries, repeats int
	stranger            string
	since, last         time.Time // of the problem; zero: there is none
	text                string
}

// Refuse counts a refusal in a tally that was taken, and returns how many there have been for its reason.
func (t *Tally) Refuse(now time.Time, r Refusal) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[string(r.Reason)]++
	w := &t.row
	n, many := &w.deliveries, manyDeliveries
	if r.Stranger != "" {
		if n, many = &w.repeats, manyRepeats; w.stranger != r.Stranger {
			w.stranger, w.repeats = r.Stranger, 0
		}
	}
	if *n++; *n >= many {
		if now.Sub(w.last) > forgetAfter {
			w.since = now
		}
		w.last = now
		w.text = fmt.Sprintf("has refused %d requests in a row, which are lost unless their sender retries: %s",
			*n, withhold.Private(r.Text))
	}
	return t.counts[string(r.Reason)]
}

// Accept ends the problem.
func (t *Tally) Accept() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.row = row{}
}

// Problem returns the text of the problem, with the marks of package withhold; "" if there is none.
func (t *Tally) Problem(now time.Time) (text string, since time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.row.last) > forgetAfter {
		return "", time.Time{}
	}
	return t.row.text, t.row.since
}

// Counts returns the count of each reason, also of 0; nil if no source has taken the tally.
func (t *Tally) Counts() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}

type key struct{}

// With returns the context for the calls of a task.
func With(ctx context.Context, t *Tally) context.Context { return context.WithValue(ctx, key{}, t) }

// Take returns the tally of a call's task; outside of a task, a new one.
func Take(ctx context.Context) *Tally {
	t, ok := ctx.Value(key{}).(*Tally)
	if !ok {
		t = new(Tally)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]uint64{}
		for _, r := range Reasons {
			t.counts[string(r)] = 0
		}
	}
	return t
}
