package clustertest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/replaytest"
	"github.com/askback/askback/msgid"
)

// A run is a word count on the cluster.
type run struct {
	f    *fixture
	name string
	out  string // where it writes the counts
	text *text  // what it counts
	gate string // the directory that ends its input, see program counter; "" if it reads once

	seen map[msgid.Alias]msgid.Incarnation // the highest of each task
	hurt map[msgid.Alias]bool              // tasks whose incarnation may change

	delayed bool // the network has held tuples back: some that were asked for may come by themselves
	rivals  bool // old incarnations run beside the new ones, which also get what those have asked for
}

// newRun makes the place for what a word count writes.
func (f *fixture) newRun(name string) *run {
	f.t.Helper()
	return &run{f: f, name: name, out: f.shared(name), text: whole, seen: map[msgid.Alias]msgid.Incarnation{}, hurt: map[msgid.Alias]bool{}}
}

// shared makes a directory that workers, which run as another user, may write to.
func (f *fixture) shared(name string) string {
	f.t.Helper()
	dir := filepath.Join(f.dir, name)
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Chmod(dir, 0o777)); err != nil {
		f.t.Fatal(err)
	}
	return dir
}

// begin submits a word count with arguments of its own.
func (f *fixture) begin(name string, workers int, args ...string) *run {
	f.t.Helper()
	r := f.newRun(name)
	operate[view.Topology](f, slices.Concat([]string{"submit", f.program("wordcount"), "--name", name, "--workers",
		strconv.Itoa(workers), "--", "-out", r.out}, args)...)
	return r
}

// submit starts a word count in three workers, and returns when its words flow. They flow until
// settle or finish is called.
func (f *fixture) submit(name string) *run {
	f.t.Helper()
	return f.submitTo(name, 3, busy)
}

// Rates of word counts, in lines a second.
var (
	busy = nightly.Pick(10_000, 150_000)
	calm = 5000 // where the tuples are not the point
)

// submitTo is submit with a number of workers and a rate.
func (f *fixture) submitTo(name string, workers, rate int, flags ...string) *run {
	f.t.Helper()
	r := f.newRun(name)
	r.text, r.gate = usual, f.shared(name+".gate")
	operate[view.Topology](f, slices.Concat([]string{"submit", f.program("counter"), "--name", name, "--workers", strconv.Itoa(workers), "--"},
		flags, []string{"-out", r.out, "-gate", r.gate, "-rate", strconv.Itoa(rate), r.text.pattern()})...)
	r.until("all tasks run, and words are counted", func(d view.Description) bool {
		return !slices.ContainsFunc(d.Tasks, func(t view.Task) bool {
			return t.State != "running" || t.Task.Operator == "count" && t.Consumed == 0
		})
	})
	return r
}

// until waits until the description of the run shows something.
func (r *run) until(what string, holds func(view.Description) bool) {
	r.f.t.Helper()
	r.f.eventually(60*time.Second, what, func() bool {
		d := r.look()
		if d.Topology.Status == cluster.Failed {
			r.f.t.Fatalf("%s FAILED: %s", r.name, d.Topology.Reason)
		}
		return holds(d)
	})
}

// after waits until all workers have sent a heartbeat that much later than now. A sleep would not
// show that they have run meanwhile.
func (r *run) after(length time.Duration) {
	r.f.t.Helper()
	then := time.Now().Add(length)
	r.until("all workers send heartbeats", func(d view.Description) bool {
		return len(d.Workers) > 0 && !slices.ContainsFunc(d.Workers, func(w view.Worker) bool { return w.LastHeartbeatAt.Before(then) })
	})
}

// passes returns how often the source has read all its files. It needs no nimbus.
func (r *run) passes() int {
	r.f.t.Helper()
	links, err := os.ReadDir(r.gate)
	if err != nil {
		r.f.t.Fatal(err)
	}
	return len(links)
}

// flows waits until the source has read all its files once more, from the beginning.
func (r *run) flows() {
	r.f.t.Helper()
	before := r.passes()
	r.f.eventually(60*time.Second, "lines are read", func() bool { return r.passes() >= before+2 })
}

// finish ends the input. The source reads it at least once more, at full speed. finish returns how
// often that makes in all.
func (r *run) finish() (passes int) {
	r.f.t.Helper()
	if r.gate == "" {
		return 1
	}
	for n := 1; ; n++ {
		if err := os.Symlink("last", filepath.Join(r.gate, strconv.Itoa(n))); err == nil {
			return n + 1
		} else if !errors.Is(err, os.ErrExist) {
			r.f.t.Fatal(err)
		}
	}
}

// look notes the incarnations of all tasks.
func (r *run) look() view.Description {
	r.f.t.Helper()
	d := r.f.describe(r.name)
	for _, task := range d.Tasks {
		r.seen[task.Task] = max(r.seen[task.Task], task.Incarnation)
	}
	return d
}

