package clustersim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
)

// handovers is what the oracle knows of them.
type handovers struct {
	moves    map[cluster.Instance]int  // how often a task has processed something
	cuts     map[string]int            // the moves of its instance when the cut of an attempt was ordered
	frozen   map[cluster.Instance]bool // it must not move: it has a successor, or is stopped at a savepoint
	released map[cluster.Instance]bool // from probation
	usurped  map[cluster.Instance]bool // see taskBegun
	handed   time.Duration             // when one has ended last
}

func newHandovers() handovers {
	return handovers{
		moves: map[cluster.Instance]int{}, cuts: map[string]int{}, frozen: map[cluster.Instance]bool{},
		released: map[cluster.Instance]bool{}, usurped: map[cluster.Instance]bool{},
	}
}

// nextOf returns as much of a record's next instance as the oracle needs; nil if there is none.
func nextOf(r *cluster.Record) *cluster.Record {
	if r == nil || r.Handover == nil || r.Handover.Next == nil || r.Handover.Next.Instance == "" {
		return nil
	}
	n := r.Handover.Next
	return &cluster.Record{Instance: n.Instance, Spec: n.Spec, Artefact: n.Artefact, Args: n.Args, Placement: n.Placement, Revivals: r.Revivals}
}

// recordOf returns the record of an instance, be it the next one of its topology; nil if the bucket has none.
func (o *oracle) recordOf(i cluster.Instance) *cluster.Record {
	r := o.w.bucket.keys[recordKey+i.Name()].record
	for _, r := range []*cluster.Record{r, nextOf(r)} {
		if r != nil && r.Instance == i {
			return r
		}
	}
	return nil
}

// handing judges what a write does to the handover of a record. Was is nil for a new one.
func (o *oracle) handing(was, r *cluster.Record) {
	w, h := o.w, r.Handover
	if r.Start != nil {
		if s := w.stores[storeOf(r.Instance, r.Start.ID)]; s != nil && s.reader == "" {
			s.reader = r.Instance
		}
	}
	if was == nil {
		return
	}
	if n, still := nextOf(was), nextOf(r); n != nil && n.Instance != r.Instance && (still == nil || still.Instance != n.Instance) {
		o.ended[n.Instance] = true
	}
	switch {
	case onProbation(r.Start) && (o.released[r.Instance] || was.Instance != r.Instance) && !o.damaged:
		w.violate("I12", "%s is on probation after the point of no return", r.Instance)
	case r.Start != nil && !r.Start.Probation:
		o.released[r.Instance] = true
	}
	if r.Status == cluster.Failed && o.released[r.Instance] && strings.Contains(r.Reason, errNoStore.Error()) && !w.has(LostLog) && !o.damaged {
		w.violate("I1", "%s fails, since it needs a store that was deleted", r.Instance)
	}
	if !r.Stopped {
		delete(o.frozen, r.Instance)
	}
	before := was.Handover
	if before != nil && (h == nil || h.Nonce != before.Nonce) {
		o.handedOver(was, r)
	}
	if h == nil || before != nil && before.ID == h.ID && before.Step == h.Step {
		return
	}
	w.log("bucket", "the %s of %s is %s, attempt %s", h.Kind, r.Instance, h.Step, h.ID)
	if r.Handed(h.Nonce) != nil {
		w.violate("I8", "request %s begins a %s of %s, and has a result already", h.Nonce, h.Kind, r.Instance)
	}
	if h.Step == lifecycle.Cutting {
		o.cuts[h.ID] = o.moves[r.Instance]
		if why := o.moving(r); why != "" && o.exact(r.Instance) {
			w.violate("I12", "the cut of %s is ordered while %s", r.Instance, why)
		}
	}
	w.faultSoon()
}

// exact reports whether promises about the state of an instance are judged.
func (o *oracle) exact(i cluster.Instance) bool { return !o.damaged && !o.usurped[i] }

// moving returns why an instance does not stand still; "" if it does.
func (o *oracle) moving(r *cluster.Record) string {
	i := r.Instance
	for _, wk := range o.w.workersOf(i) {
		if wk.flight() != arrived && !r.Parked.Has(receiver.Operator) && !o.w.has(LostLog) {
			return "a tuple is on its way"
		}
		for _, alias := range wk.spec.Tasks() {
			m := wk.members[alias]
			if m != nil && !m.over && !m.complete && m.begun && m.incarnation == o.w.incarnation(i, alias) && (m.busy || wk.active) {
				return fmt.Sprintf("task %v of %s works", alias, wk.name)
			}
		}
	}
	return ""
}

