package core

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/msgid"
)

// A Config holds the time limits of a Core.
type Config struct {
	Detection     time.Duration // silence after which a punctual supervisor and its workers are given up; default cluster.Detection
	MostDetection time.Duration // the same for those whose signs of life come with gaps; default cluster.MostDetection, and at least Detection
	// Grace is how long a topology's workers must have been silent, after its end, before its log is deleted. It must
	// exceed a supervisor's StopWait, and the lease. Default 10 s.
	Grace time.Duration
	// NewInstance names a submission; default cluster.NewInstance.
	NewInstance func(name string) cluster.Instance
	// Revoked reports whether a user's signature counts no more; default: all count.
	Revoked func(key string) bool
}

// A Core holds the knowledge of the leading nimbus.
type Core struct {
	cfg          Config
	began        time.Time // when it was loaded first
	clock        clock
	topologies   map[string]*topology
	hosts        map[string]*host
	pending      map[string]*Submission
	retired      map[cluster.Instance]*retiredLog
	spent        map[Store]bool  // stores that are to be deleted
	urgent       bool            // a heartbeat has come that a handover may wait for
	unchangedFor []string        // the hosts that were up and the workers that were lost when the scheduler had nothing to change; nil: ask it
	events       []cluster.Event // events of the cluster, yet to be returned
}

// A topology is a record, with the heartbeats of its workers.
type topology struct {
	record   *cluster.Record
	revision uint64
	workers  map[schedule.Slot]*worker   // one for each placement
	lost     map[msgid.Alias]status.Lost // as heartbeats reported them
	killAt   time.Time                   // as this process's clock runs: the wall's may jump
	log      cluster.LogUse              // as it was read last
	inquiry  inspection
	machine  lifecycle.Machine    // a new one for each request
	next     *topology            // of record.Successor; nil: there is none
	attempt  attempt              // of its handover
	move     moveTimes            // of its planned move
	fetched  map[string]time.Time // when each unconfirmed savepoint was last read, by its ID
	pointing pointing
	strays   []cluster.WorkerSlot // that were warned of
	facts    facts.Comparison

	upgraded  bool       // the bucket has the record in an older format
	foreigner *foreigner // the one that was heard last; nil: none was
}

func newTopology() *topology {
	return &topology{workers: map[schedule.Slot]*worker{}, lost: map[msgid.Alias]status.Lost{}}
}

// A Write is the new state of a record.
type Write struct {
	Name   string
	Record *cluster.Record // nil: it is to be removed
	Events []cluster.Event // to be published when it is written
}

// New returns a Core that knows nothing.
func New(cfg Config) *Core {
	cfg.Detection = cmp.Or(cfg.Detection, cluster.Detection)
	cfg.MostDetection = max(cmp.Or(cfg.MostDetection, cluster.MostDetection), cfg.Detection)
	cfg.Grace = cmp.Or(cfg.Grace, 10*time.Second)
	if cfg.NewInstance == nil {
		cfg.NewInstance = cluster.NewInstance
	}
	return &Core{
		cfg: cfg, clock: clock{servers: map[string]*server{}}, topologies: map[string]*topology{}, hosts: map[string]*host{},
		pending: map[string]*Submission{}, retired: map[cluster.Instance]*retiredLog{}, spent: map[Store]bool{},
	}
}

// Load replaces the records by those that were read. Heartbeats are kept.
func (c *Core) Load(now time.Time, records []cluster.Change, hosts []cluster.Host) {
	if c.began.IsZero() {
		c.began, c.clock.answered = now, now
	}
	known := map[string]bool{}
	for _, r := range records {
		if r.Record != nil {
			known[r.Name] = true
			c.Stored(now, &Write{Name: r.Name, Record: r.Record}, r.Revision)
			c.topologies[r.Name].upgraded = r.Upgraded
		}
	}
	for name := range c.topologies {
		if !known[name] {
			c.Stored(now, &Write{Name: name}, 0)
		}
	}
	joined := map[string]bool{}
	for i := range hosts {
		joined[hosts[i].Name] = true
		c.joined(&hosts[i])
	}
	maps.DeleteFunc(c.hosts, func(name string, _ *host) bool { return !joined[name] })
}

