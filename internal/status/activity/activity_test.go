package activity

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The account adds up as a plain list of periods does, whoever reads it in between, and no time goes back.
func TestAccount(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	r := rand.New(rand.NewPCG(seed, 0))
	var a Account
	var now time.Time
	now = now.Add(time.Hour)
	began := now
	want, doing := map[Use]time.Duration{}, Use{Kind: Restoring}
	a.Begin(now, doing.Kind, doing.Of)
	for range 10_000 {
		d := time.Duration(r.Int64N(int64(time.Second)))
		now = now.Add(d)
		want[doing] += d
		switch r.IntN(3) {
		case 0:
			before := a.Uses(now)
			for i, u := range a.Uses(now.Add(-time.Millisecond)) { // by another goroutine, which has read the clock before
				if u.Time < before[i].Time {
					t.Fatalf("seed %d: %+v goes back to %v", seed, before[i], u.Time)
				}
			}
		case 1:
			doing = Use{Kind: Credit, Of: []string{"split", "count"}[r.IntN(2)]}
		case 2:
			doing = Use{Kind: Kinds[r.IntN(3)]}
		}
		a.Begin(now, doing.Kind, doing.Of)
	}
	var all time.Duration
	for _, u := range a.Uses(now) {
		if u.Time != want[Use{Kind: u.Kind, Of: u.Of}] {
			t.Errorf("seed %d: %v of %q took %v, want %v", seed, u.Kind, u.Of, u.Time, want[Use{Kind: u.Kind, Of: u.Of}])
		}
		all += u.Time
	}
	if all != now.Sub(began) {
		t.Errorf("seed %d: %v are accounted for, want %v", seed, all, now.Sub(began))
	}
}

// Shares are of the last seconds, not of the whole life of a task.
func TestShare(t *testing.T) {
	var a Account
	now := time.Unix(0, 0)
	a.Begin(now, Busy, "")
	for range 120 { // a minute of work
		now = now.Add(500 * time.Millisecond)
		a.Uses(now)
	}
	for range 40 { // a second of four waits for credit
		a.Begin(now, Credit, "count")
		now = now.Add(125 * time.Millisecond)
		a.Begin(now, Busy, "")
		now = now.Add(375 * time.Millisecond)
		a.Uses(now)
	}
	uses := a.Uses(now)
	if got, want := Text(uses), "busy 75 %, waits for credit of count 25 %"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	other := []Use{{Kind: Idle, Share: 0.996}, {Kind: Busy, Share: 0.004}}
	if got, want := Text(Sum(uses, other)), "idle 50 %, busy 38 %, waits for credit of count 12 %"; got != want {
		t.Errorf("both: %q, want %q", got, want)
	}
}

// BenchmarkSleep is what a task pays for the account each time it sleeps and wakes up.
func BenchmarkSleep(b *testing.B) {
	var a Account
	now := time.Now()
	a.Begin(now, Restoring, "")
	a.Begin(now, Idle, "")
	for b.Loop() {
		now = now.Add(time.Microsecond)
		a.Begin(now, Credit, "count")
		now = now.Add(time.Microsecond)
		a.Begin(now, Busy, "")
	}
}