// handoverGranted judges the answer to a request for a handover.
func (o *oracle) handoverGranted(verb, nonce string, r *cluster.Record, err error) {
	if err == nil && r != nil && r.Handed(nonce) == nil && (r.Handover == nil || r.Handover.Nonce != nonce) {
		o.w.violate("I8", "the request to %s %s is granted, and neither under way nor over", verb, r.Spec.Name)
	}
}

// handedOver judges that a handover has a result, and that this is true.
func (o *oracle) handedOver(was, r *cluster.Record) {
	w, h := o.w, was.Handover
	if h.Is(cluster.ForPoint) {
		o.pointEnded(was, r)
		return
	}
	result := r.Handed(h.Nonce)
	if o.handed = w.now; result == nil {
		w.violate("I8", "the %s of %s ends without a result", h.Kind, was.Instance)
		return
	}
	w.log("bucket", "the %s of %s has ended: %q", h.Kind, was.Instance, result.Failed)
	w.result.Handovers.count(h, result)
	switch failed := result.Failed != ""; {
	case failed && (r.Instance != was.Instance || h.Step != cluster.Resuming && r.Artefact.SHA256 != was.Artefact.SHA256):
		w.violate("I8", "the %s of %s is said to have failed, and has had its effect", h.Kind, was.Instance)
	case failed:
		o.rightlyFailed(was, result.Failed)
	case h.Is(cluster.ForRestore):
		o.restored(was, r)
	case r.Artefact.SHA256 != result.Program || h.Stop && !r.Stopped || nextOf(was) != nil && r.Instance != h.Next.Instance:
		w.violate("I8", "the %s of %s is said to be done, and has not had its effect", h.Kind, was.Instance)
	case h.Step == cluster.Resuming:
	case h.Kind != cluster.ForSavepoint && flawOf(r.Args) != "":
		w.violate("I12", "%s has stood its probation with a program that must not: %s", r.Instance, r.Args)
	case h.Kind != cluster.ForStart:
		o.whole(was)
	}
}

// rightlyFailed judges that without faults a handover fails only for its programs, its users, or want of room.
func (o *oracle) rightlyFailed(was *cluster.Record, why string) {
	h := was.Handover
	if o.w.scenario.Faults != 0 || h.Next != nil && flawOf(h.Next.Args) != "" || h.Step == cluster.Resuming || was.Shortage != "" {
		return
	}
	excuses := []string{"the topology ", "find no room"}
	if o.w.scenario.Trouble && h.Saves() { // there each failure can be parked
		excuses[0] = "the topology was killed"
	}
	if !slices.ContainsFunc(excuses, func(s string) bool { return strings.Contains(why, s) }) {
		o.w.violate("I6", "the %s of %s fails without a fault: %s", h.Kind, was.Instance, why)
	}
}

// whole judges the store of a handover that is done: it has all tasks as they were at the cut.
func (o *oracle) whole(was *cluster.Record) {
	w, h, i := o.w, was.Handover, was.Instance
	s := w.stores[storeOf(i, h.ID)]
	if s != nil {
		s.saved = h.Next == nil && !h.Is(cluster.ForPoint)
	}
	if !o.exact(i) {
		return
	}
	if s == nil || !s.complete() {
		w.violate("I12", "the %s of %s is done, and its store is not complete", h.Kind, i)
		return
	}
	for _, alias := range was.Spec.Tasks() {
		if s.ends[alias] != o.cuts[h.ID] {
			w.violate("I12", "the %s of %s has task %v as it was after the cut", h.Kind, i, alias)
		}
	}
	if h.Next == nil && !h.Stop {
		return
	}
	if o.frozen[i] = true; o.moves[i] != o.cuts[h.ID] {
		w.violate("I12", "the %s of %s is done, though it has gone on since the cut", h.Kind, i)
	}
}

// taskBegun notes an incarnation that begins where its task is no longer placed. Its supervisor knows no better, and nothing in the
// control plane keeps it from working until that has the record.
func (o *oracle) taskBegun(wk *worker, m *member) {
	r := cmp.Or(o.recordOf(wk.slot.Instance), o.last[wk.slot.Instance])
	if placeOf(r, m.alias) != fmt.Sprintf("%s/%d", wk.slot.Supervisor, wk.slot.Number) {
		o.usurped[wk.slot.Instance] = true
	}
	if !o.w.has(LostLog) {
		return
	}
	// A log that was lost numbers incarnations anew, so the model cannot tell this one from one that was given up.
	begun := o.w.incarnation(wk.slot.Instance, m.alias)
	for _, other := range o.w.workersOf(wk.slot.Instance) {
		if twin := other.members[m.alias]; other != wk && twin != nil && !twin.over && twin.incarnation == begun {
			o.usurped[wk.slot.Instance] = true
		}
	}
}

