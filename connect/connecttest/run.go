package connecttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// settings describe one run of a topology. A child process gets them as JSON.
type settings struct {
	Tasks   int  // of the connector; default 1
	Lazy    bool // no periodic snapshots
	Policy  bool // the connector's step gives up what it cannot process
	Renames int  // how often the source has got another name
	Listing bool // a task of the source passes the gate until it has listed its partitions

	// Of the cases in moves.go.
	Moves           bool   // the input has one task
	From            string // a savepoint
	Again           bool
	Rename, Renamed bool // the sink gets its second name now; has it
	Reversed        bool // the rest of the records comes last to first; see history.go
	Trouble         trouble

	log                io.Writer // nil: it is discarded
	Name, Address, Dir string
	Seed               uint64
	Seen               []bool // the records that earlier runs have brought to the output
}

func (set settings) moveOptions() (all []askback.Option) {
	if set.From != "" {
		all = append(all, askback.WithSavepoint(set.From))
	}
	if set.Again {
		all = append(all, askback.WithWriteAgain(set.sinkName()))
	}
	if set.Rename {
		all = append(all, askback.WithRenameState(settings{}.sinkName(), set.sinkName()))
	}
	return all
}

func (set settings) sinkName() string {
	if set.Renamed {
		return "renamed"
	}
	return "sink"
}

// A run is a topology under way, in this process or in a child. Its source pauses between two calls
// when it has emitted the records that are allowed, so a fault meets it in mid-stream at any speed.
type run interface {
	// allow sets how many different records may be emitted. At first it is none.
	allow(records int)
	status() status
	// stop ends the run without a drain, and waits for that. It may be repeated.
	stop()
}

// all allows all records, and the end of the input.
const all = math.MaxInt32

// A status is how a run stands.
type status struct {
	Started     bool
	Emitted     int    // different records, those of settings.Seen included
	Handled     int    // values that the connector has emitted or taken in this run, repeated ones included
	Sent, Taken uint64 // tuples, by the sources and by the sinks; a restored task may count from less
	Snapshots   uint64 // of the connector's tasks
	Holds       bool   // the sink shows nothing before a snapshot
	Problem     string // of a task of the connector
	Kind        health.Kind
	LastError   string // of a task of the connector
	GivenUp     string // why the sink has dropped a value
	Ended       bool
	Err         string // why it has failed
	Diverged    bool   // that is askback.ErrNondeterministic
}

// A probe is the suite's part of a topology.
type probe struct {
	records *records
	record  func(channel string, seq msgid.Seq, text string)
	holds   bool

	mu               sync.Mutex
	seen             []bool
	emitted, handled int
	written          msgid.Set // by the recorders
}

// tap counts a record that the source emits. Its step must be fused with the source, whose gate goes by this count.
func (p *probe) tap(text string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n, known := p.records.number[text]; known && !p.seen[n] {
		p.seen[n] = true
		p.emitted++
	}
	p.handled++
	return text
}

func (p *probe) counts() (emitted, handled int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.emitted, p.handled
}

// A local run is one in this process.
type local struct {
	probe
	sink    bool
	moves   bool // its source is never killed, and has nothing to repeat when it begins from a savepoint
	listing bool // see settings
	allowed atomic.Int64
	listed  atomic.Uint64 // with listing, a bit for each task of the source whose first listing is stored
	cancel  context.CancelFunc
	drain   chan struct{}
	drained bool // valid when it has ended
	ended   chan struct{}
	job     askback.Job

	guard   sync.Mutex
	tasks   inject.Run // nil until they start
	givenUp string
	err     error
}

func (k *connector) run(ctx context.Context, t *testing.T, set settings, of *records, record func(string, msgid.Seq, string)) *local {
	r := &local{probe: probe{records: of, record: record, seen: set.Seen}, sink: k.sink, moves: set.Moves, listing: set.Listing,
		drain: make(chan struct{}), ended: make(chan struct{})}
	for _, seen := range set.Seen {
		if seen {
			r.emitted++
		}
	}
	top := stream.New(set.Name)
	k.declare(t, top, set, &r.probe)
	every := 10 * time.Millisecond
	if set.Lazy {
		every = time.Hour
	}
	options := append(set.moveOptions(), askback.WithDrain(r.drain, patience/2))
	if set.Renames > 0 {
		options = append(options, askback.WithRenameState(sourceName(set.Renames-1), sourceName(set.Renames)))
	}
	ctx, r.cancel = context.WithCancel(ctx)
	go func() {
		defer close(r.ended)
		report, err := askback.Run(ctx, top, append(options, askback.WithJob(&r.job), askback.WithDir(set.Dir), askback.WithSnapshotEvery(every), askback.WithStopTimeout(patience/2),
			askback.WithLogger(slog.New(slog.NewTextHandler(cmp.Or(set.log, io.Discard), &slog.HandlerOptions{Level: slog.LevelDebug}))),
			askback.OnLost(r.lost),
			inject.Option[askback.Option](func(f *inject.Faults) { f.Started = append(f.Started, r.started) }))...)
		var stuck *askback.StuckError
		if ctx.Err() != nil && errors.Is(err, context.Canceled) && !errors.As(err, &stuck) {
			err = nil
		}
		r.guard.Lock()
		defer r.guard.Unlock()
		r.err, r.drained = err, report != nil && report.Drained
	}()
	t.Cleanup(r.stop)
	return r
}

