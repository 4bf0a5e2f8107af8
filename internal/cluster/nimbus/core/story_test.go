package core_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

var update = flag.Bool("update", false, "write testdata/stories anew")

// TestStories writes down all that a nimbus writes, publishes and answers while things happen to a cluster, and compares it
// with how it was before. A difference is a change that users or supervisors notice.
func TestStories(t *testing.T) {
	for name, happens := range map[string]func(w *world){
		"life":     life,
		"loss":     loss,
		"failures": failures,
		"resume":   resume,
		"others":   others,
		"room":     room,
		"again":    again,
		"moments":  moments,
		"frozen":   frozen,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.story = &story{w: w}
			w.lead()
			happens(w)
			file := "testdata/stories/" + name + ".txt"
			if *update {
				if err := os.WriteFile(file, []byte(w.story.text.String()), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, want := strings.Split(w.story.text.String(), "\n"), strings.Split(string(text), "\n")
			for i := range max(len(got), len(want)) {
				if i == len(got) || i == len(want) || got[i] != want[i] {
					t.Fatalf("%s, line %d: got\n%s\nwant\n%s\n(go test -update writes it anew)", file, i+1, strings.Join(got[i:min(i+3, len(got))], "\n"), strings.Join(want[i:min(i+3, len(want))], "\n"))
				}
			}
		})
	}
}

// A story is what a nimbus did.
type story struct {
	w         *world
	text      strings.Builder
	instances int
}

// instance returns the function that names instances; nil for the usual one.
func (s *story) instance() func(string) cluster.Instance {
	if s == nil {
		return nil
	}
	return func(name string) cluster.Instance {
		s.instances++
		return cluster.Instance(fmt.Sprintf("%s-%08d", name, s.instances))
	}
}

func (s *story) line(format string, args ...any) {
	fmt.Fprintf(&s.text, "%s %s\n", s.w.now.Format("04:05.0"), fmt.Sprintf(format, args...))
}

// written notes which fields of a record a write changes.
func (s *story) written(was *cluster.Record, x *core.Write) {
	if s == nil {
		return
	}
	if x.Record == nil {
		s.line("remove %s", x.Name)
	} else {
		before, after := fields(was), fields(x.Record)
		s.line("write %s", x.Name)
		for _, key := range slices.Sorted(maps.Keys(after)) {
			if string(before[key]) != string(after[key]) {
				fmt.Fprintf(&s.text, "\t%s: %s\n", key, after[key])
			}
		}
		for _, key := range slices.Sorted(maps.Keys(before)) {
			if after[key] == nil {
				fmt.Fprintf(&s.text, "\t%s: none\n", key)
			}
		}
	}
	s.published(x.Events)
}

func fields(r *cluster.Record) map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	if r != nil {
		_ = json.Unmarshal(asJSON(r), &all)
	}
	return all
}

func asJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

// published notes events.
func (s *story) published(events []cluster.Event) {
	if s == nil {
		return
	}
	var all []string
	for _, e := range events {
		all = append(all, string(asJSON(e)))
	}
	slices.Sort(all) // supervisors fall silent in any order
	for _, e := range all {
		s.line("event %s", e)
	}
}

// ask carries out a request, and notes its answer.
func (w *world) ask(what string, x *core.Write, r *cluster.Record, err error) {
	w.story.line("%s", what)
	switch {
	case err != nil:
		w.story.line("refused: %s %v", refused(err), err)
		return
	case x == nil:
		w.story.line("nothing to write")
	}
	if r != nil {
		w.story.line("answer: %s %s %q", r.Instance, r.Status, r.Reason)
	}
	w.write(x)
	w.settle()
}

