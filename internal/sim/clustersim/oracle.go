package clustersim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// An oracle judges what happens, and what there is in the end. It shares no code with the parts that it judges.
type oracle struct {
	w       *World
	ended   map[cluster.Instance]bool            // whose record was removed, or became another instance's
	killed  map[cluster.Instance]bool            // whose end was promised to a user
	wanted  map[cluster.Instance]bool            // whose start was promised to a user
	killAsk map[string]bool                      // topologies whose end was asked for
	starts  map[taskOf]int                       // how often a task was started
	causes  map[taskOf]int                       // how often it should be
	damaged bool                                 // NATS has lost writes: promises may be broken
	last    map[cluster.Instance]*cluster.Record // its newest record
	offered map[cluster.Loss]cluster.WorkerSlot  // the worker whose death a supervisor has reported so
	handovers
	restores
}

// A taskOf names a task of an instance.
type taskOf struct {
	instance cluster.Instance
	alias    msgid.Alias
}

func (o *oracle) init(w *World) {
	*o = oracle{
		w: w, ended: map[cluster.Instance]bool{}, killed: map[cluster.Instance]bool{},
		wanted: map[cluster.Instance]bool{}, killAsk: map[string]bool{}, starts: map[taskOf]int{}, causes: map[taskOf]int{},
		last: map[cluster.Instance]*cluster.Record{}, handovers: newHandovers(), restores: newRestores(),
		offered: map[cluster.Loss]cluster.WorkerSlot{},
	}
}

// violate ends the run.
func (w *World) violate(invariant, format string, args ...any) {
	if !w.result.over() {
		w.result.Invariant, w.result.Violation = invariant, fmt.Sprintf(format, args...)
		w.log("oracle", "%s", w.result.Violation)
	}
}

// wentBack notes that writes were lost.
func (o *oracle) wentBack() {
	o.damaged = true
	o.ended, o.killed, o.wanted = map[cluster.Instance]bool{}, map[cluster.Instance]bool{}, map[cluster.Instance]bool{}
}

// bounded checks the length of a queue.
func (o *oracle) bounded(what string, n, most int) {
	if n > most {
		o.w.violate("I9", "%s: %d, at most %d", what, n, most)
	}
}

// write judges an entry that the bucket accepts.
func (o *oracle) write(key string, e *entry) {
	w := o.w
	if key == epochKey {
		o.onlyLeader(e.claim.Name)
	}
	if e.host != nil { // until now nimbus did not count its heartbeats
		h := w.host(e.host.Name)
		h.unsupervised = max(h.unsupervised, w.now)
	}
	name, topology := strings.CutPrefix(key, recordKey)
	if topology || strings.HasPrefix(key, hostKey) {
		if now := w.bucket.epoch(); e.by != now {
			w.violate("I8", "%s is written by epoch %d, but epoch %d leads", key, e.by, now)
		}
	}
	if !topology {
		return
	}
	was := w.bucket.keys[key].record
	if e.gone {
		o.removed(name, was)
		return
	}
	r := e.record
	if o.ended[r.Instance] {
		w.violate("I8", "%s is written, but has ended", r.Instance)
	}
	if was != nil {
		o.follows(was, r)
	}
	o.last[r.Instance] = r
	o.handing(was, r)
	o.pointing(was, r)
	o.placed(r)
	if n := nextOf(r); n != nil {
		o.placed(n)
		o.moved(nextOf(was), n)
	}
	if n := nextOf(was); n != nil && n.Instance == r.Instance {
		was = n
	}
	o.moved(was, r)
	o.standbys(was, r)
	w.log("bucket", "%s is %s, %d places, rebalance %v", r.Instance, r.Status, len(r.Placement), r.Rebalance)
}

// onlyLeader judges that no other nimbus leads when a new epoch begins.
func (o *oracle) onlyLeader(name string) {
	for _, n := range o.w.nimbuses {
		// A leader that cannot renew its lease for want of room goes on until the next renewal.
		full := o.w.has(FullBucket)
		if t := n.term; t != nil && n.name != name && t.ctx.Err() == nil && !n.paused && !o.damaged && !full {
			o.w.violate("I4", "%s takes over while %s leads epoch %d", name, n.name, t.epoch)
		}
	}
}

// removed judges the end of a record.
func (o *oracle) removed(name string, was *cluster.Record) {
	if was == nil {
		return
	}
	if !o.killAsk[name] {
		o.w.violate("I8", "%s is removed, but nobody asked for that", was.Instance)
	}
	o.ended[was.Instance] = true
	o.w.log("bucket", "%s is removed", was.Instance)
}

