package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// The oracle learns of a restore what its user does. It strikes from the input what is printed as
// lost, and from the books what is printed as written again. The rest must be exact.

// Bugs of a restore.
const (
	LossUntold   Bug = "loss_untold"   // a source passes over one record more than it prints
	LossOvertold Bug = "loss_overtold" // or one fewer
	AgainUntold  Bug = "again_untold"  // only the first task of a sink prints that it writes again
)

// TroubleBugs lists those that need the scenarios of CombinedOf.
var TroubleBugs = []Bug{NoFlush, LossUntold, LossOvertold, AgainUntold, PlanUnseen, SavepointUnseen, RestoreUnasked}

const lossForm = "%s from %d before %d"

// printed is what one probation has said of the sinks.
type printed struct {
	again  map[*book]bool // what it has got since the point is written again
	unsure map[string]int // by sink that was down: so many tuples in flight, which it may have
}

func (r *restore) readChanges(all savepoint.Changes) {
	for _, f := range r.flights {
		for _, c := range all {
			if (slices.Contains(f.Away, c.Step) || f.Unsure && f.To == c.Step) && strings.HasSuffix(c.Detail, "is written again") {
				r.unsure[c.Step] += int(f.Tuples)
			}
		}
	}
}

// readPrinted has the oracle read what a task prints on probation. Later is too late for a dry run.
func (w *World) readPrinted(cfg *task.Config) {
	cfg.OnGone = func(text string) { w.readUnlisted(text) }
	h, alias := w.deploy.handover, cfg.Task.Alias
	if h == nil || h.restore == nil {
		return
	}
	cfg.OnGone = func(text string) {
		if w.event("prints", alias, 0, text); !w.readUnlisted(text) {
			w.readLoss(text)
		}
	}
	r := h.restore
	cfg.OnAgain = func(text string) {
		w.event("prints", alias, 0, text)
		if !strings.HasSuffix(text, "is written again") {
			w.violate("I17", "no output has lost anything, and %v prints: %s", alias, text)
		}
		for i, b := range w.parts.books[alias.Operator] {
			cell := fmt.Sprintf("for task %v,", msgid.Alias{Operator: alias.Operator, Index: i})
			if strings.Contains(text, cell) && (i == 0 || w.scenario.Bug != AgainUntold) {
				r.again[b] = true
			}
		}
	}
}

// readUnlisted reports whether a source says that it begins anew. It may then choose "the latest" again.
func (w *World) readUnlisted(text string) bool {
	anew := strings.Contains(text, "begins as a new source")
	if anew && w.onProbation() {
		for _, p := range w.parts.partitions {
			_, known := w.deploy.handover.point.unended[p.name]
			p.opened = p.opened && known
		}
	}
	return anew
}

func (w *World) readLoss(text string) {
	var name string
	var from, to int
	if _, err := fmt.Sscanf(text, `source "a" LOSES input: `+lossForm, &name, &from, &to); err != nil {
		w.violate("I17", "a source that can tell what is gone prints: %s", text)
		return
	}
	switch w.scenario.Bug {
	case LossUntold:
		to--
	case LossOvertold:
		from = max(0, from-1)
	}
	for entries := w.parts.named(name).entries; from < to; from++ {
		if e := &entries[from]; e.kind != skippedEntry {
			e.kind = skippedEntry
			w.result.deploys.restores.lost++
		}
	}
}

// judgeSoFar checks the books of a plan that will not come to its end, before any of it is struck.
func (k *partitioned) judgeSoFar() {
	k.judgeOrder()
	for _, sink := range slices.Sorted(maps.Keys(k.books)) {
		got, once := k.committed(sink), map[record]int{}
		for v := range got {
			if sink != "y" || k.named(v.Partition).entries[v.N].kind == valueEntry && !k.refused(v) {
				once[v] = 1
			}
		}
		k.compare(sink, got, once)
	}
}

// judgeRestore takes the records of the books back to the point. Their positions stay.
func (w *World) judgeRestore(h *handover) {
	k, r, count := w.parts, h.restore, &w.result.deploys.restores
	count.done++
	count.flown += min(1, h.inFlight)
	for _, sink := range slices.Sorted(maps.Keys(k.books)) {
		_, unasked := r.unsure[sink] // the probation need not wait for its output
		for i, b := range k.books[sink] {
			was := r.books[b]
			since := len(b.records) - len(was.records)
			if !unasked && (since > 0 && !r.again[b] || r.again[b] && b.position == was.position) {
				w.violate("I17", "task %d of sink %s has committed %d records since the restore point; printed: %v", i, sink, since, r.again[b])
			}
			if b.position != was.position {
				b.abandoned = b.position
			}
			count.repeated += since
			b.records = b.records[:len(was.records)]
		}
		k.commits[sink] = k.commits[sink][:r.commits[sink]]
	}
	k.doubled = maps.Clone(r.unsure)
	for sink, n := range r.doubled {
		k.doubled[sink] += n
	}
	w.deploy.kept = nil // their counts of records are void
}

// unseized reports whether a sink is saved that has been down since a restore. The next plan would
// find the position that the restore has left behind, and ask for --write-again once more.
func (w *World) unseized(m *savepoint.Manifest) bool {
	for _, f := range m.Flights {
		for _, sink := range f.Away {
			if slices.ContainsFunc(w.parts.books[sink], func(b *book) bool { return b.abandoned != "" && b.abandoned == b.position }) {
				return true
			}
		}
	}
	return false
}

// withoutDoubled strikes from a commit the tuples in flight that the sink had written before it went down.
func (k *partitioned) withoutDoubled(sink string, records []record) (rest []record) {
	for _, v := range records {
		if k.doubled[sink] > 0 && slices.Contains(k.commits[sink], v) {
			k.doubled[sink]--
		} else {
			rest = append(rest, v)
		}
	}
	return rest
}