// show notes what users are shown of the cluster and of a topology.
func (w *world) show(name string) {
	l := w.core.List(w.now)
	for i := range l.Topologies {
		w.story.line("topology %s", asJSON(&l.Topologies[i]))
	}
	for i := range l.Hosts {
		w.story.line("supervisor %s", asJSON(&l.Hosts[i]))
	}
	if l.Topologies == nil || l.Hosts == nil {
		w.Fatalf("a list is null in JSON")
	}
	d, err := w.core.Describe(w.now, name)
	if err != nil {
		w.story.line("no description: %v", err)
		return
	}
	for _, its := range d.Workers {
		w.story.line("worker %s %v is %s, last heartbeat %v, %v; process %s", its.Slot, its.Tasks, its.State, its.LastHeartbeat, its.Heartbeat != nil, asJSON(its.Process))
	}
	w.story.line("%s: %s, problems %s, lost %v, log {%d %d}", name, d.Record.Instance, asJSON(d.Problems), d.Lost, d.Log.Bytes, d.Log.Limit)
}

// add has a supervisor join that has all properties.
func (w *world) add(h cluster.Host) {
	if h.Runtime = cluster.Runtime; h.Started.IsZero() { // another process
		h.Started = w.now
	}
	joined, err := w.core.Join(w.now, &h)
	if err != nil {
		w.Fatalf("join %s: %v", h.Name, err)
	}
	w.story.line("joined %s", asJSON(joined))
	w.hosts[h.Name] = *joined
	w.core.Joined(w.now, joined)
}

// A topology from its submission to its end.
func life(w *world) {
	w.show("words")
	w.add(cluster.Host{Name: "a", Slots: 2, CPU: 200, Memory: 4 << 30, Tags: []string{"ssd"}})
	w.add(cluster.Host{Name: "b", Slots: 1, CPU: 100, Memory: 1 << 30, Tags: []string{"ssd"}})
	w.add(cluster.Host{Name: "c", Slots: 4})
	w.pass(time.Second)
	q := request("words", 2)
	q.Args, q.Tags, q.TaskLogSize, q.Sealed = []string{"-v"}, []string{"ssd"}, 1<<24, nil
	q.Spec.Operators[0].CPU, q.Spec.Operators[1].Memory = 50, 1<<20
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "anna")
	w.settle()
	w.show("words")
	w.pass(time.Second)
	w.show("words")

	many := request("many", 3)
	many.Spec.Operators[1].Memory, many.Tags, many.Inactive = 3<<30, []string{"ssd"}, true
	s, _, _, err = w.core.Admit(many)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "")
	w.settle()
	w.show("many")
	w.story.line("programs %v", w.core.Programs())

	for _, active := range []bool{false, false, true} {
		x, r, err := w.core.Activate(w.now, "words", active)
		w.ask(fmt.Sprint("activate ", active), x, r, err)
		w.pass(time.Second)
	}
	for _, workers := range []int{1, 0, 3, 10_001} {
		x, r, err := w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "words", Workers: workers})
		w.ask(fmt.Sprint("rebalance to ", workers), x, r, err)
		w.pass(time.Second)
	}
	for _, q := range []cluster.LevelRequest{{Name: "words", Level: "debug"}, {Name: "words", Level: "warn", For: time.Minute}, {Name: "words", Level: "loud"}} {
		x, r, err := w.core.Level(w.now, &q)
		w.ask("level "+q.Level, x, r, err)
	}
	for _, q := range []cluster.TaskLogRequest{{Name: "words", Size: 1 << 25}, {Name: "words", Size: 1}, {Name: "word", Size: 1 << 25}} {
		x, r, err := w.core.TaskLog(w.now, &q)
		w.ask("task log of "+q.Name, x, r, err)
	}
	for _, used := range []int64{1e5, 1e7, 1e7, 1e4, 1e7} {
		w.core.LogsUse(w.now, map[cluster.Instance]cluster.LogUse{w.core.Record("words").Instance: {Bytes: used, Limit: 1e7}})
		w.settle()
	}
	w.show("words")
	for _, task := range []msgid.Alias{count0, {Operator: "count", Index: 2}, {Operator: "count", Index: -1}, {Operator: "sum"}} {
		slot, r, err := w.core.WorkerOf("words", task)
		w.story.line("%v runs in %s of %v, %v", task, slot, r != nil, err)
		if err == nil {
			tasks, _, err := w.core.TasksOf(slot)
			w.story.line("its worker has %v, %v", tasks, err)
			slot.Number++
			_, _, err = w.core.TasksOf(slot)
			w.story.line("another has %v", err)
		}
	}

	x, r, err := w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "words", Workers: 2})
	w.ask("rebalance to 2", x, r, err)
	w.add(cluster.Host{Name: "d", Slots: 4, Memory: 8 << 30, Tags: []string{"ssd", "big"}})
	w.pass(time.Second)
	for _, wait := range []time.Duration{-1, time.Minute, 2 * time.Minute, 10 * time.Second} {
		x, r, err := w.core.Kill(w.now, &cluster.KillRequest{Name: "many", Wait: wait})
		w.ask(fmt.Sprint("kill in ", wait), x, r, err)
		w.pass(time.Second)
	}
	x, r, err = w.core.Activate(w.now, "many", true)
	w.ask("activate", x, r, err)
	x, r, err = w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "many"})
	w.ask("rebalance", x, r, err)
	w.pass(10 * time.Second)
	x, r, err = w.core.Kill(w.now, &cluster.KillRequest{Name: "many"})
	w.ask("kill again", x, r, err)

	for _, alias := range w.core.Record("words").Spec.Tasks() {
		w.state[alias] = status.Complete
	}
	w.pass(time.Second)
	w.show("words")
	x, r, err = w.core.TaskLog(w.now, &cluster.TaskLogRequest{Name: "words", Size: 1 << 25})
	w.ask("task log", x, r, err)
	x, r, err = w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "words"})
	w.ask("rebalance", x, r, err)
	w.pass(8 * time.Second)
	w.story.line("logs to delete: %v", w.core.DeletableLogs())
	w.pass(2 * time.Second)
	w.story.line("logs to delete: %v", w.core.DeletableLogs())
	x, r, err = w.core.Kill(w.now, &cluster.KillRequest{Name: "words", Wait: time.Minute})
	w.ask("kill", x, r, err)
	w.show("words")
}