// worker returns a worker of the run that has tasks, with its process id. It prefers one without the spout.
func (r *run) worker() (w view.Worker) {
	r.f.t.Helper()
	r.f.eventually(30*time.Second, "its workers send heartbeats", func() bool {
		all := r.workers()
		if len(all) == 0 {
			return false
		}
		w = all[len(all)-1]
		for _, other := range all {
			if !slices.Contains(other.Tasks, msgid.Alias{Operator: "lines"}) {
				w = other
			}
		}
		return true
	})
	return w
}

func unheard(w view.Worker) bool { return w.LastHeartbeatAt.IsZero() || w.PID <= 0 }

// workers returns those that heartbeat.
func (r *run) workers() (all []view.Worker) {
	for _, w := range r.look().Workers {
		if !unheard(w) && len(w.Tasks) > 0 {
			all = append(all, w)
		}
	}
	return all
}

// allWorkers waits until every worker with tasks heartbeats, and returns them. A nimbus that has just begun to lead knows none.
func (r *run) allWorkers() (all []view.Worker) {
	r.f.t.Helper()
	r.until("all workers send heartbeats", func(d view.Description) bool {
		all = slices.DeleteFunc(d.Workers, func(w view.Worker) bool { return len(w.Tasks) == 0 })
		return len(all) > 0 && !slices.ContainsFunc(all, unheard)
	})
	return all
}

// harm notes that a worker's tasks are about to die.
func (r *run) harm(w view.Worker) {
	for _, a := range w.Tasks {
		r.hurt[a] = true
	}
}

// harmAll notes that any task may die.
func (r *run) harmAll() {
	for _, w := range r.look().Workers {
		r.harm(w)
	}
}

// kill is kill -9 of a worker.
func (r *run) kill(w view.Worker) {
	r.f.t.Helper()
	r.harm(w)
	if err := syscall.Kill(w.PID, syscall.SIGKILL); err != nil {
		r.f.t.Fatalf("kill worker %s, process %d: %v", place(w), w.PID, err)
	}
}

// host returns the number of a worker's supervisor.
func (f *fixture) host(w view.Worker) int { return int(w.Supervisor[1] - '1') }

// place returns the slot of a worker, such as s1/0.
func place(w view.Worker) string { return fmt.Sprintf("%s/%d", w.Supervisor, w.Slot) }

// settle ends the input, waits until the run is complete, and checks its counts and the recoveries
// that it reports.
func (r *run) settle() {
	f := r.f
	f.t.Helper()
	passes := r.finish()
	r.until("the count is complete", func(d view.Description) bool { return d.Topology.Status == cluster.Completed })
	r.compare(passes)
	var events []view.Event
	f.eventually(10*time.Second, "a recovery is reported, if tasks were killed", func() bool {
		events = f.explain(r.name)
		return len(r.hurt) == 0 || slices.ContainsFunc(events, func(e view.Event) bool { return e.Recovery != nil })
	})
	recoveries := 0
	for _, e := range events {
		if e.Recovery == nil {
			continue
		}
		recoveries++
		rec := e.Recovery
		exact := replaytest.Exact(rec.Missed, rec.Replayed, rec.Duplicates, rec.ReplaySeconds >= 1)
		excused := r.rivals || r.delayed && rec.Replayed < rec.Missed
		if !exact && !excused {
			f.t.Errorf("%v (incarnation %d): missed %d, replayed %d", rec.Task, rec.Incarnation, rec.Missed, rec.Replayed)
		}
		r.seen[e.Recovery.Task] = max(r.seen[e.Recovery.Task], e.Recovery.Incarnation)
	}
	f.t.Logf("%s: %d passes, %d recoveries; incarnations %v", r.name, passes, recoveries, r.seen)
	for _, alias := range slices.SortedFunc(maps.Keys(r.seen), msgid.Alias.Compare) {
		if inc := r.seen[alias]; inc > 1 && !r.hurt[alias] {
			f.t.Errorf("%v was not killed, and is at incarnation %d", alias, inc)
		}
	}
	f.end(r.name)
}

// compare compares what the run has written with the counts of a plain loop.
func (r *run) compare(passes int) {
	r.f.t.Helper()
	files, err := filepath.Glob(filepath.Join(r.out, "*"))
	if err != nil {
		r.f.t.Fatal(err)
	}
	var got, want []string
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			r.f.t.Fatal(err)
		}
		got = append(got, strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")...)
	}
	for word, n := range r.text.counts(r.f.t) {
		want = append(want, fmt.Sprintf("%s\t%d", word, n*passes))
	}
	slices.Sort(got)
	slices.Sort(want)
	if err := diff(got, want); err != nil {
		r.f.t.Errorf("%s counts wrongly: %v", r.name, err)
	}
}