// follows judges that a record may follow another one of its name.
func (o *oracle) follows(was, r *cluster.Record) {
	if was.Instance != r.Instance {
		if n := nextOf(was); n == nil || n.Instance != r.Instance {
			o.w.violate("I8", "%s takes the name of %s, which has not ended", r.Instance, was.Instance)
		}
		o.ended[was.Instance] = true
		return
	}
	final := map[cluster.Status]bool{cluster.Killing: true, cluster.Completed: true}
	if final[was.Status] && r.Status != was.Status && r.Status != cluster.Killing {
		o.w.violate("I8", "%s was %s and becomes %s", r.Instance, was.Status, r.Status)
	}
	if was.Status == cluster.Killing && r.KillAt.After(was.KillAt) {
		o.w.violate("I8", "%s was to end at %v, and is now at %v", r.Instance, was.KillAt, r.KillAt)
	}
}

// placed judges the places of a record's tasks.
func (o *oracle) placed(r *cluster.Record) {
	type place struct {
		host string
		slot int
	}
	used := map[place]cluster.Instance{}
	for _, c := range o.w.bucket.records() {
		if c.Name == r.Spec.Name {
			continue
		}
		for _, p := range c.Record.Placement {
			used[place{p.Supervisor, p.Slot}] = c.Record.Instance
		}
		if n := nextOf(c.Record); n != nil {
			for _, p := range n.Placement {
				used[place{p.Supervisor, p.Slot}] = n.Instance
			}
		}
	}
	seen := map[msgid.Alias]bool{}
	for _, p := range r.Placement {
		at := place{p.Supervisor, p.Slot}
		if other := used[at]; other != "" {
			o.w.violate("I10", "%s and %s are both placed in %s/%d", r.Instance, other, p.Supervisor, p.Slot)
		}
		used[at] = r.Instance
		if p.Slot >= o.w.scenario.Slots || len(p.Tasks)+len(p.Standbys)+len(p.Incoming) == 0 {
			o.w.violate("I10", "%s has %d tasks in %s/%d, a host with %d slots", r.Instance, len(p.Tasks), p.Supervisor, p.Slot, o.w.scenario.Slots)
		}
		for _, alias := range p.Tasks {
			if seen[alias] {
				o.w.violate("I4", "%s has task %v in two places", r.Instance, alias)
			}
			seen[alias] = true
			if op := r.Spec.Operator(alias.Operator); op == nil || alias.Index >= op.Parallel {
				o.w.violate("I4", "%s places task %v, which it does not have", r.Instance, alias)
			}
		}
	}
}

// placeOf returns where a task is placed.
func placeOf(r *cluster.Record, alias msgid.Alias) string {
	if r != nil {
		for _, p := range r.Placement {
			if slices.Contains(p.Tasks, alias) {
				return fmt.Sprintf("%s/%d", p.Supervisor, p.Slot)
			}
		}
	}
	return ""
}

// moved notes why tasks are to be started, and judges that a worker is given up only if a fault has hurt it.
func (o *oracle) moved(was, r *cluster.Record) {
	if was != nil && was.Instance != r.Instance {
		was = nil
	}
	replaced := was != nil && (was.Artefact.SHA256 != r.Artefact.SHA256 || !slices.Equal(was.Args, r.Args) || was.Revivals != r.Revivals)
	for _, alias := range r.Spec.Tasks() {
		from, to := placeOf(was, alias), placeOf(r, alias)
		parked := was != nil && r.Parked.Has(alias.Operator) && !was.Parked.Has(alias.Operator)
		if to != "" && (from != to || replaced || parked) {
			o.causes[taskOf{r.Instance, alias}]++
		}
		if from == "" || from == to || to == "" {
			continue
		}
		for _, p := range r.Placement {
			if !slices.Contains(p.Tasks, alias) || p.Lost == nil {
				continue
			}
			silent := p.Lost.Silent
			if from == fmt.Sprintf("%s/%d", silent.Supervisor, silent.Number) {
				o.rightlyLost(r, alias, silent.Supervisor, silent.Number)
			}
		}
	}
}