// Supervisors and workers are lost and come back.
func loss(w *world) {
	w.keepalive = cluster.KeepaliveEvery
	for _, name := range []string{"a", "b", "c"} {
		w.add(cluster.Host{Name: name, Slots: 2})
	}
	w.pass(time.Second)
	w.submit("words", 3)
	w.submit("more", 3)
	w.pass(2 * time.Second)
	w.silent["a"] = true
	w.pass(4 * time.Second)
	w.show("words")
	w.silent["b"] = true
	w.pass(4 * time.Second)
	w.show("more")
	w.story.line("the first comes back")
	w.silent["a"] = false
	w.pass(2 * time.Second)
	w.kill("more", 0)
	w.pass(time.Second)
	w.show("words")
	w.story.line("the second too, with more slots")
	w.silent["b"] = false
	w.add(cluster.Host{Name: "b", Slots: 4})
	w.pass(time.Second)
	x, r, err := w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "words"})
	w.ask("rebalance", x, r, err)
	w.story.line("another nimbus leads")
	w.lead()
	x, r, err = w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: "words"})
	w.ask("rebalance", x, r, err)
	w.show("words")
	w.pass(time.Second)
	w.show("words")
	w.story.line("one worker is silent")
	w.dead[r0(w, "words").String()] = true
	w.pass(4 * time.Second)
	w.show("words")
}

// r0 is the slot of a topology's first worker.
func r0(w *world, name string) cluster.WorkerSlot {
	r := w.core.Record(name)
	return r.WorkerSlot(&r.Placement[0])
}