// Stored must be called when a Write is in the bucket, at a revision.
func (c *Core) Stored(now time.Time, w *Write, revision uint64) {
	c.unchangedFor = nil
	t := c.topologies[w.Name]
	if t != nil {
		c.retireInstances(t.record, w.Record)
		c.retireStores(t.record, w.Record)
	}
	if t != nil && t.next != nil && w.Record != nil && w.Record.Instance == t.next.record.Instance {
		t = t.next // its workers are known
		c.topologies[w.Name] = t
	}
	if t != nil && (w.Record == nil || w.Record.Instance != t.record.Instance) {
		delete(c.topologies, w.Name)
		t = nil
	}
	if w.Record == nil {
		return
	}
	if s := c.pending[w.Name]; s != nil && answered(w.Record, s.Request.Nonce) {
		delete(c.pending, w.Name)
	}
	if t == nil {
		t = newTopology()
		c.topologies[w.Name] = t
	}
	if t.record == nil || !t.record.KillAt.Equal(w.Record.KillAt) {
		t.killAt = killAt(now, w.Record)
	}
	if w.Record.Next() != nil && (t.record == nil || !submitted(t.record, w.Record.Next().Nonce)) {
		t.machine = lifecycle.Machine{}
	}
	if h := w.Record.Handover; h != nil && h.ID != t.attempt.id {
		t.machine, t.attempt = lifecycle.Machine{}, attempt{id: h.ID}
	}
	if t.record != nil && t.record.Status == cluster.Failed && w.Record.Status != cluster.Failed {
		t.clearStartFailures()
	}
	if t.record == nil || t.record.Move != w.Record.Move {
		t.move = moveTimes{began: now, progress: now}
	}
	t.record, t.revision, t.upgraded = w.Record, revision, false
	t.updateWorkers(now, c.clock.now)
	t.updateSuccessor(now, c.clock.now)
	if w.Record.Status == cluster.Completed {
		c.retireLog(w.Record)
	}
}

// killAt returns when a topology is to end. The wall clock may have jumped since that was written, so it is no later
// than was asked for then.
func killAt(now time.Time, r *cluster.Record) time.Time {
	left := min(r.KillAt.Sub(now), r.KillAt.Sub(r.Since))
	return now.Add(max(0, left))
}

// slot makes the workers those of the placement. One that stays remains known.
func (t *topology) updateWorkers(now time.Time, placed moment) {
	was := t.workers
	t.workers = make(map[schedule.Slot]*worker, len(t.record.Placement))
	for i := range t.record.Placement {
		at := slot(&t.record.Placement[i])
		if t.workers[at] = was[at]; was[at] == nil {
			t.workers[at] = &worker{since: now, placed: placed}
		}
	}
}

func slot(p *cluster.Placement) schedule.Slot {
	return schedule.Slot{Supervisor: p.Supervisor, Number: p.Slot}
}

// placed is all without the workers that only keep standbys: nothing waits for those.
func (t *topology) placed(yield func(*cluster.Placement, *worker) bool) {
	for p, w := range t.all {
		if len(p.Tasks) > 0 && !yield(p, w) {
			return
		}
	}
}

// all yields each placement of the record with its worker.
func (t *topology) all(yield func(*cluster.Placement, *worker) bool) {
	for i := range t.record.Placement {
		if p := &t.record.Placement[i]; !yield(p, t.workers[slot(p)]) {
			return
		}
	}
}

// wall returns a moment in the form that records have.
func wall(now time.Time) time.Time { return now.UTC().Round(0) }

// Record returns the record of that name, or nil.
func (c *Core) Record(name string) *cluster.Record {
	if t := c.topologies[name]; t != nil {
		return t.record
	}
	return nil
}

// Decide returns the records to be written now. When they are written, call it again: it may return more.
func (c *Core) Decide(now time.Time) []Write {
	c.urgent = false
	c.reportSilentHosts(now)
	if writes := c.rewrite(now); len(writes) > 0 {
		return writes
	}
	if writes := c.changeStatus(now); len(writes) > 0 {
		return writes
	}
	return c.place(now)
}

// Urgent reports whether Decide should be called at once: a topology may stand still until it is.
func (c *Core) Urgent() bool { return c.urgent }

func (c *Core) clusterEvent(now time.Time, kind cluster.EventKind, format string, args ...any) {
	c.events = append(c.events, cluster.Event{At: wall(now), Kind: kind, Text: fmt.Sprintf(format, args...)})
}

// Events returns the events that belong to no Write, since it was called last.
func (c *Core) Events() []cluster.Event {
	events := c.events
	c.events = nil
	return events
}
