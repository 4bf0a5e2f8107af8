// Package activity holds what tasks do with their time: work, wait for input, or wait for something that holds them back. It has no
// clock and no goroutine. Package executor keeps an Account for each task, a few times in each millisecond and never for a tuple:
//
//	var a activity.Account
//	a.Begin(now, activity.Busy, "")        // the task wakes up
//	a.Begin(now, activity.Credit, "count") // it has no credit of operator count, and sleeps
//	a.Uses(now)                            // busy 80 %, waits for credit of count 20 %
//
// All times are those of the wall: a task that waits for a processor is busy.
package activity

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/status/health"
)

// A Kind is what a task does. A kind of waiting has the name of the problem that it is when it lasts for too long.
type Kind string

// The kinds of activity.
const (
	Busy      Kind = "busy"                 // it works
	Idle      Kind = "idle"                 // there is no input, or the task has ended
	Restoring Kind = "restoring"            // it starts, or repeats the work of the incarnation before; it may wait meanwhile
	Credit         = Kind(health.Credit)    // a target has too much to consume
	Retention      = Kind(health.Retention) // it retains all that it may, until a target stores a snapshot
	Log            = Kind(health.Log)       // its output may not go before the task log has a record
	Outage         = Kind(health.Outage)    // the system outside of a spout or a Lookup is not available
	Input          = Kind(health.Input)     // input is there, and may not be consumed: a tuple before it is missing or is tried again, or another input is behind
)

// Kinds are all kinds of activity.
var Kinds = []Kind{Busy, Idle, Restoring, Credit, Retention, Log, Outage, Input}

// A Use is the time that a task has spent with one activity.
type Use struct {
	Kind  Kind          `json:"kind"`
	Of    string        `json:"of,omitempty"` // of Credit and Retention, the operator that it waits for; empty: any after it
	Time  time.Duration `json:"time"`         // since the task began in this process
	Share float64       `json:"share"`        // of the last 5 to 10 s, from 0 to 1
}

// An Account adds up the time that a task spends with each activity. The zero Account is empty. Its methods may be called from any
// goroutine.
type Account struct {
	mu    sync.Mutex
	uses  []entry
	now   int       // the present activity
	since time.Time // all time before is added up

	// The window of Share: two halves, of which the older one is complete.
	older, newer time.Time
}

type entry struct {
	Use
	older, newer time.Duration // Time at these moments
}

// half is the length of half a window.
const half = 5 * time.Second

// Begin ends the present activity and begins another one, or the same again. A moment before the last one counts as that.
func (a *Account) Begin(now time.Time, k Kind, of string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.since.IsZero() {
		a.since, a.older, a.newer = now, now, now
	}
	a.advance(now)
	for i := range a.uses { // a few
		if a.uses[i].is(k, of) {
			a.now = i
			return
		}
	}
	a.now = len(a.uses)
	a.uses = append(a.uses, entry{Use: Use{Kind: k, Of: of}})
}

func (u *Use) is(k Kind, of string) bool { return u.Kind == k && u.Of == of }

// advance adds the time until now to the present activity. Invariant: no Time goes back.
func (a *Account) advance(now time.Time) {
	if d := now.Sub(a.since); d > 0 && len(a.uses) > 0 {
		a.uses[a.now].Time += d
		a.since = now
	}
}

// Uses returns the time spent until now, the activities in the order in which they came first.
func (a *Account) Uses(now time.Time) []Use {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(now)
	all := make([]Use, len(a.uses))
	for i := range a.uses {
		u := &a.uses[i]
		if window := a.since.Sub(a.older); window > 0 {
			u.Share = math.Round(1000*float64(u.Time-u.older)/float64(window)) / 1000
		}
		all[i] = u.Use
	}
	if a.since.Sub(a.newer) >= half {
		for i := range a.uses {
			u := &a.uses[i]
			u.older, u.newer = u.newer, u.Time
		}
		a.older, a.newer = a.newer, a.since
	}
	return all
}

// Sum adds up the uses of several tasks: their times, and the means of their shares. The largest share is first.
func Sum(tasks ...[]Use) (sum []Use) {
	for _, uses := range tasks {
		for _, u := range uses {
			i := slices.IndexFunc(sum, func(s Use) bool { return s.is(u.Kind, u.Of) })
			if i < 0 {
				i = len(sum)
				sum = append(sum, Use{Kind: u.Kind, Of: u.Of})
			}
			sum[i].Time += u.Time
			sum[i].Share += u.Share / float64(len(tasks))
		}
	}
	slices.SortStableFunc(sum, func(a, b Use) int { return cmp.Compare(b.Share, a.Share) })
	return sum
}

// Text writes the shares in words, such as "busy 80 %, waits for credit of count 15 %". It leaves out those below one percent.
func Text(uses []Use) string {
	var parts []string
	for _, u := range uses {
		if u.Share < 0.01 {
			continue
		}
		parts = append(parts, fmt.Sprintf("%s %.0f %%", u.doing(), 100*u.Share))
	}
	return strings.Join(parts, ", ")
}

func (u *Use) doing() string {
	switch u.Kind {
	case Credit:
		if u.Of == "" {
			return "waits for its tuples to be processed"
		}
		return "waits for credit of " + u.Of
	case Retention:
		return "waits for snapshots of " + u.Of
	case Log:
		return "waits for its log"
	case Outage:
		return "waits for the outside"
	case Input:
		return "waits with input"
	}
	return string(u.Kind)
}
