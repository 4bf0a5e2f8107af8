package histories

import (
	"database/sql"

	"github.com/askback/askback/internal/testkit/pgtest"
)

// startPair gives the history a source of its own, with a standby.
func (h *history) startPair() {
	h.primary = pgtest.StartNewest(h.T, "autovacuum=off")
	h.standby = h.primary.Standby("hot_standby_feedback=on")
	h.sourceDSN = h.primary.DSNOr(h.standby) + " target_session_attrs=primary"
	h.source = h.open(h.primary.DSN())
}

// promote replaces the source by its standby. That may lack the slot, or the last writes.
func (h *history) promote() {
	standby := h.open(h.standby.DSN())
	hasSlot, lacksWrites := h.r.IntN(3) > 0, h.r.IntN(3) == 0
	if hasSlot {
		h.resume()
		h.syncSlot(standby)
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

// syncSlot waits until the standby would keep the job's slot.
func (h *history) syncSlot(standby *sql.DB) {
	h.tell("copy the slot to the standby")
	h.until(func() string {
		h.exec(h.source, "SELECT pg_log_standby_snapshot()") // so the slot catches up with the standby
		h.awaitReplay(standby)
		failure := ask(standby, "SELECT pg_sync_replication_slots()")
		if unless(standby, "SELECT synced AND NOT temporary"+h.slot()) == "" {
			return ""
		}
		return "the standby does not take " + ask(h.source, "SELECT to_json(pg_replication_slots)"+h.slot()) + failure + ask(h.source, "SELECT pg_current_wal_lsn()::text || pg_current_snapshot()")
	})
}

func (h *history) awaitReplay(standby *sql.DB) {
	end := ask(h.source, "SELECT pg_current_wal_flush_lsn()::text")
	h.untilTrue(standby, "SELECT pg_last_wal_replay_lsn() >= '"+end+"'")
}