// Tasks and workers fail, and users see why.
func failures(w *world) {
	w.add(cluster.Host{Name: "a", Slots: 2})
	w.pass(time.Second)
	w.submit("words", 2)
	w.pass(time.Second)
	other := msgid.Alias{Operator: "count", Index: 1}
	w.unwell[count0] = &health.Problem{Task: count0, Kind: health.Call, Since: w.now, Text: "operator count does not return"}
	w.unwell[other] = &health.Problem{Task: count0, Kind: health.Call, Since: w.now, Text: "another task's"}
	w.pass(time.Second)
	w.show("words")
	clear(w.unwell)
	slot := r0(w, "words")
	for _, p := range []cluster.Process{
		{State: cluster.ProcessStarting},
		{State: cluster.ProcessWaiting, Restarts: 2, Error: "exit status 1"},
		{State: cluster.ProcessWaiting, Restarts: 3, Error: "exit status 1"},
		{State: cluster.ProcessRunning, Restarts: 3, Error: "exit status 1", Started: w.now.Add(-30 * time.Second)},
		{State: cluster.ProcessRunning, Restarts: 3, Error: "exit status 1", Started: w.now},
		{State: cluster.ProcessFailed, Error: "no such program"},
	} {
		p.Slot = slot
		w.process["x"] = p
		w.pass(cluster.HeartbeatEvery)
		w.show("words")
	}
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessRunning}
	w.pass(cluster.HeartbeatEvery) // what it has reported twice is forgotten
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessFailed, Error: "no such program"}
	w.pass(3 * cluster.HeartbeatEvery)
	w.show("words")
	delete(w.process, "x")
	x, r, err := w.core.Activate(w.now, "words", true)
	w.ask("activate", x, r, err)
	w.pass(time.Second)
	w.lost[count0] = [4]uint64{2, 3}
	w.state[count0], w.problem[count0] = status.Failed, "no"
	w.failure[count0] = &status.Failure{Task: count0, Cause: "no"}
	w.pass(time.Second)
	x, r, err = w.core.Activate(w.now, "words", false)
	w.ask("deactivate", x, r, err)
	w.show("words")
}

// A topology goes on with another program.
func resume(w *world) {
	w.add(cluster.Host{Name: "a", Slots: 2})
	w.pass(time.Second)
	w.submit("words", 2)
	w.state[count0], w.problem[count0], w.failure[count0] = status.Failed, "no", &status.Failure{Task: count0, Cause: "no"}
	w.pass(time.Second)
	clear(w.state)
	for n, by := range []string{"bob", ""} {
		q := request("words", 1)
		q.Resume, q.Nonce, q.Args, q.Artefact.SHA256 = true, fmt.Sprint("again", n), []string{"-v"}, strings.Repeat("cd", 32)
		s, _, _, err := w.core.Admit(q)
		if err != nil {
			w.Fatalf("%v", err)
		}
		w.story.line("programs %v", w.core.Programs())
		w.accept(s, by)
		w.settle()
		w.pass(time.Second)
	}
	w.show("words")
}

// Heartbeats, keepalives and logs of those that are gone, or have yet to come, count for nobody else.
func others(w *world) {
	for _, name := range []string{"a", "b"} {
		w.add(cluster.Host{Name: name, Slots: 1})
	}
	w.pass(time.Second)
	old := *w.submit("words", 1)
	slot := old.WorkerSlot(&old.Placement[0])
	w.pass(time.Second)
	w.kill("words", 0)
	q := request("words", 1)
	q.Nonce = "second"
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	x, r, err := w.core.Activate(w.now, "words", true)
	w.ask("activate what is being submitted", x, r, err)
	x, r, err = w.core.Activate(w.now, "a.b", true)
	w.ask("activate what cannot be", x, r, err)
	w.core.LogsFound([]cluster.Instance{old.Instance, s.Instance, "other-00000009"})
	w.pass(9 * time.Second)
	w.core.WorkerHeartbeat(w.now, &cluster.Heartbeat{Slot: slot, PID: 1})
	w.pass(2 * time.Second)
	w.story.line("logs to delete, though a worker of the first lives: %v", w.core.DeletableLogs())
	w.accept(s, "anna")
	w.settle()
	w.core.LogDeleted("other-00000009")
	w.story.line("logs to delete: %v", w.core.DeletableLogs())

	// A worker of the first instance, and a supervisor that reports another's worker, are not the second's.
	w.dead[r0(w, "words").String()] = true
	w.core.WorkerHeartbeat(w.now, &cluster.Heartbeat{Slot: slot, PID: 1, Tasks: []status.Task{{Alias: count0, State: status.Failed, Error: "old"}}})
	w.core.WorkerKeepalive(w.now, slot, cluster.KeepaliveOf(time.Time{}))
	w.process["old"] = cluster.Process{Slot: slot, State: cluster.ProcessFailed, Error: "old"}
	w.pass(2 * time.Second)
	now := r0(w, "words")
	failed := cluster.Process{Slot: now, State: cluster.ProcessFailed, Error: "another's"}
	for range 4 {
		w.core.HostHeartbeat(w.now, &cluster.HostHeartbeat{Name: "b", Started: w.hosts["b"].Started, Workers: []cluster.Process{failed}})
		w.core.HostHeartbeat(w.now, &cluster.HostHeartbeat{Name: "a", Started: w.now, Workers: []cluster.Process{failed}})
	}
	w.settle()
	w.show("words")

	// Of two processes in a slot the newer one counts, until it is silent.
	w.pass(2 * time.Second)
	beat := func(pid int, started time.Duration) {
		w.core.WorkerHeartbeat(w.now, &cluster.Heartbeat{Slot: now, PID: pid, Started: w.now.Truncate(time.Hour).Add(started), Revision: w.revision})
		d, _ := w.core.Describe(w.now, "words")
		w.story.line("process %d sends a heartbeat: process %d counts", pid, d.Workers[0].Heartbeat.PID)
	}
	beat(11, time.Second)
	beat(12, 2*time.Second)
	beat(11, time.Second)
	w.pass(1900 * time.Millisecond)
	beat(11, time.Second)
	w.pass(100 * time.Millisecond)
	beat(11, time.Second)
}

