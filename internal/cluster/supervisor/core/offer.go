package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// When a worker dies, its tasks that have standbys are offered to nimbus. The next process starts as
// early as ever, but without those tasks: they would fence the standbys that take over. It gets
// them when nimbus has left them here, or does not answer.
//
// Only a worker that would be restarted at once is offered. So a program that keeps crashing passes
// through each slot once, and then stays where its restarts are delayed.

const (
	// OfferTimeout is how long tasks are held back for the answer of nimbus.
	OfferTimeout = time.Second
	// recordTimeout is the same for the record that the answer names.
	recordTimeout = 10 * time.Second
)

// An offer holds tasks back.
type offer struct {
	*cluster.Offer
	until    time.Time
	revision uint64 // that nimbus has answered with; 0: it has not
}

// Dying notes that the process has begun to end. Exited follows when the system has freed its
// memory, which may take long.
func (m *Manager) Dying(now time.Time) {
	r := m.run
	if r == nil || m.delay > 0 && now.Sub(r.Since) < longRun {
		return
	}
	loss := cluster.Loss{Cause: fmt.Sprintf("worker %s has died", m.slot), LastSeen: now.Round(0), DetectedAt: now.Round(0)}
	if r.hung != "" {
		loss.Cause, loss.LastSeen = fmt.Sprintf("worker %s: %s", m.slot, r.hung), r.lastSign().Round(0)
	}
	m.makeOffer(now, r, loss)
}

// Followed returns the tasks of the slot that have a standby.
func (w *Desired) Followed() (tasks []msgid.Alias) {
	for _, alias := range w.Placement.Tasks {
		if slices.ContainsFunc(w.Record.Placement, func(p cluster.Placement) bool {
			return slices.Contains(p.Standbys, alias) || slices.Contains(p.Incoming, alias)
		}) {
			tasks = append(tasks, alias)
		}
	}
	return tasks
}

func (m *Manager) makeOffer(now time.Time, r *Run, loss cluster.Loss) {
	if r.offered || r.stopping || m.desired == nil || m.offer != nil {
		return
	}
	if tasks := m.desired.Followed(); len(tasks) > 0 {
		r.offered = true
		m.offer = &offer{Offer: &cluster.Offer{Slot: m.slot, PID: r.PID, Tasks: tasks, Loss: loss}, until: now.Add(OfferTimeout)}
		m.env.Offer(m.offer.Offer)
	}
}

// Offered reports the revision that nimbus has answered an offer with; 0 if no nimbus leads.
func (m *Manager) Offered(now time.Time, q *cluster.Offer, revision uint64) {
	switch o := m.offer; {
	case o == nil || o.Offer != q:
	case revision == 0:
		m.offer = nil
	default:
		o.revision, o.until = revision, now.Add(recordTimeout)
	}
}

// settleOffer ends the offer once the record has the decision, or none is to be expected.
func (m *Manager) settleOffer(now time.Time) {
	if o := m.offer; o != nil && (!now.Before(o.until) || o.revision > 0 && m.desired != nil && m.desired.Revision >= o.revision) {
		m.offer = nil
	}
}

// holdBack turns the offered tasks of an assignment into standbys, so that their files stay. The
// result counts as the revision before: the whole assignment replaces it, and until then no
// heartbeat claims that the worker follows the record.
func (o *offer) holdBack(a *cluster.Assignment) {
	if o == nil {
		return
	}
	all := a.Tasks
	a.Tasks = nil
	a.Revision--
	for _, alias := range all {
		if slices.Contains(o.Tasks, alias) {
			a.Standbys = append(a.Standbys, alias)
		} else {
			a.Tasks = append(a.Tasks, alias)
		}
	}
}
