package sink

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/task/guard"
)

// A Publisher is a Conn whose Commit only stages its records, so that many commits make one file.
// The committer has them published beside later commits: when they are due, also while no value
// comes, and all of them at the end of the input and in a drain that a user has asked for.
//
// Publish may claim the task's retired cells. That would fence their takeover, so it is held until then.
type Publisher interface {
	// Due returns when Publish has something to do; the zero time if nothing is staged.
	Due() time.Time
	// Publish makes visible what is due, or all that is committed, also by earlier incarnations. It may
	// take any time. An error ends the incarnation. The other methods and Commit are called beside it.
	Publish(ctx context.Context, all bool) error
	// Full reports that so much is due that commits should wait for a Publish.
	Full() bool
	// Place names where the records are staged and published. It is stored, and shown. What follows " at "
	// names the server, whose address may change.
	Place() string
	// Patience returns the pause between two commits of a trickle. Snapshots wait for that long.
	Patience() time.Duration
}

const (
	// trickleBytes of input end a Publisher's patience. It is half of what makes a sender ask for a snapshot.
	trickleBytes = 512 << 10
	// postponeStep is how often a postponed commit looks whether the job is to stand still.
	postponeStep = 100 * time.Millisecond
)

// postpones reports whether a commit that is due waits for more records, so long after the last one has begun.
// Nobody sees a Publisher's commits, and each one is paid for. Only under a strategy that keeps ids do the other tasks
// take their snapshots without this one's.
func (c *committer) postpones(since time.Duration) bool {
	w := c.of
	if c.publisher == nil || w.move.Postpone == nil || !w.task.Strategy.KeepsIDs() {
		return false
	}
	c.mu.Lock()
	trickle := c.bytes < trickleBytes && !c.full() && c.flushed()
	c.mu.Unlock()
	return w.move.Postpone(trickle && since < c.publisher.Patience())
}

// NeedsStaging reports whether the task must find the records that its snapshot says were staged at the Publisher's
// place. A sink with a position misses that instead. Claim may call it.
func (w *Writer) NeedsStaging() bool { return w.staged && w.opt.AtLeastOnce && !w.givesStagedUp() }

// givesStagedUp reports whether the sink continues without records that it has staged and cannot publish.
func (w *Writer) givesStagedUp() bool {
	return w.opt.TakeOver || w.Pending != nil && w.Pending.Again || !w.RefusesRisks()
}

// WithoutStaged ends the remedy for such records.
const WithoutStaged = "To go on without them, start once with the sink declared TakeOver"

// stagedAt returns the place of a Publisher that may have records to publish, or else "".
func (w *Writer) stagedAt() string {
	p := w.can.Publisher
	if p == nil || w.commit != nil && !w.Away() && w.commit.published() {
		return ""
	}
	return p.Place()
}

// published reports that no record has followed a flush. It does not ask Due, which may wait for the output.
func (c *committer) published() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.flush.asked > 0 && c.flushed() && c.flush.records == c.added
}

// checkLeft refuses a sink that may have staged records at a place that it no longer has.
func (w *Writer) checkLeft(place string, positioned bool) error {
	folder, _, _ := strings.Cut(place, " at ")
	same := false
	if p := w.can.Publisher; p != nil {
		now, _, _ := strings.Cut(p.Place(), " at ")
		same = now == folder
	}
	w.staged = same && !positioned
	if place == "" || same || w.givesStagedUp() {
		return nil
	}
	left := failure.OutputLost.Errorf("sink %q has another output now, and %s", w.Step(), w.leaves(place))
	return bolt.Permanent(failure.WithRemedy(left, "Drain the job with the earlier output. "+WithoutStaged))
}

// Leaves implements savepoint.Stager.
func (w *Writer) Leaves() (advice string, staged bool) {
	if p := w.can.Publisher; p != nil {
		return w.leaves(p.Place()), w.commit != nil && w.stagedAt() != ""
	}
	return "", false
}

func (w *Writer) leaves(place string) string {
	return fmt.Sprintf("records may be staged and not published in %s, unless the job was drained there: drain it there, "+
		"or run a topology %q locally and without input, whose sink %q writes there with TakeOver, "+
		"in the same format and with the same Staging", place, w.lasting.Topology, w.Name)
}

// A flush is the wish that all records up to some count be published.
type flush struct {
	records      uint64
	asked, given int
}

// flushAll has all records committed and published before wait or done report that.
func (c *committer) flushAll() {
	if c.publisher == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flush.records, c.flush.asked = c.added, c.flush.asked+1
	routine.Wake(c.staged)
}

// flushed reports whether no flush is owed. The caller holds mu.
func (c *committer) flushed() bool { return c.flush.given == c.flush.asked }

// untilDue returns how long the staged records may wait, and whether there are any.
func (c *committer) untilDue() (time.Duration, bool) {
	if c.publisher == nil {
		return 0, false
	}
	due := c.publisher.Due()
	return time.Until(due), !due.IsZero()
}

func (c *committer) runPublisher() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		c.mu.Lock()
		failed, held := c.err != nil, c.held && c.flushed()
		c.mu.Unlock()
		switch {
		case failed:
			return
		case held:
		case c.publish():
			continue
		default:
			if left, staged := c.untilDue(); staged {
				timer.Reset(left)
			}
		}
		select {
		case <-c.staged:
		case <-timer.C:
		case <-c.ctx.Done():
			return
		}
	}
}

// release follows the takeover.
func (c *committer) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = false
	c.tends.Store(c.of.heals())
	routine.Wake(c.more)
	routine.Wake(c.staged)
}

// publish publishes, if that is due or a flush waits for it, and reports whether it has tried.
func (c *committer) publish() bool {
	c.mu.Lock()
	asked, owed := c.flush.asked, !c.flushed() && c.committed >= c.flush.records
	failed := c.err != nil
	c.mu.Unlock()
	left, staged := c.untilDue() // only now, so that it knows of the commits that a flush counts on
	if failed || !owed && (!staged || left > 0) {
		return false
	}
	var err error
	if w := c.of; staged {
		err = impatiently(c.ctx, w.Parked, func(ctx context.Context) error {
			return guard.Call(w.lasting.Alias, func() error { return c.publisher.Publish(ctx, owed) })
		})
	}
	c.mu.Lock()
	if err != nil {
		c.err = cmp.Or(c.err, fmt.Errorf("publish: %w", err))
	} else if owed {
		c.flush.given = asked
	}
	c.mu.Unlock()
	routine.Wake(c.more)
	if routine.Wake(c.less); c.wake != nil && (owed || err != nil) {
		c.wake()
	}
	return true
}

// remind asks the task for the snapshot at which a drain publishes. A committer without a goroutine
// also needs one when its records are due.
func (w *Writer) remind() {
	if w.commit.publisher == nil || w.move.Remind == nil || w.settling() {
		return
	}
	if w.commit.wake != nil {
		w.move.Settle()
	} else if left, staged := w.commit.untilDue(); staged {
		w.move.Remind(left)
	}
}

// settling reports a drain in which all is published.
func (r *Runtime) settling() bool { return r.move.Settling != nil && r.move.Settling() }