// A topology waits for room, and gets it as soon as there is some.
func room(w *world) {
	w.add(cluster.Host{Name: "a", Slots: 1, CPU: 100})
	w.pass(time.Second)
	q := request("hungry", 1)
	q.Spec.Operators[0].CPU = 60
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "anna")
	w.pass(time.Second)
	w.add(cluster.Host{Name: "a", Slots: 1, CPU: 200, Started: w.hosts["a"].Started}) // it is the same host, with more
	w.pass(time.Second)
	w.submit("words", 25)
	w.pass(time.Second)
	w.add(cluster.Host{Name: "b", Slots: 40})
	w.pass(time.Second)
	w.add(cluster.Host{Name: "a", Slots: 1, CPU: 60, Started: w.hosts["a"].Started}) // too little for what runs there, which goes on
	w.add(cluster.Host{Name: "b", Slots: 40, CPU: 50, Started: w.hosts["b"].Started})
	w.pass(time.Second)
	for _, name := range []string{"hungry", "words"} {
		x, r, err := w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: name})
		w.ask("rebalance "+name, x, r, err)
	}
	w.add(cluster.Host{Name: "b", Slots: 40, Started: w.hosts["b"].Started})
	w.pass(time.Second)
	q = request("wide", 25)
	q.Spec.Operators = []cluster.Operator{{Name: "a", Spout: true, Parallel: 13}, {Name: "b", Parallel: 13}}
	q.Spec.Edges = []cluster.Edge{{From: "a", To: "b", Grouping: cluster.GroupingAll, Targets: 13}}
	s, _, _, err = w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "anna")
	w.pass(time.Second)
	q = request("glass", 3) // what exchanges most stays together
	q.Spec.Operators = []cluster.Operator{{Name: "a", Spout: true, Parallel: 2}, {Name: "b", Parallel: 2}, {Name: "c", Parallel: 1}, {Name: "d", Parallel: 2}}
	q.Spec.Edges = []cluster.Edge{{From: "a", To: "b", Grouping: "shuffle", Targets: 2}, {From: "b", To: "c", Grouping: "shuffle", Targets: 1}, {From: "c", To: "d", Grouping: cluster.GroupingAll, Targets: 2}}
	s, _, _, err = w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "anna")
	w.pass(time.Second)
}

// A leader reads the records once more, since it does not know whether a write was stored.
func again(w *world) {
	w.add(cluster.Host{Name: "a", Slots: 2})
	w.add(cluster.Host{Name: "b", Slots: 2})
	w.pass(time.Second)
	w.submit("words", 1)
	w.submit("more", 1)
	w.pass(time.Second)
	delete(w.records, "more")
	delete(w.hosts, "b")
	var records []cluster.Change
	for _, r := range w.records {
		records = append(records, r)
	}
	w.core.Load(w.now, records, []cluster.Host{w.hosts["a"]})
	w.settle()
	w.show("words")
	w.pass(11 * time.Second)
	w.story.line("logs to delete: %v", w.core.DeletableLogs())
}