// worked judges that a task processes something for good.
func (o *oracle) worked(wk *worker, m *member) {
	i := wk.slot.Instance
	switch o.moves[i]++; {
	case o.frozen[i] && o.exact(i):
		o.w.violate("I12", "task %v of %s goes on after the cut", m.alias, wk.name)
	case m.start != nil && !o.released[i] && !o.damaged:
		o.w.violate("I12", "task %v of %s commits, and its probation has not ended", m.alias, wk.name)
	}
}

// usesStore reports whether a record needs a store.
func usesStore(r *cluster.Record, name core.Store) bool {
	if r != nil && slices.Contains(pointIDs(r), name.ID) {
		return true
	}
	return r != nil && (r.Start != nil && r.Start.ID == name.ID || r.Handover != nil && r.Handover.ID == name.ID)
}

// storeDeleted judges the deletion of a store.
func (o *oracle) storeDeleted(name core.Store) {
	w := o.w
	s, r := w.stores[name], w.bucket.keys[recordKey+name.Topology].record
	switch {
	case o.damaged:
	case s.saved && w.age(s) < core.KeepStores:
		w.violate("I1", "savepoint %s is deleted before its user could read it", name.ID)
	case usesStore(r, name) && (!s.uploaded || s.reader == r.Instance): // else a copy of a submission has come after the kill
		w.violate("I1", "store %s is deleted, but %s needs it", name.ID, r.Instance)
	case r != nil && r.Instance == s.reader && r.Status != cluster.Completed && !w.has(LostLog):
		for _, alias := range r.Spec.Tasks() {
			if t := w.taskState(r.Instance, alias); t == nil || !t.snapshot {
				w.violate("I1", "store %s is deleted, and task %v of %s has no snapshot", name.ID, alias, r.Instance)
			}
		}
	}
}

// judgeHandovers judges that none is under way, and that there are no stores but those that records need.
func (w *World) judgeHandovers() string {
	for _, c := range w.bucket.records() {
		switch r := c.Record; {
		case r.Shortage != "" && (r.Handover == nil || r.Handover.Step == lifecycle.Starting || r.Handover.Step == cluster.Resuming):
		case r.Handover != nil:
			return fmt.Sprintf("I6 the %s of %s is %s", r.Handover.Kind, r.Instance, r.Handover.Step)
		case r.Parked != "" && r.Status != cluster.Failed && !r.Stopped:
			return fmt.Sprintf("I6 %s keeps %s parked", r.Instance, r.Parked)
		case r.Start != nil && r.Status == cluster.Active:
			return fmt.Sprintf("I6 %s still needs its savepoint", r.Instance)
		}
	}
	for _, name := range w.storeNames() {
		if !usesStore(w.bucket.keys[recordKey+name.Topology].record, name) {
			return fmt.Sprintf("I9 store %s is left", name.ID)
		}
	}
	return ""
}

// handoverWithin is how long after the faults a handover may go on: it waits a minute for a program that hangs.
const handoverWithin = 90 * time.Second

// deadline returns by when all must be as it must be.
func (w *World) deadline(healed time.Duration) time.Duration {
	for _, c := range w.bucket.records() {
		if h := c.Record.Handover; h != nil && h.Step != lifecycle.Starting && h.Step != cluster.Resuming {
			return healed + handoverWithin
		}
	}
	return max(healed, w.oracle.handed) + healedWithin
}

// outcomes counts handovers by how they have ended.
type outcomes struct {
	Savepoints, Stops, Upgrades, Rollbacks, Rescales, Scrubs, Starts, Resumed, Retried, Parked, Failed int
}

func (c *outcomes) count(h *cluster.Handover, r *cluster.HandoverResult) {
	switch {
	case r.Failed != "":
		c.Failed++
		return
	case h.Is(cluster.ForRestore): // see restoreCounts
	case h.Step == cluster.Resuming:
		c.Resumed++
	case h.Stop:
		c.Stops++
	default:
		*map[cluster.HandoverKind]*int{
			cluster.ForSavepoint: &c.Savepoints, cluster.ForUpgrade: &c.Upgrades, cluster.ForRollback: &c.Rollbacks,
			cluster.ForRescale: &c.Rescales, cluster.ForScrub: &c.Scrubs, cluster.ForStart: &c.Starts,
		}[h.Kind]++
	}
	if r.Parked != "" {
		c.Parked++
	}
	if h.Attempt > 1 {
		c.Retried++
	}
}

func (c *outcomes) String() string {
	return fmt.Sprintf("savepoints %d, with a stop %d, upgrades %d, rollbacks %d, rescales %d, scrubs %d, starts %d, from the log %d; at a later attempt %d; around parked operators %d; failed %d",
		c.Savepoints, c.Stops, c.Upgrades, c.Rollbacks, c.Rescales, c.Scrubs, c.Starts, c.Resumed, c.Retried, c.Parked, c.Failed)
}
