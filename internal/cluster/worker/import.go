package worker

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// An importer gives a worker's tasks the savepoint that they begin from, and measures how far they have read.
type importer struct {
	store   *natsstore.Store // set before a task starts; nil: the job goes back to its start
	from    savepoint.Blocks // likewise: the store, or savepoint.Empty
	needed  func() bool      // nimbus may wait for the measure
	changed func()           // there is news for nimbus
	ahead   chan struct{}    // closed when all is stored that could be written ahead
	written func()           // closes it

	mu      sync.Mutex
	is      cluster.ImportStatus
	readers map[msgid.Alias]*reading
}

// A reading is one task's way through the store.
type reading struct {
	steps  []string
	blocks atomic.Uint64
}

func newImporter(needed func() bool, changed func()) *importer {
	i := &importer{needed: needed, changed: changed, ahead: make(chan struct{}), readers: map[msgid.Alias]*reading{}}
	i.written = sync.OnceFunc(func() { close(i.ahead) })
	return i
}

func (i *importer) status() *cluster.ImportStatus {
	i.mu.Lock()
	defer i.mu.Unlock()
	is := i.is
	for _, r := range i.readers {
		if is.Loaded {
			is.Blocks += r.blocks.Load()
		}
	}
	return &is
}

func (i *importer) note(f func(*cluster.ImportStatus)) {
	i.mu.Lock()
	defer i.mu.Unlock()
	f(&i.is)
}

// openStart opens the savepoint. On probation it first compares the program with the state: whatever a command has checked, the
// state may have changed since, and nobody else has run the program of a rollback. After a refusal it returns when ctx ends.
func (w *worker) openStart(ctx context.Context) (err error) {
	i, start := w.importer, w.launch.Assignment.Start
	if ctx.Err() != nil {
		return nil
	}
	if start.ID == "" {
		i.from = savepoint.Empty(w.launch.Job)
	} else {
		i.store, err = w.openStore(start.ID)
		i.from = i.store
	}
	if err != nil || !start.Probation {
		return err
	}
	was, err := readSteps(ctx, i.from, start.Tasks)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil && !errors.Is(err, natsstore.ErrGone) && !errors.Is(err, savepoint.ErrDamaged) {
		return err
	}
	changes, ok := w.compare(was, err)
	if !ok {
		<-ctx.Done()
		return nil
	}
	if start.Flush && start.Tasks > 0 {
		w.group.Go(func() { w.compareFlights(ctx) })
	} else {
		i.note(func(s *cluster.ImportStatus) { s.Changes, s.Loaded = changes, start.Choices.Restore })
	}
	if start.Tasks > 0 {
		w.group.Go(func() { i.awaitLoaded(ctx, w.launch.Assignment.Tasks) })
	}
	return nil
}

// found reports what a source loses in a restore, or a sink writes again.
func (w *worker) found(text string) {
	w.log.Warn(text)
	text = withhold.Private(status.Shorten(withhold.Passwords(text), 1000))
	w.importer.note(func(s *cluster.ImportStatus) {
		if len(s.Findings) <= cluster.MostFindings && !slices.Contains(s.Findings, text) {
			s.Findings = append(s.Findings, text)
		}
	})
}

// errNoFlush occurs where a nimbus has not seen that a savepoint needs Start.Flush.
var errNoFlush = errors.New("the savepoint holds tuples in flight, which its submission has not declared")

// compare takes the result of readSteps, and returns what becomes of the state. Or it reports to
// nimbus why the program refuses it.
func (w *worker) compare(was *savepoint.Manifest, err error) (changes string, ok bool) {
	i, start := w.importer, w.launch.Assignment.Start
	if err == nil && len(was.Flights) > 0 && !start.Flush {
		err = errNoFlush
	}
	if err == nil {
		all := task.Compare(w.plan, was, start.Choices)
		if err = all.Err(); err == nil {
			return summary(all), true
		}
	}
	i.note(func(s *cluster.ImportStatus) {
		s.Refused = status.Marked(err, status.OneLine(errors.New(strings.ReplaceAll(err.Error(), "\n", "; "))))
	})
	i.changed()
	return "", false
}