// rightlyLost judges that a fault has hurt a host whose worker was given up.
func (o *oracle) rightlyLost(r *cluster.Record, alias msgid.Alias, host string, slot int) {
	w := o.w
	if w.has(Loss|Late) || o.damaged {
		return
	}
	h := w.host(host)
	// Without its supervisor's signs of life, one long gap of a starved worker looks like its death.
	unhurt := w.now > max(h.troubled, min(h.node.starved.until, h.unsupervised))+2*detection
	// Nimbus learns how late a host is only while it listens. The last gap can outlast the starvation.
	starved := h.node.starved
	unwatched := max(w.stalled, w.frozen.until) > starved.began && w.now < starved.until+mostLate
	if unwatched && starved.until > 0 {
		return
	}
	lives := slices.ContainsFunc(h.workers, func(wk *worker) bool {
		return wk.slot.Instance == r.Instance && wk.slot.Number == slot && w.now > wk.since+2*detection
	})
	if unhurt && (lives || w.now > h.unsupervised+2*detection) {
		w.violate("I6", "task %v of %s leaves %s/%d, which no fault has hurt for %v", alias, r.Instance, host, slot, w.now-h.troubled)
	}
}

// reads judges a worker whose spouts may read: no worker with a former program of the topology can commit any more. Another one
// would process the tuples of this one.
func (o *oracle) reads(wk *worker, a *cluster.Assignment) {
	if o.damaged {
		return
	}
	for _, other := range o.w.workersOf(wk.slot.Instance) {
		// A worker with a later program is held, and waits for this one to be replaced.
		if other.program == wk.program || other.first.Revision > a.Revision {
			continue
		}
		for _, alias := range other.spec.Tasks() {
			if m := other.members[alias]; m != nil && !m.over && m.incarnation > 0 && m.incarnation == o.w.incarnation(wk.slot.Instance, alias) {
				o.w.violate("I11", "%s reads input, while %s has task %v with a former program", wk.name, other.name, alias)
			}
		}
	}
}

// granted judges permissions that a nimbus gives.
func (o *oracle) granted(t *term, slot cluster.WorkerSlot, tasks []msgid.Alias) {
	if o.w.has(FullBucket) && t.epoch != o.w.bucket.epoch() {
		return // it may lead until its next renewal: see onlyLeader
	}
	r := o.recordOf(slot.Instance)
	if r == nil {
		o.w.violate("I10", "epoch %d gives worker %s permissions, but there is no such topology", t.epoch, slot)
		return
	}
	p := placementOf(r, slot.Supervisor, slot.Number)
	for _, alias := range tasks {
		if !slices.Contains(slices.Concat(p.Tasks, p.Standbys, p.Incoming), alias) {
			o.w.violate("I10", "epoch %d gives worker %s permission for task %v, which is placed in %q", t.epoch, slot, alias, placeOf(r, alias))
		}
	}
}

// started judges that a worker process starts in a free slot.
func (o *oracle) started(wk *worker) {
	o.w.result.Starts++
	o.w.log(wk.name, "starts")
	if others := wk.host.in(wk.slot); len(others) > 0 {
		o.w.violate("I10", "%s starts while %s lives in the same slot", wk.name, others[0].name)
	}
}

// quits notes that a worker ends because of one task: its other tasks are started again too.
func (o *oracle) quits(wk *worker) {
	for alias := range wk.members {
		o.causes[taskOf{wk.slot.Instance, alias}]++
	}
}

// taskStarted judges that a task which no fault has hurt is not started again.
func (o *oracle) taskStarted(wk *worker, alias msgid.Alias) {
	of := taskOf{wk.slot.Instance, alias}
	o.starts[of]++
	if o.starts[of] > o.causes[of] && o.w.scenario.Faults&^gentle == 0 && wk.flaw != crashes {
		o.w.violate("I6", "%s starts task %v for the %d. time, and there were %d reasons", wk.name, alias, o.starts[of], o.causes[of])
	}
}

// deleted judges the deletion of a task log.
func (o *oracle) deleted(i cluster.Instance) {
	for _, c := range o.w.bucket.records() {
		if r := c.Record; uses(r, i) {
			o.w.violate("I1", "the log of %s is deleted, but %s, which is %s, needs it", i, r.Instance, r.Status)
		}
	}
	for _, wk := range o.w.workersOf(i) {
		if o.w.now > wk.host.troubled+2*grace && o.w.scenario.Faults&^gentle == 0 {
			o.w.violate("I1", "the log of %s is deleted while %s lives", i, wk.name)
		}
	}
}

// uses reports whether a record needs the log of an instance.
func uses(r *cluster.Record, i cluster.Instance) bool {
	n := nextOf(r)
	return r.Status != cluster.Completed && (r.Instance == i || n != nil && n.Instance == i)
}

