package clustersim

import (
	"errors"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// The model of a worker's part in a handover, after export.go and import.go of package worker.

// Flaws of programs, given as their argument, that show only on probation.
const (
	flunks  = "flunk"  // a task fails
	refuses = "refuse" // it cannot take the state
	crashes = "crash"  // its process ends
	absent  = "absent" // its process cannot be started
	hangs   = "hang"   // it never has loaded the state
)

// flawOf returns the flaw of a program, or "".
func flawOf(args []string) string {
	if len(args) == 0 || args[0] == "complete" || args[0] == "fail" || args[0] == poisoned || args[0] == exits {
		return ""
	}
	return args[0]
}

func onProbation(s *cluster.Start) bool { return s != nil && s.Probation }

// Errors of a handover.
var (
	errNoStore  = errors.New("clustersim: the store is gone")
	errRestored = errors.New("clustersim: a task was restored")
	errFlunked  = errors.New("clustersim: the sink has seen more")
	errNotYet   = errors.New("clustersim: the store lacks something")
)

// An export is the part of a savepoint that a worker's tasks write.
type export struct {
	cluster.Export
	tasks, ahead, taken, stored int
	err                         error
}

func (x *export) status() *cluster.ExportStatus {
	switch {
	case x == nil:
		return nil
	case x.err != nil:
		return &cluster.ExportStatus{ID: x.ID, Error: x.err.Error(), Broken: true}
	}
	return &cluster.ExportStatus{ID: x.ID, Ahead: x.ahead == x.tasks, Taken: x.taken == x.tasks, Stored: x.stored == x.tasks}
}

// followExport begins, cuts or ends the export as an assignment asks.
func (wk *worker) followExport(order *cluster.Export) {
	switch {
	case order == nil:
		wk.export = nil
	case wk.export != nil && wk.export.ID == order.ID:
		wk.export.Cut = wk.export.Cut || order.Cut
	default:
		x := &export{Export: *order, tasks: len(wk.members)}
		if wk.export = x; x.tasks == 0 {
			x.err = errRestored
		}
		for _, alias := range wk.spec.Tasks() {
			if m := wk.members[alias]; m != nil {
				wk.write(x, m)
			}
		}
	}
}

// write has one task write ahead, and the rest after the cut.
func (wk *worker) write(x *export, m *member) {
	incarnation, tasks := m.incarnation, len(wk.spec.Tasks())
	count := func(n *int) {
		if *n++; *n == x.tasks {
			wk.heartbeat()
		}
	}
	var rest func()
	rest = func() {
		switch {
		case wk.export != x:
		case m.over || m.incarnation != incarnation:
			x.err = errRestored
		case !x.Cut:
			wk.soon(rest)
		default:
			moves, waits := wk.w.oracle.moves[wk.slot.Instance], wk.flight() != arrived && wk.parks(receiver.Operator)
			count(&x.taken)
			wk.put(x, func(s *store) { s.ends[m.alias], s.flight = moves, s.flight || waits }, func() { count(&x.stored) })
		}
	}
	if !m.begun {
		x.err = errRestored
		return
	}
	wk.put(x, func(s *store) { s.tasks, s.heads[m.alias] = tasks, true }, func() { count(&x.ahead); rest() })
}

// soon has the worker do something after the time of a small job.
func (wk *worker) soon(do func()) { wk.after(wk.w.between(time.Millisecond, 200*time.Millisecond), do) }

// put stores a block, for as long as the export is wanted.
func (wk *worker) put(x *export, block func(*store), done func()) {
	wk.withStore(x.ID, func() bool { return wk.export == x }, func(s *store) bool {
		block(s)
		s.written = wk.w.now
		return true
	}, func(err error) {
		if err != nil {
			x.err = err
			return
		}
		done()
	})
}

// withStore repeats a request to a store until it succeeds, the store is gone, or it is not wanted any more.
func (wk *worker) withStore(id string, wanted func() bool, do func(*store) bool, done func(error)) {
	wk.soon(func() {
		call(&wk.proc, 0, func() (struct{}, error) {
			s := wk.w.pointStore(wk.slot.Instance, id)
			if s == nil || s.damaged {
				return struct{}{}, errNoStore
			}
			if !do(s) {
				return struct{}{}, errNotYet
			}
			return struct{}{}, nil
		}, func(_ struct{}, err error) {
			switch {
			case !wanted():
			case err == nil || err == errNoStore:
				done(err)
			default:
				wk.withStore(id, wanted, do, done)
			}
		})
	})
}

// openStart compares the program with the state, if it is launched on probation. After a refusal it is never ready.
func (wk *worker) openStart(ready func()) {
	start := wk.first.Start
	if !onProbation(start) {
		ready()
		return
	}
	wk.withStore(start.ID, func() bool { return true }, (*store).begun, func(err error) {
		switch {
		case err != nil:
			wk.refused = err.Error()
		case wk.flaw == refuses:
			wk.refused = "no step takes the state"
		case wk.flaw == crashes:
			wk.exit(exitKilled)
		case wk.flaw != hangs:
			ready()
		}
	})
}

// imports is how far the worker has come with its Start; nil unless it is on probation.
func (wk *worker) imports() *cluster.ImportStatus {
	start := wk.core.Assignment().Start
	if !onProbation(start) {
		return nil
	}
	return &cluster.ImportStatus{Changes: "all state is kept", Refused: wk.refused, Loaded: start.Written && len(wk.members) > 0}
}

// restore has a task take its state: from its own snapshot, or else from the savepoint, once that is complete.
func (wk *worker) restore(m *member) {
	begin := func(err error) {
		if err == nil && wk.probation && wk.flaw == flunks {
			err = errFlunked
		}
		if err != nil {
			m.failed = err.Error()
			wk.over(m, false)
			return
		}
		m.begun = true
		wk.work(m)
	}
	if s := wk.w.taskState(wk.slot.Instance, m.alias); m.begun || m.start == nil || s != nil && s.snapshot {
		m.snapshot = m.snapshot || s != nil && s.snapshot
		begin(nil)
		return
	}
	wk.withStore(m.start.ID, func() bool { return !m.over }, wk.inherit, func(err error) {
		begin(err)
		wk.heartbeat()
		wk.snapshot(m)
	})
}

// snapshot writes the first snapshot of a task that has begun from a savepoint, also on probation.
func (wk *worker) snapshot(m *member) {
	wk.after(wk.w.between(time.Millisecond, 1500*time.Millisecond), func() {
		if m.over {
			return
		}
		call(&wk.proc, 0, func() (bool, error) {
			s := wk.w.taskState(wk.slot.Instance, m.alias)
			if s == nil || s.incarnation != m.incarnation {
				return false, nil
			}
			s.snapshot = true
			return true, nil
		}, func(written bool, err error) {
			if m.snapshot = m.snapshot || written; err != nil {
				wk.snapshot(m)
			}
		})
	})
}

// A flight is how far the newest tuple of an instance has come. With it, a task can stand still and move again, as package lifecycle has it.
type flight int

const (
	arrived  flight = iota
	taken           // the receiver has acknowledged it, and has yet to finish it
	underWay        // the spouts know of it, and the receiver does not
)

// receiver is the task that all tuples go to.
var receiver = msgid.Alias{Operator: "count"}

// flight returns that of the worker's log. A program that comes to an end knows of none.
func (wk *worker) flight() flight {
	if l := wk.w.logs[wk.slot.Instance]; l != nil && wk.limit == 0 {
		return l.flight
	}
	return arrived
}

// moved notes that a task has processed something.
func (wk *worker) moved(m *member) {
	switch l := wk.w.logs[wk.slot.Instance]; {
	case m.complete:
		return
	case wk.limit > 0:
	case m.alias == receiver:
		l.flight = max(arrived, l.flight-1)
		l.flushing = l.flushing && l.flight != arrived
	case m.alias.Operator != receiver.Operator:
		wk.w.oracle.overtakes(wk, l)
		l.flight = underWay
	}
	wk.w.oracle.worked(wk, m)
}

// stands reports whether a task knows of nothing that it has yet to do.
func (wk *worker) stands(m *member) bool {
	awaits := underWay
	if m.alias == receiver {
		awaits = taken
	}
	return m.begun && !m.busy && (wk.flight() != awaits || wk.parks(receiver.Operator))
}