// compareFlights compares again at the end of the savepoint: only that tells what is in flight.
func (w *worker) compareFlights(ctx context.Context) {
	was, err := readSteps(ctx, w.importer.store, 0)
	if ctx.Err() != nil {
		return
	}
	if changes, ok := w.compare(was, err); ok {
		w.importer.note(func(s *cluster.ImportStatus) { s.Changes = changes })
		w.importer.changed()
	}
}

// errHeads ends a read that has all heads.
var errHeads = errors.New("all tasks have begun to write")

// readSteps returns the steps of a savepoint when so many tasks have begun it, or it is complete.
func readSteps(ctx context.Context, from savepoint.Blocks, tasks int) (*savepoint.Manifest, error) {
	var heads savepoint.Manifest
	r := savepoint.Reader{Steps: []string{}, OnHead: func(m *savepoint.Manifest) error {
		heads.Add(m)
		if tasks--; tasks == 0 {
			return errHeads
		}
		return nil
	}}
	err := r.Read(ctx, from)
	if errors.Is(err, errHeads) {
		return &heads, nil
	}
	return &r.Manifest, err
}

// summary names the changes that are worth a word.
func summary(all savepoint.Changes) string {
	var words []string
	for _, c := range all {
		if c.Action == savepoint.Kept && c.Detail == "" {
			continue
		}
		text := string(c.Action) + " " + c.Step
		if c.Detail != "" {
			text += " (" + c.Detail + ")"
		}
		words = append(words, text)
	}
	if len(words) == 0 {
		return "all state is kept"
	}
	return status.OneLine(errors.New(strings.Join(words, ", ")))
}

// Bounds of catching up. The writers go on revising, so a round ends when the tasks have what the store held at its beginning.
const (
	shortRound = 20 * time.Millisecond // what was revised in it is as soon read
	mostRounds = 8
	roundPoll  = 2 * time.Millisecond
)

// awaitLoaded reports when the tasks have read what was written ahead, and are close behind the revisions.
func (i *importer) awaitLoaded(ctx context.Context, tasks []msgid.Alias) {
	if !routine.Await(ctx, i.ahead) {
		return
	}
	for range mostRounds {
		began := time.Now()
		for _, alias := range tasks {
			if i.catchUp(ctx, alias) != nil {
				return
			}
		}
		if time.Since(began) <= shortRound {
			break
		}
	}
	i.note(func(s *cluster.ImportStatus) { s.Loaded = true })
	i.changed()
}

// catchUp waits until a task has read what the store holds for it now. Only this counts as progress: a task that follows the
// revisions would hide that another one hangs.
func (i *importer) catchUp(ctx context.Context, alias msgid.Alias) error {
	var of *reading // that the goal is for
	var goal, counted uint64
	for i.needed() {
		i.mu.Lock()
		r := i.readers[alias]
		i.mu.Unlock()
		if r != of {
			if n, err := i.store.Holds(ctx, r.steps); err == nil { // else the task meets the error too
				of, goal, counted = r, n, 0
			}
		}
		if of != nil {
			n := of.blocks.Load()
			i.note(func(s *cluster.ImportStatus) { s.Blocks += n - counted })
			if counted = n; n >= goal {
				return nil
			}
		}
		if err := retry.Sleep(ctx, roundPoll); err != nil {
			return err
		}
	}
	return nil
}

// blocksOf returns the store as one task reads it.
func (i *importer) blocksOf(alias msgid.Alias) savepoint.Blocks { return taskBlocks{i, alias} }

type taskBlocks struct {
	*importer
	alias msgid.Alias
}

// Read implements savepoint.Blocks.
func (b taskBlocks) Read(ctx context.Context, steps []string) iter.Seq2[[]byte, error] {
	if len(steps) == 0 { // the heads alone tell nothing of the task's progress
		return b.from.Read(ctx, steps)
	}
	return func(yield func([]byte, error) bool) {
		r := &reading{steps: steps}
		b.mu.Lock()
		b.readers[b.alias] = r
		b.mu.Unlock()
		for block, err := range b.from.Read(ctx, steps) {
			more := yield(block, err)
			if r.blocks.Add(1); !more {
				return
			}
		}
	}
}

// watchProbation has each change of a task on probation reported at once: the earlier program waits for the outcome.
func (w *worker) watchProbation() {
	if w.onProbation() {
		env{w}.Heartbeat()
	}
}