// answered notes what a user was promised.
func (o *oracle) answered(verb, name string, r *cluster.Record, err error) {
	if errors.Is(err, cluster.ErrNoNimbus) && !o.w.faulty && !o.w.has(PowerCut) {
		o.w.violate("I6", "the request to %s %s has no answer: %v", verb, name, err)
	}
	if err != nil || r == nil || o.damaged {
		return
	}
	switch {
	case r.Spec.Name != name:
		o.w.violate("I10", "the request to %s %s is answered with %s", verb, name, r.Instance)
	case verb == "kill":
		o.killed[r.Instance] = true
	case verb == "submit":
		o.wanted[r.Instance] = true
		if o.last[r.Instance] == nil {
			o.w.violate("I8", "%s is said to be submitted, and was never written", r.Instance)
		}
	}
}

// listed judges a list of topologies: it is that of the bucket, unless a write is under way.
func (o *oracle) listed(t *term, l *cluster.ListReply) {
	if o.w.has(FullBucket) && t.epoch != o.w.bucket.epoch() {
		return // it may lead until its next renewal: see onlyLeader
	}
	if now := o.w.bucket.epoch(); t.epoch != now {
		o.w.violate("I8", "%s lists topologies in epoch %d, but epoch %d leads", t.name, t.epoch, now)
	}
	var listed, there []cluster.Instance
	for _, s := range l.Topologies {
		listed = append(listed, s.Instance)
	}
	for _, c := range o.w.bucket.records() {
		there = append(there, c.Record.Instance)
	}
	slices.Sort(listed)
	slices.Sort(there)
	if !slices.Equal(listed, there) {
		o.w.violate("I8", "%s lists %v, and there are %v", t.name, listed, there)
	}
}

// judge returns what is not yet as it must be when all faults have healed; "" if nothing is.
func (w *World) judge() string {
	for _, f := range []func() string{
		w.judgeLeader, w.judgeUsers, w.judgeHandovers, w.judgeRecords, w.judgeWorkers, w.judgeStandbys, w.judgeLogs,
		w.judgePoints,
	} {
		if why := f(); why != "" {
			return why
		}
	}
	return ""
}

func (w *World) judgeLeader() string {
	leads := ""
	for _, n := range w.nimbuses {
		t := n.term
		switch {
		case t == nil || t.ctx.Err() != nil:
		case leads != "":
			return fmt.Sprintf("I4 %s and %s lead", leads, n.name)
		case t.epoch != w.bucket.epoch():
			return fmt.Sprintf("I4 %s leads epoch %d, and the newest is %d", n.name, t.epoch, w.bucket.epoch())
		case t.serving:
			leads = n.name
		}
	}
	if leads == "" {
		return "I6 no nimbus leads"
	}
	return ""
}

func (w *World) judgeUsers() string {
	for _, u := range w.users {
		if u.asked > 0 {
			return fmt.Sprintf("I6 %d requests of %s have no answer", u.asked, u.name)
		}
	}
	return ""
}

func (w *World) judgeRecords() string {
	there := map[cluster.Instance]bool{}
	for _, c := range w.bucket.records() {
		r := c.Record
		there[r.Instance] = true
		if why := w.judgeRecord(&c); why != "" {
			return why
		}
	}
	for i := range w.oracle.killed {
		if there[i] {
			return fmt.Sprintf("I8 %s was killed, and is there", i)
		}
	}
	for i := range w.oracle.wanted {
		if !there[i] && !w.oracle.ended[i] {
			return fmt.Sprintf("I8 %s was submitted, and is not there", i)
		}
	}
	return ""
}

// judgeRecord judges that a topology runs as it should.
func (w *World) judgeRecord(c *cluster.Change) string {
	r := c.Record
	switch {
	case r.Status == cluster.Killing:
		return fmt.Sprintf("I6 %s is being killed", r.Instance)
	case r.Status == cluster.Completed:
		if len(r.Placement) > 0 {
			return fmt.Sprintf("I6 %s is complete, and has workers", r.Instance)
		}
		return ""
	case r.Drain != nil && r.Status == cluster.Active && r.Shortage == "":
		return fmt.Sprintf("I6 %s reads no input, since it is drained", r.Instance)
	}
	placed := 0
	for i := range r.Placement {
		placed += len(r.Placement[i].Tasks)
		if why := w.judgePlacement(c, &r.Placement[i]); why != "" {
			return why
		}
	}
	if all := len(r.Spec.Tasks()); placed < all && w.freeSlots() > 0 {
		return fmt.Sprintf("I6 %s runs %d of %d tasks, and %d slots are free: %s", r.Instance, placed, all, w.freeSlots(), r.Shortage)
	} else if placed < all && r.Shortage == "" {
		return fmt.Sprintf("I7 %s runs %d of %d tasks, and no shortage is shown", r.Instance, placed, all)
	}
	return ""
}

