package follow

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/source/reading"
)

// A slot is a row of pg_replication_slots.
type slot struct {
	There, Lost bool
	Here        bool // it is for pgoutput in this database
	Unsynced    bool // the server could keep it on its standbys, and does not
	PID         int
	Holder      string // the application_name of PID
	Confirmed   lsn
}

func (s session) slot(ctx context.Context, name string) (found slot, err error) {
	err = s.get(ctx, &found, `SELECT true AS there, wal_status = 'lost' AS lost, plugin = 'pgoutput' AND database = current_database() AS here,
		active_pid AS pid, (SELECT application_name FROM pg_stat_get_activity(active_pid) WHERE pid = active_pid) AS holder, confirmed_flush_lsn - '0/0' AS confirmed,
		to_jsonb(s) ->> 'failover' = 'false' AND NOT pg_is_in_recovery() AS unsynced
		FROM pg_replication_slots s WHERE slot_name = $1`, name)
	return found, err
}

// dropSQL returns a statement that drops a slot, if it is there.
func dropSQL(slot string) string {
	return fmt.Sprintf("SELECT pg_drop_replication_slot('%s') FROM pg_replication_slots WHERE slot_name = '%[1]s'", slot)
}

var notInSlotName = regexp.MustCompile(`[^a-z0-9_]`)

// instanceSuffix is what a cluster adds to the name of a job.
var instanceSuffix = regexp.MustCompile(`-[a-z2-7]{8}$`)

// nameSlot begins a plan if the position has none for the configured slot. The slot is created when
// a snapshot has that plan. So a slot that exists without one is another job's.
func (r *reader) nameSlot(ctx context.Context) error {
	was := r.at.Plan
	if was != nil && cmp.Or(r.Slot, was.Slot) == was.Slot {
		return nil
	}
	job := r.task.Job
	if run := localrun.Of(ctx); run != nil && run.Journal != nil { // in a worker: else each submit would leave the slot of the last one behind, unnoticed
		job = instanceSuffix.ReplaceAllString(job, "")
	}
	name := cmp.Or(r.Slot, notInSlotName.ReplaceAllString(strings.ToLower("askback_"+job+"_"+r.Name), "_"))
	if len(name) > 63 {
		name = fmt.Sprintf("%s_%08x", name[:54], checksum(name))
	}
	s, err := r.db.slot(ctx, name)
	if err != nil {
		return err
	}
	if s.There && !r.inherits(ctx, s) {
		return refuse("replication slot %s exists, and this job's state does not know it. If another job reads it, set FollowConfig.Slot to another name. "+
			"If an earlier run has left it, remove it: %s", name, dropSQL(name))
	}
	if was != nil {
		warn(ctx, "the source changes to slot %s. Slot %s keeps WAL for as long as it exists; if no job needs it, remove it: %s", name, was.Slot, dropSQL(was.Slot))
	}
	r.at = Position{Plan: &plan{Slot: name, Owner: rand.Text()[:16], Shift: r.at.At(), Renews: s.There}}
	r.awaitSnapshot()
	return nil
}

// inherits reports whether a slot counts as the job's although its state does not know it. A restore
// has taken the job back to before it made the slot, and its tables need nothing that the slot has kept.
// Only the default name shows that the slot is the job's.
func (r *reader) inherits(ctx context.Context, s slot) bool {
	run := localrun.Of(ctx)
	hasStream := slices.ContainsFunc(r.Targets, func(t Target) bool { return t.Stream })
	return run != nil && run.Restored && r.Slot == "" && s.Here && !hasStream
}

// awaitSnapshot has the reader pause until a snapshot has its plan.
func (r *reader) awaitSnapshot() {
	r.opened = time.Now()
	r.unstored.Store(r.at.Plan)
	r.emit(Event{})
}

// followsPrimary reports whether the source is to go on with a slot that it has read on a primary.
func (r *reader) followsPrimary() bool {
	p := r.at.Plan
	return p != nil && p.System != "" && !p.Standby && cmp.Or(r.Slot, p.Slot) == p.Slot
}

// userName returns the application_name of the reader's connections, without the incarnation.
func (r *reader) userName() string { return "askback " + r.at.Plan.Owner + " " }

func (r *reader) connectAs(ctx context.Context, replication bool) (session, error) {
	return r.connect(ctx, fmt.Sprint(r.userName(), uint64(r.task.Incarnation)), replication)
}