// started puts the gate before the source. A restored task passes it: others wait for what it repeats. A busy task says only now
// and then that it has caught up, and an idle one at once. So it pauses after each call that brings new records.
func (r *local) started(tasks inject.Run) {
	for _, op := range tasks.Plan().Operators {
		if op.Spout != nil {
			before := make([]int, len(op.Tasks)) // records that were emitted when a task was last at the gate
			op.Spout = spout.Gate(op.Spout, func(s spout.Spout, i int) bool {
				if r.listing && r.lists(s, i) {
					return false
				}
				emitted, _ := r.counts()
				news := emitted > before[i]
				before[i] = emitted
				if open := int64(emitted) < r.allowed.Load(); open || r.moves {
					return !open
				}
				task := tasks.Tasks()[op.Tasks[i].Number]
				return news || !task.Recovering && !r.owes(i, task.Emitted)
			})
		}
	}
	r.guard.Lock()
	defer r.guard.Unlock()
	r.tasks = tasks
}

// lists reports whether a task has yet to list its partitions. One that has just listed them is not
// called again before that is stored.
func (r *local) lists(s spout.Spout, task int) bool {
	can := reading.CapabilitiesOf(s)
	if can.Sizing != nil && r.listed.Load()&(1<<task) == 0 && can.Sizing() {
		return true
	}
	r.listed.Or(1 << task)
	return false
}

// owes reports whether a drain waits for a task of the source to repeat what a killed recorder has passed on.
func (r *local) owes(task int, emitted uint64) bool {
	if !routine.Ready(r.drain) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for channel, ids := range r.written.All() {
		if channel.Source.Index == task && uint64(ids.Last()) > emitted {
			return true
		}
	}
	return false
}

func (r *local) lost(g askback.GivenUp) {
	r.guard.Lock()
	defer r.guard.Unlock()
	if r.sink {
		r.givenUp = fmt.Sprint(g.Err)
	}
}

func (r *local) allow(records int) { r.allowed.Store(int64(records)) }

func (r *local) stop() {
	r.cancel()
	<-r.ended
}

func (r *local) status() (s status) {
	s.Ended = routine.Ready(r.ended)
	r.guard.Lock()
	tasks, err := r.tasks, r.err
	s.GivenUp, s.Holds = r.givenUp, r.holds
	r.guard.Unlock()
	if err != nil {
		s.Ended, s.Err, s.Diverged = true, err.Error(), errors.Is(err, askback.ErrNondeterministic)
	}
	if s.Emitted, s.Handled = r.counts(); r.sink {
		s.Handled = 0
	}
	if s.Started = tasks != nil; !s.Started {
		return s
	}
	for n, i := range tasks.Tasks() {
		source := tasks.Plan().Tasks[n].Operator.Spout != nil
		if source {
			s.Sent += i.Emitted
		} else {
			s.Taken += i.Consumed
		}
		if source == r.sink {
			continue
		}
		s.Snapshots += i.Counters.Snapshots
		s.LastError = cmp.Or(i.Error, s.LastError)
		if r.sink {
			s.Handled += int(i.Counters.Consumed)
		}
		if p := i.Problem; p != nil && p.WaitsFor == nil {
			s.Problem, s.Kind = p.Text, p.Kind
		}
	}
	return s
}

// aliases returns the tasks of the connector, or the others. The run has started.
func (r *local) aliases(connector bool) (list []msgid.Alias) {
	for _, t := range r.tasks.Plan().Tasks {
		if source := t.Operator.Spout != nil; (source != r.sink) == connector {
			list = append(list, t.Alias)
		}
	}
	return list
}