// freeSlots counts the slots that tasks can have. Standbys must give way.
func (w *World) freeSlots() (n int) {
	for _, h := range w.hosts {
		if !w.drained(h.name) {
			n += w.scenario.Slots
		}
	}
	for _, c := range w.bucket.records() {
		for _, p := range c.Record.Placement {
			if len(p.Tasks) > 0 && !w.drained(p.Supervisor) {
				n--
			}
		}
	}
	return n
}

// mustAppend is how long a running task may not append anything.
const mustAppend = 4 * time.Second

// judgePlacement judges that a placement's worker runs its tasks, and no other does.
func (w *World) judgePlacement(c *cluster.Change, p *cluster.Placement) string {
	r, slot := c.Record, c.Record.WorkerSlot(p)
	found := w.host(p.Supervisor).in(slot)
	if len(found) != 1 {
		return fmt.Sprintf("I6 worker %s is %d processes", slot, len(found))
	}
	want := slices.SortedFunc(slices.Values(p.Tasks), msgid.Alias.Compare)
	wk := found[0]
	if wk.revision != c.Revision && (wk.refused == "" || !onProbation(r.Start)) {
		return fmt.Sprintf("I6 %s follows revision %d, and the record has %d", wk.name, wk.revision, c.Revision)
	}
	if r.Status == cluster.Failed {
		return ""
	}
	if got := wk.running(); !slices.Equal(got, want) {
		return fmt.Sprintf("I6 %s runs %v, and should run %v", wk.name, got, want)
	}
	for _, alias := range p.Tasks {
		l, m := w.logs[r.Instance], wk.members[alias]
		if l == nil {
			return fmt.Sprintf("I6 %s has no log", r.Instance)
		}
		switch s := l.tasks[alias]; {
		case s == nil && r.Status == cluster.Active:
			return fmt.Sprintf("I6 task %v of %s has not begun", alias, r.Instance)
		case s == nil: // the log was lost, and an inactive task has nothing to append
		case s.incarnation != m.incarnation && r.Status == cluster.Active: // an inactive task may not know yet
			return fmt.Sprintf("I4 %s runs incarnation %d of task %v, and the newest is %d", wk.name, m.incarnation, alias, s.incarnation)
		case r.Status == cluster.Active && w.now-s.last > mustAppend:
			return fmt.Sprintf("I6 task %v of %s has committed nothing for %v", alias, r.Instance, w.now-s.last)
		}
	}
	return ""
}

// judgeWorkers judges that no worker runs that is in no record.
func (w *World) judgeWorkers() string {
	wanted := map[cluster.WorkerSlot]bool{}
	for _, c := range w.bucket.records() {
		for i := range c.Record.Placement {
			wanted[c.Record.WorkerSlot(&c.Record.Placement[i])] = true
		}
	}
	for _, h := range w.hosts {
		for _, wk := range h.workers {
			if !wanted[wk.slot] {
				return fmt.Sprintf("I10 %s lives, and is in no record", wk.name)
			}
		}
		for _, slot := range h.supervisor.Managed() {
			if !wanted[slot] {
				return fmt.Sprintf("I9 %s has a manager of %s, which is in no record", h.supervisor.name, slot)
			}
		}
		for slot := range h.saved {
			if !wanted[slot] {
				return fmt.Sprintf("I9 %s keeps files of %s, which is in no record", h.name, slot)
			}
		}
	}
	return ""
}

// judgeLogs judges that there are the logs that records need, and no others.
func (w *World) judgeLogs() string {
	needed := map[cluster.Instance]bool{}
	for _, c := range w.bucket.records() {
		for i := range w.logs {
			needed[i] = needed[i] || uses(c.Record, i)
		}
		if i := c.Record.Instance; uses(c.Record, i) && w.logs[i] == nil {
			return fmt.Sprintf("I6 %s has no log", i)
		}
	}
	for i := range w.logs {
		if !needed[i] {
			return fmt.Sprintf("I9 the log of %s is left", i)
		}
	}
	return ""
}
