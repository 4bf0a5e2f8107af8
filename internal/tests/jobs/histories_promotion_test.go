package jobs

import (
	"database/sql"

	"github.com/askback/askback/internal/testkit/pgtest"
)

// startPair gives the history a source of its own, with a standby.
func (h *tableHistory) startPair() {
	h.primary = pgtest.StartNewest(h.T, "autovacuum=off")
	h.standby = h.primary.Standby("hot_standby_feedback=on")
	h.sourceDSN = h.primary.DSNOr(h.standby) + " target_session_attrs=primary"
	h.source = h.open(h.primary.DSN())
	// A standby takes no slot that is older than all its others. Without this one it would wait for the job's to advance.
	h.exec(h.source, "SELECT pg_create_logical_replication_slot('oldest', 'pgoutput', failover => true)")
	h.syncSlots(h.open(h.standby.DSN()), " FROM pg_replication_slots")
}

// promote replaces the source by its standby. That may lack the slot, or the last writes.
func (h *tableHistory) promote() {
	standby := h.open(h.standby.DSN())
	hasSlot, lacksWrites := h.r.IntN(3) > 0, h.r.IntN(3) == 0
	if hasSlot {
		h.resume()
		h.syncSlots(standby, h.slot())
		h.write()
	}
	if h.r.IntN(4) == 0 {
		pick(h.r, h.drain, h.abort)()
	}
	h.tell("promote: the standby has the slot: %v, lacks writes: %v", hasSlot, lacksWrites)
	h.awaitReplay(standby)
	h.standby.Promote()
	if lacksWrites {
		h.write()
		if h.job != nil {
			h.awaitRead()
		}
	}
	h.primary.Kill()
	h.source, h.primary, h.standby = standby, nil, nil
}

// syncSlots waits until the standby would keep a slot.
func (h *tableHistory) syncSlots(standby *sql.DB, fromSlot string) {
	h.until(func() string {
		h.awaitReplay(standby)
		ask(standby, "SELECT pg_sync_replication_slots()") // it fails while a slot is being made
		return unless(standby, "SELECT synced AND NOT temporary"+fromSlot)
	})
}

func (h *tableHistory) awaitReplay(standby *sql.DB) {
	end := ask(h.source, "SELECT pg_current_wal_flush_lsn()::text")
	h.untilTrue(standby, "SELECT pg_last_wal_replay_lsn() >= '"+end+"'")
}
