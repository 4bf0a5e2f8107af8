package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/connect"
)

const (
	roundRows  = 8192                   // a round ends at the first commit after so many events
	briskPace  = 4 * time.Millisecond   // between two ends, if the reader has caught up
	behindPace = 100 * time.Millisecond // if it has not
	heartbeat  = time.Second            // if nothing has changed
	storedSoon = 30 * time.Second       // a run that stores no snapshots creates its slot after this
)

// A reader makes the events from a position on. After an error another one begins at the last event that was read.
type reader struct {
	*input
	db      session
	opened  time.Time // or when it began to wait for a snapshot
	started bool      // it has taken the slot
	at      Position

	queue  []queued
	taken  int
	failed error // it follows the queue

	server server
	tables []*source // by target, as are the marks of the plan
	probe  string    // the prepared one
	probed string    // its result before the tables were described

	unsent map[int]error // by target; see checkUnsent

	copier
	tying
	log
	keyArena arena
	unseen   []uint32 // transactions that were read, and that SQL may not see yet

	unflushed bool // the queue has rows that were read by SQL
	fuzzy     lsn  // before it, a table may lack a row that the log updates
	pending   int  // events since the last end
	busy      bool // the last step has left work
	endedAt   time.Time
	probeTook time.Duration
}

type queued struct {
	Event
	Position
}

func (r *reader) open(ctx context.Context) (err error) {
	r.opened = time.Now()
	if r.db, err = r.connect(ctx, "askback", false); err != nil {
		return err
	}
	r.cutting(r.db)
	r.tables, err = r.describe(ctx)
	if err != nil {
		return err
	}
	if r.startLSN == 0 || r.server.End < r.startLSN { // a promoted standby may have less
		r.startLSN = r.server.End
	}
	if strings.Contains(r.server.Synchronous, "*") {
		warn(ctx, "synchronous_standby_names has a *, so the server may take this source for a standby that has a commit: name the standbys")
	}
	return r.nameSlot(ctx)
}

func (r *reader) cutting(all ...session) {
	r.cut.Store(new(func() {
		for _, s := range all {
			_ = s.Conn().Close() // the reader gets the error
		}
	}))
}

// Read implements connect.Reader.
func (r *reader) Read(ctx context.Context, into *connect.Batch[Event, Position]) error {
	if r.taken == len(r.queue) && r.failed == nil {
		clear(r.queue)
		r.queue, r.taken = r.queue[:0], 0
		was := r.at
		r.failed = r.renew(ctx, r.step(ctx))
		if r.unflushed && r.failed == nil {
			r.failed = r.flush(ctx)
		}
		if r.unflushed {
			r.queue = nil
		}
		if err := r.awaitCommits(ctx); err != nil {
			r.queue = nil
			r.failed = cmp.Or(r.failed, err)
		}
		if len(r.queue) == 0 && r.failed == nil && (r.at.LSN != was.LSN || r.at.Plan != was.Plan || r.busy) {
			into.Skip(r.at)
		}
	}
	room, _ := into.Room()
	for ; r.taken < len(r.queue) && room > 0; r.taken, room = r.taken+1, room-1 {
		into.Add(r.queue[r.taken].Event, r.queue[r.taken].Position)
		if r.queue[r.taken].Op == End {
			r.noteEnd(r.queue[r.taken].Position)
		}
	}
	if r.taken < len(r.queue) {
		return nil
	}
	return blame(r.failed)
}

// noteEnd follows the end of a round that goes to the task.
func (r *reader) noteEnd(at Position) {
	r.caughtUp, r.renewalPause = true, minRenewalPause
	if at.LSN >= r.startLSN && r.startEnd.Load() == nil {
		r.startEnd.Store(new(at.At()))
	}
}

// Wait implements connect.Waiter.
func (r *reader) Wait(ctx context.Context) error {
	pause, blocks := 10*time.Millisecond, (chan []byte)(nil)
	if r.wire != nil {
		if pause, blocks = heartbeat, r.wire.blocks; r.started && r.mayEnd() {
			pause = time.Until(r.endedAt.Add(r.pace()))
		}
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case r.block = <-blocks:
	case <-timer.C:
	case <-ctx.Done():
	}
	return nil
}

// Close implements io.Closer.
func (r *reader) Close() error {
	r.hangUp()
	r.db.close()
	return nil
}

func (r *reader) emit(e Event) {
	r.queue = append(r.queue, queued{e, r.at})
	if r.Tie != nil {
		r.timeRound(&r.queue[len(r.queue)-1])
	}
	r.pending++
}

// edit gives the position a plan of its own, which the caller may change until the next event.
func (r *reader) edit() *plan {
	p := *r.at.Plan
	p.Marks, r.at.Plan = slices.Clone(p.Marks), &p
	return &p
}