// Requests and heartbeats come while something else is under way.
func moments(w *world) {
	w.add(cluster.Host{Name: "a", Slots: 2})
	w.pass(time.Second)
	level := func(name string) {
		x, r, err := w.core.Level(w.now, &cluster.LevelRequest{Name: name, Level: "debug"})
		w.ask("level", x, r, err)
	}
	level("words")
	_, _, err := w.core.WorkerOf("words", count0)
	w.story.line("a worker of no topology: %v", err)
	q := request("words", 2)
	q.Spec = three(2)
	q.Spec.Settings.SnapshotEvery = 9000 // it may take four of them to come to a standstill
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.accept(s, "anna")
	w.pass(2 * time.Second)

	w.story.line("a standstill takes no longer because of other requests")
	w.mustDeploy("c", func(next *cluster.SubmitRequest) { next.Spec, next.Nonce = q.Spec, "drain" })
	w.pass(20 * time.Second)
	level("words")
	w.pass(20 * time.Second)

	w.story.line("a program is prepared meanwhile")
	again := *q
	again.Resume, again.Nonce = true, "again"
	s, _, _, err = w.core.Admit(&again)
	if err != nil {
		w.Fatalf("%v", err)
	}
	level("words")
	same, first, _, err := w.core.Admit(&again)
	w.story.line("it is asked again: the same %v, first %v, %v", same == s, first, err)
	w.core.Reject(s)

	w.story.line("a worker that cannot run is reported three times, whatever else is written")
	slot := r0(w, "words")
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessFailed, Error: "no such program"}
	w.pass(cluster.HeartbeatEvery)
	level("words")
	w.pass(cluster.HeartbeatEvery)
	level("words")
	w.pass(cluster.HeartbeatEvery)
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessRunning}
	x, r, err := w.core.Activate(w.now, "words", true)
	w.ask("activate", x, r, err)

	w.story.line("one whose tasks run elsewhere is no failure, and the assignment is sent again after a while")
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessFailed, Error: "fenced", Fenced: true}
	w.pass(3 * time.Second)
	w.process["x"] = cluster.Process{Slot: slot, State: cluster.ProcessRunning, Fenced: true}
	w.pass(3 * time.Second)
	delete(w.process, "x")

	w.story.line("a worker reports tasks that are placed elsewhere")
	moved := r0(w, "words")
	foreign := status.Task{Alias: msgid.Alias{Operator: "lines"}, State: status.Failed, Error: "old", HasSnapshot: true, Problem: &health.Problem{Task: msgid.Alias{Operator: "lines"}, Kind: health.Call, Text: "old"}}
	w.core.WorkerHeartbeat(w.now, &cluster.Heartbeat{Slot: moved, PID: 1, Revision: w.revision, Tasks: []status.Task{foreign}})
	w.settle()
	w.show("words")
	w.pass(time.Second)

	w.story.line("all tasks are complete, as an earlier assignment wanted them")
	for _, alias := range w.core.Record("words").Spec.Tasks() {
		w.state[alias] = status.Complete
	}
	level("words")
	for i := range w.core.Record("words").Placement {
		p := &w.core.Record("words").Placement[i]
		b := &cluster.Heartbeat{Slot: w.core.Record("words").WorkerSlot(p), PID: 1, Revision: w.revision - 1}
		for _, alias := range p.Tasks {
			b.Tasks = append(b.Tasks, status.Task{Alias: alias, State: status.Complete})
		}
		w.core.WorkerHeartbeat(w.now, b)
	}
	w.settle()
	w.pass(time.Second)
	level("words")

	w.story.line("of two that were killed, the newer one is remembered")
	w.kill("words", 0)
	w.pass(time.Second)
	clear(w.state)
	w.submit("words", 1)
	w.kill("words", 0)
	for range 5 { // the order of a map is random
		_, r, err := w.core.Kill(w.now, &cluster.KillRequest{Name: "words"})
		w.story.line("kill again: %s, %v", r.Instance, err)
	}
}