// takeSlot makes sure that the slot exists, is free, and has all changes since the position.
func (r *reader) takeSlot(ctx context.Context) error {
	if r.elsewhere() {
		return r.move(ctx)
	}
	p := r.at.Plan
	missing := "this database has no replication slot " + p.Slot + " any more: it was dropped, or lost in a failover"
	s, err := r.freeSlot(ctx)
	switch {
	case err != nil:
		return err
	case s.There && !s.Here:
		return refuse("replication slot %s belongs to another database or plugin: correct the connection string, "+
			"or set FollowConfig.Slot to a new name", p.Slot)
	case p.System == "" || p.Renews:
		return r.beginSlot(ctx, s)
	case !s.There && (r.server.End < r.at.LSN || p.Publication != r.server.Publication):
		return r.doubt(ctx, missing)
	case !s.There:
		return gap{missing}
	case s.Lost && r.server.Standby:
		return gapf("the standby has invalidated slot %s (hot_standby_feedback, max_slot_wal_keep_size)", p.Slot)
	case s.Lost:
		return gapf("the server has removed WAL that slot %s needs (max_slot_wal_keep_size, "+
			"idle_replication_slot_timeout)", p.Slot)
	case p.Publication != r.server.Publication:
		return gapf("publication %s is not the one that slot %s began with", r.Publication, p.Slot)
	case s.Confirmed > r.at.LSN:
		return gapf("the job's state is at %v, and slot %s has gone on to %v, as after a start from a savepoint or a "+
			"restore point", r.at.LSN, p.Slot, s.Confirmed)
	}
	return r.checkHistory(ctx, s.Confirmed)
}

// beginSlot has the position begin at a slot that is new, or as good as new.
func (r *reader) beginSlot(ctx context.Context, s slot) (err error) {
	name := r.at.Plan.Slot
	switch {
	case s.Lost:
		err = r.db.Exec(ctx, dropSQL(name)).Close()
	case s.There && r.at.Plan.Renews: // what it has kept may not be readable
		err = r.db.Exec(ctx, "SELECT pg_replication_slot_advance("+literal(name)+", "+logEnd+")").Close()
	}
	if err == nil && (s.Lost || !s.There) {
		err = r.createSlot(ctx)
	}
	if err != nil {
		return err
	}
	s, err = r.db.slot(ctx, name)
	if err != nil {
		return err
	}
	p := r.edit()
	p.System, p.Publication, p.Renews = r.server.System, r.server.Publication, false
	r.at.LSN = s.Confirmed
	return nil
}

// freeSlot ends the connection of an earlier incarnation, or of this one. One that has confirmed
// more than this one has read is no zombie: it belongs to the job that our savepoint was taken of.
func (r *reader) freeSlot(ctx context.Context) (slot, error) {
	p := r.at.Plan
	for tries := 0; ; tries++ {
		s, err := r.db.slot(ctx, p.Slot)
		if err != nil || s.PID == 0 {
			return s, err
		}
		number, ours := strings.CutPrefix(s.Holder, r.userName())
		incarnation, _ := strconv.ParseUint(number, 10, 64)
		if ours && incarnation <= uint64(r.task.Incarnation) && (p.System == "" || p.Renews || s.Confirmed <= r.at.LSN) {
			err = r.db.get(ctx, new(struct{}), "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = $1 AND application_name = $2", strconv.Itoa(s.PID), s.Holder)
		}
		if tries == 50 {
			err = fmt.Errorf("replication slot %s is read by process %d (%q), and takes one reader: stop that one, or set FollowConfig.Slot to a new name", p.Slot, s.PID, s.Holder)
		}
		if err = cmp.Or(err, retry.Sleep(ctx, 10*time.Millisecond)); err != nil {
			return s, err
		}
	}
}

// createSlot waits for all transactions that are writing.
func (r *reader) createSlot(ctx context.Context) error {
	name := r.at.Plan.Slot
	if run := localrun.Of(ctx); run != nil && run.Temporary {
		run.Service("postgres "+r.Name, func() localrun.Service { return dropper{r.Config, name, reading.TaskOf(ctx)} })
	}
	creator, err := r.connectAs(ctx, false)
	if err != nil {
		return err
	}
	defer creator.close()
	awaited := "transactions that are open: see pg_stat_activity"
	if r.server.Standby {
		awaited = "the primary: end its open transactions, or run SELECT pg_log_standby_snapshot() there"
	}
	slow := time.AfterFunc(patience, func() { warn(ctx, "creating slot %s waits for %s", name, awaited) })
	defer slow.Stop()
	create := "SELECT pg_create_logical_replication_slot($1, 'pgoutput')::text"
	if r.server.major() >= 17 && !r.server.Standby {
		create = "SELECT pg_create_logical_replication_slot($1, 'pgoutput', failover => true)::text"
	}
	if err := creator.get(ctx, new(struct{}), create, name); err != nil {
		return fmt.Errorf("create replication slot %s: %w", name, err)
	}
	return nil
}

// A dropper removes the slot of a run whose state ends with it.
type dropper struct {
	*Config
	slot string
	task reading.Task
}

func (d dropper) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s, err := d.connect(ctx, "askback", true)
	defer s.close()
	if err == nil {
		err = s.Exec(ctx, "DROP_REPLICATION_SLOT "+quote(d.slot)+" WAIT").Close()
	}
	if err != nil && sqlState(err) != "42704" {
		d.task.Warn("the replication slot keeps WAL until you remove it: "+dropSQL(d.slot), err)
	}
}

// patience is how long the database may keep the source waiting before the log says why.
const patience = 5 * time.Second

func warn(ctx context.Context, format string, args ...any) {
	reading.TaskOf(ctx).Warn("postgres source", fmt.Errorf(format, args...))
}