func (r *reader) step(ctx context.Context) error {
	r.busy = false
	switch p := r.at.Plan; {
	case r.unstored.Load() != nil && time.Since(r.opened) < storedSoon, !r.started && time.Now().Before(r.renewsAt):
		return nil
	case !r.started:
		return r.start(ctx)
	case p.first(copying) >= 0:
		return r.copyChunk(ctx, r.tables[p.first(copying)])
	case p.first(due) >= 0:
		return r.beginCopy(ctx, r.tables[p.first(due)])
	case len(r.unsent) > 0 && r.at.LSN >= r.at.Until:
		return r.unsent[slices.Min(slices.Collect(maps.Keys(r.unsent)))]
	case r.wire == nil:
		r.busy = true
		return r.dial(ctx)
	}
	return r.checkEnds(ctx, r.readLog(ctx))
}

func (r *reader) start(ctx context.Context) error {
	if err := r.takeSlot(ctx); err != nil {
		return err
	}
	r.started, r.busy, r.fuzzy = true, true, r.at.Until
	r.cursor, r.probe, r.hasFollowed = r.at.After, "", true
	p := r.edit()
	p.Database, p.Next, p.Standby = r.server.Database, r.server.Next, r.server.Standby
	// The first round after a start is of the present: table.Enrich waits for it.
	hasTables := slices.ContainsFunc(r.Targets, func(t Target) bool { return !t.Stream })
	if hasTables && !r.caughtUp && r.firstRoundIsPresent() {
		if err := r.stamp(ctx); err != nil {
			return err
		}
	}
	return r.review(ctx)
}

// review compares the catalog with the plan. It hangs up if a table is to be copied.
func (r *reader) review(ctx context.Context) error {
	for {
		var now string
		if r.probe != "" {
			began := time.Now()
			result := r.db.ExecPrepared(ctx, "probe", nil, nil, nil).Read()
			if result.Err != nil {
				return result.Err
			}
			if now, r.probeTook = string(result.Rows[0][0]), min(time.Since(began), 2*r.probeTook+time.Microsecond); now == r.probed {
				return nil
			}
		}
		tables, err := r.describe(ctx)
		if err != nil {
			return err
		}
		if probe := probeFor(tables); probe != r.probe { // the result of the old one says too little
			if err := r.db.Deallocate(ctx, "probe"); err != nil {
				return err
			}
			if _, err := r.db.Prepare(ctx, "probe", probe, nil); err != nil {
				return err
			}
			r.probe, r.probed = probe, ""
			continue
		}
		before := r.tables
		r.tables, r.probed = tables, now
		return r.compare(ctx, before)
	}
}

// compare takes the tables as they were described before.
func (r *reader) compare(ctx context.Context, before []*source) error {
	p := r.at.Plan
	if p.Publication != r.server.Publication {
		return gapf("publication %s is not the one that slot %s began with", r.Publication, p.Slot)
	}
	var marks []mark
	clear(r.unsent)
	for _, t := range r.tables {
		m := t.mark()
		was, known := p.markOf(t.Target)
		m.Empty = was.Empty || !known
		switch {
		case !known || was.Stage == due:
		case t.continues(was, m):
			m.From, m.Stage = was.From, was.Stage
			if err := r.checkUnsent(ctx, t, before[t.index], was, &m); err != nil {
				return err
			}
			if t.Stream && m.Stage == copying && was.Columns != m.Columns {
				warn(ctx, "the copy of table %s begins again: its primary key has changed", t.Name)
				m.Stage = due
			}
		case t.Stream:
			return gapf("table %s was replaced, or its publication was altered, so the log may lack changes for step %q", t.Name, t.Step)
		default:
			const why = "its columns, the labels of its enums, its partitions, its publication " +
				"or the type %v have changed"
			if err := r.announceCopy(ctx, t, fmt.Sprintf(why, t.Type)); err != nil {
				return err
			}
		}
		if t.Stream && r.NoCopy {
			m.Stage = copied
		}
		marks = append(marks, m)
	}
	if !slices.Equal(marks, p.Marks) {
		r.edit().Marks = marks
	}
	if r.at.Plan.first(due) >= 0 {
		r.hangUp()
	}
	return nil
}

// copyAgain gives up the rows of a table.
func (r *reader) copyAgain(ctx context.Context, t *source, why string) error {
	if err := r.announceCopy(ctx, t, why); err != nil {
		return err
	}
	r.edit().Marks[t.index].Stage = due
	r.hangUp()
	return nil
}

// fill notes that a target gets a row.
func (r *reader) fill(t *source) {
	if r.at.Plan.Marks[t.index].Empty {
		r.edit().Marks[t.index].Empty = false
	}
}

// mayEnd reports whether the events so far leave all tables as they were after one transaction.
func (r *reader) mayEnd() bool { return r.at.In == 0 && r.at.LSN >= r.at.Until && !r.unflushed }

// pace returns the least time between two ends. The probes take a tenth of the time at most.
func (r *reader) pace() time.Duration {
	switch {
	case r.pending == 0:
		return heartbeat
	case r.behind:
		return behindPace
	}
	return max(briskPace, 10*r.probeTook)
}

// end ends a round, unless the catalog has changed.
func (r *reader) end(ctx context.Context) error {
	if err := r.awaitCommits(ctx); err != nil {
		return err
	}
	if err := r.review(ctx); err != nil || r.wire == nil {
		return err
	}
	r.emit(Event{Op: End})
	r.pending, r.endedAt, r.overdue = 0, time.Now(), false
	return nil
}
