package source

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/task/guard"
)

const (
	listEvery  = time.Second
	listInline = 50 * time.Millisecond // by the task's clock, in a repeatable run
	listWithin = time.Minute
)

// A lister finds the partitions of a task, and their ends. It goes on while the task is held back, so
// that the lag is true when it matters.
type lister struct {
	of      *reader
	last    news                 // without partitions; only the lister uses it
	pending atomic.Pointer[news] // it changes under the table's mu
	dueAt   time.Duration
}

// news are what listings have shown since the task has looked.
type news struct {
	found         []*partition
	forgotten     map[*partition]bool
	listed, final bool
	atOnce        int
	notes         kept
	err           error
}

func (r *reader) startLister() {
	r.lister = &lister{of: r, last: news{listed: r.listed, final: r.final, atOnce: r.atOnce, notes: r.notes}}
	if r.wake != nil && !(r.final && r.left == 0) {
		r.others.Go(func() { r.lister.run(r.ctx) })
	}
}

// news returns what is new; nil if nothing is.
func (l *lister) news() *news {
	r := l.of
	if r.wake == nil && r.task.Now() >= l.dueAt {
		l.dueAt = r.task.Now() + listInline
		l.list(r.ctx)
	}
	if l.pending.Load() == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return l.pending.Swap(nil)
}

func (l *lister) run(ctx context.Context) {
	wait := l.of.input.Can.Wait
	for outage := outagePauses(); ctx.Err() == nil; {
		began := time.Now()
		l.list(ctx)
		if err := l.last.err; err != nil {
			if !isOutage(err) {
				return
			}
			_ = outage.Wait(ctx) // the loop looks at ctx
			continue
		}
		outage.Reset()
		least := min(max(10*time.Since(began), 10*time.Millisecond), 5*listEvery) // listing takes a tenth of the time at most
		if wait == nil {
			_ = retry.Sleep(ctx, max(least, listEvery))
			continue
		}
		pause, cancel := context.WithTimeout(ctx, listEvery)
		if retry.Sleep(ctx, least) == nil && pause.Err() == nil {
			err := guard.Call(l.of.self.Alias, func() error { return wait(pause) })
			if err != nil && pause.Err() == nil {
				l.post(Known{}, Listing{}, err)
			}
		}
		cancel()
		if err := l.last.err; err != nil && !isOutage(err) {
			return
		}
	}
}

// list takes one listing.
func (l *lister) list(ctx context.Context) {
	if l.rests() {
		return
	}
	known := l.known()
	notes := l.notes(ctx, known)
	within, cancel := context.WithTimeout(context.WithValue(ctx, notesKey{}, notes), listWithin)
	defer cancel()
	var listing Listing
	err := guard.Call(l.of.self.Alias, func() (err error) {
		listing, err = l.of.input.List(within, known)
		return err
	})
	listing.notes = kept{own: notes.Own, inherited: notes.Inherited}
	if err != nil && within.Err() != nil && !notes.lifted {
		err = bolt.Outage(fmt.Errorf("no answer within %v: %w", listWithin, err))
	}
	if ctx.Err() == nil {
		l.post(known, listing, err)
	}
}

// rests takes the place of a listing if only ends have moved, so that its cost follows those.
func (l *lister) rests() bool {
	r := l.of
	if r.input.Can.Rests == nil || l.last.err != nil || r.changed.Load() {
		return false
	}
	ends, ok := r.input.Can.Rests()
	r.mu.Lock()
	defer r.mu.Unlock()
	lag := r.lag.Load()
	for name, end := range ends {
		if p := r.byName[name]; p != nil {
			r.setEnd(p, end)
		}
	}
	if r.wake != nil && r.lag.Load() != lag {
		r.wake()
	}
	return ok
}

func (l *lister) known() Known {
	r := l.of
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed.Store(false)
	k := Known{First: !l.last.listed, Positions: make(map[string]Position, len(r.byName)), Ended: map[string]bool{}, Mine: l.mine, Grouped: r.grouped}
	for name, p := range r.byName {
		if k.Positions[name] = p.at; p.ended {
			k.Ended[name] = true
		}
		if p.givenUp {
			k.givenUp = append(k.givenUp, name)
		}
	}
	return k
}

func (l *lister) mine(group string) bool {
	return Owner(group, l.of.self.Parallel) == int(l.of.self.Alias.Index)
}

// post tells the task of a listing or of its error, if either is news.
func (l *lister) post(known Known, listing Listing, err error) {
	r := l.of
	r.mu.Lock()
	defer r.mu.Unlock()
	was, lag, n := l.last, r.lag.Load(), cmp.Or(l.pending.Load(), &news{forgotten: map[*partition]bool{}})
	if err == nil {
		err = l.merge(n, known, listing)
	}
	if l.last.err = err; err == nil {
		l.last.listed, l.last.final, l.last.atOnce = true, listing.Final, min(max(0, listing.AtOnce), MaxPartitions)
		l.last.notes = listing.notes
	}
	n.notes = l.last.notes
	n.listed, n.final, n.atOnce, n.err = l.last.listed, l.last.final, l.last.atOnce, err
	same := was.listed == n.listed && was.final == n.final && was.atOnce == n.atOnce && was.err == nil && err == nil
	if !same || len(n.found)+len(n.forgotten) > 0 || !was.notes.equal(n.notes) {
		l.pending.Store(n)
	}
	sized := err == nil && !r.sized.Swap(true)
	if r.wake != nil && (l.pending.Load() != nil || sized || r.lag.Load() != lag) {
		r.wake()
	}
}

// merge brings the table's names up to date with a listing. The caller holds mu.
func (l *lister) merge(n *news, known Known, listing Listing) error {
	r := l.of
	listed := make(map[string]bool, len(listing.Partitions))
	ends, records := false, false
	for i := range listing.Partitions {
		x := &listing.Partitions[i]
		if listed[x.Name] {
			return bolt.Permanent(fmt.Errorf("partition %s is listed twice", x.Name))
		}
		listed[x.Name] = true
		at, is := known.Positions[x.Name]
		ends, records = ends || x.End > 0, records || is && at.Offset > 0
	}
	r.blind.Store(records && !ends)
	for name := range known.Ended {
		if p := r.byName[name]; p != nil && !listed[name] {
			n.forgotten[p] = true
			delete(r.byName, name)
		}
	}
	for i := range listing.Partitions {
		x := &listing.Partitions[i]
		p := r.byName[x.Name]
		if p == nil {
			group := cmp.Or(x.Group, x.Name)
			switch {
			case l.last.final && listing.Final || !l.mine(group):
				continue
			case x.Name == "" || max(len(x.Name), len(group)) > maxText:
				return bolt.Permanent(fmt.Errorf("partition %.100q: its name and its group must have 1 to %d bytes", x.Name, maxText))
			case len(r.byName) >= r.most():
				return bolt.Permanent(fmt.Errorf("a task has more than %d partitions: read fewer, or give the source more tasks", r.most()))
			}
			at := positionOf(reflect.ValueOf(x.Start).Elem())
			p = &partition{name: x.Name, group: x.Group, after: r.byName[x.After], base: at.Offset, at: at, clock: eventtime.NewClock(x.Name)}
			p.later = r.whole
			r.byName[x.Name], n.found = p, append(n.found, p)
		}
		r.setEnd(p, x.End)
	}
	r.whole = r.whole || r.input.Can.Defers == nil || !r.input.Can.Defers()
	return nil
}
