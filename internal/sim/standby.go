package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// Bugs of standbys.
const (
	StaleState Bug = "stale_state" // a promoted standby does not apply the changes that it has not seen
	TailUnread Bug = "tail_unread" // it begins from the history that it has last read, before the fence
)

// StandbyBugs lists them, and those of files.
var StandbyBugs = []Bug{StaleState, TailUnread, FileMistaken, FilesKept}

// WithStandbys returns the scenario with files and standbys, and with faults that promote them. A strategy whose
// bolts can have none is replaced by backtrack.
func (s Scenario) WithStandbys() Scenario {
	r := rand.New(rand.NewPCG(s.Seed, 73))
	if s.Strategy != "ack" {
		s.Strategy = "backtrack"
	}
	s.Faults |= []Faults{Crash, Zombie, Crash | Zombie}[r.IntN(3)]
	s.Settings.FollowEvery = []int{4, 16, 40, 100}[r.IntN(4)]
	s.Settings.FaultRate = min(s.Settings.FaultRate, 1+r.IntN(10)) // so that snapshots come between promotions
	return s.WithFiles()
}

// Standbys counts what has happened to them. Promotions count only if the standby has state.
type Standbys struct {
	Promoted int `json:"promoted"`
	Warm     int `json:"warm"`    // of these, without reading the whole state
	Lagging  int `json:"lagging"` // with snapshots that it had not seen
	Alive    int `json:"alive"`   // while an earlier incarnation lived
	Twice    int `json:"twice"`   // while another promoted one lived, or after its own promotion had failed
	Purged   int `json:"purged"`  // readings of a log that was purged past the standby
	Lost     int `json:"lost"`    // of one that had lost what the standby had read
}

// A standby is one of the two that a task may have. They outlive power cuts, as on another host.
type standby struct {
	*task.Standby
	busy     bool // it follows, or is being promoted
	tried    bool // to promote it
	last     checkpoint.Entry
	commits  int                 // of its slot, when it last followed
	lastRead *checkpoint.History // for the bugs
}

// A distant log lets other steps happen before each request of a standby.
type distant struct {
	checkpoint.Log
	w  *World
	by *standby
}

func (d distant) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	if d.by.busy && d.w.faulty && d.w.chance(4) {
		d.w.meanwhile()
	}
	return d.Log.Read(ctx, alias, from, to, yield)
}

// Append lets an incarnation that still runs overtake a promotion.
func (d distant) Append(ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	if d.by.busy {
		if in := d.w.some(func(in *instance) bool { return in.task.Alias == alias && in.canWrite() }); in != nil {
			in.write()
		}
	}
	return d.Log.Append(ctx, alias, expect, data)
}

// follow lets a standby read on, now and then.
func (w *World) follow() {
	every := w.scenario.Settings.FollowEvery
	if every == 0 || w.strategy.Base != nil || !w.chance(every) {
		return
	}
	s, i := w.slots[w.rand.IntN(len(w.slots))], w.rand.IntN(4)/3 // the second one lags more
	if s.standbys[i] == nil {
		b := new(standby)
		cfg := task.Config{Plan: w.plan, Task: s.task, FileSize: w.scenario.Settings.FileSize}
		b.Standby = task.NewStandby(cfg, distant{w.store, w, b}, checkpoint.Options{ID: 1, Pause: func(context.Context, int) error {
			if w.chance(4) {
				return errGone
			}
			return nil
		}})
		s.standbys[i] = b
	}
	b := s.standbys[i]
	if b.busy {
		return
	}
	w.meets(s, b)
	commits, losses := s.commits, w.result.Losses
	b.busy, w.running = true, nil
	err := b.Follow(context.Background())
	b.busy = false
	w.event("follow", s.task.Alias, 0, fmt.Sprintf("standby %d: %v", i, err))
	switch m := &w.memory[s.task.Number]; {
	case err == nil:
		if b.commits = commits; slices.Contains(StandbyBugs, w.scenario.Bug) {
			b.lastRead = w.past(s.task).history
		}
	case errors.Is(err, checkpoint.ErrUnknown), errors.Is(err, checkpoint.ErrGone):
	case m.damaged || m.spoilt || s.commits != commits || w.result.Losses != losses || w.past(s.task).err != nil:
	default:
		w.violate("I8", "a standby of %v cannot follow, without a reason: %v", s.task.Alias, err)
	}
}

// meets counts what has become of the log since a standby last read it.
func (w *World) meets(s *slot, b *standby) {
	entries := w.store.Entries(s.task.Alias)
	switch warm, _ := b.Warm(); {
	case !warm || b.last.Pos == 0:
	case len(entries) > 0 && entries[0].Pos > b.last.Pos:
		w.result.Standbys.Purged++
	case !slices.ContainsFunc(entries, func(e checkpoint.Entry) bool { return slices.Equal(e.Data, b.last.Data) }):
		w.result.Standbys.Lost++
	}
	if b.last = (checkpoint.Entry{}); len(entries) > 0 {
		b.last = entries[len(entries)-1]
	}
}

// promoteAtOnce promotes a standby of a task that was just taken for dead, and perhaps the other one too.
func (w *World) promoteAtOnce(s *slot) {
	if s.standbys[0] == nil || w.chance(3) {
		return
	}
	if w.open(s); s.current != nil && s.standbys[1] != nil && w.chance(2) {
		w.event("zombie", s.task.Alias, s.current.inc, "taken for dead")
		s.current.zombie, s.current = true, nil
		w.open(s)
	}
}

// begin begins an incarnation in the log, from a standby if there is one.
func (w *World) begin(s *slot, in *instance, opt checkpoint.Options) (*checkpoint.Writer, *checkpoint.History, error) {
	i := slices.IndexFunc(s.standbys[:], func(b *standby) bool { return b != nil && !b.busy })
	if i < 0 {
		return task.Open(context.Background(), w.store, s.task.Alias, w.strategy.Base, opt)
	}
	b := s.standbys[i]
	w.meets(s, b)
	w.countPromotion(s, b)
	w.event("promote", s.task.Alias, 0, fmt.Sprintf("standby %d", i))
	b.busy, b.tried = true, true
	writer, h, err := b.Promote(context.Background(), opt)
	if b.busy = false; err != nil {
		return nil, nil, err
	}
	s.standbys[i], in.standby = nil, b
	if warm, _ := b.Warm(); warm && b.lastRead != nil {
		w.outdate(h, b.lastRead)
	}
	return writer, h, nil
}

func (w *World) countPromotion(s *slot, b *standby) {
	if warm, _ := b.Warm(); !warm {
		return
	}
	c := &w.result.Standbys
	c.Promoted++
	if b.commits != s.commits {
		c.Lagging++
	}
	if slices.ContainsFunc(w.alive, func(in *instance) bool { return in.task == s.task }) {
		c.Alive++
	}
	if b.tried || slices.ContainsFunc(w.alive, func(in *instance) bool { return in.task == s.task && in.standby != nil }) {
		c.Twice++
	}
}

// outdate plants a bug of a standby in its history.
func (w *World) outdate(h, old *checkpoint.History) {
	switch n := len(old.Chain); {
	case w.scenario.Bug == TailUnread:
		h.Chain, h.Determinants = old.Chain, old.Determinants
	case w.scenario.Bug == StaleState && n > 0 && n <= len(h.Chain):
		for i, snapshot := range h.Chain { // the old full manifest as often as it takes, and then its increments
			front := snapshot[:len(snapshot)-len(keyedOf(snapshot))]
			h.Chain[i] = slices.Concat(front, keyedOf(old.Chain[max(0, i+n-len(h.Chain))]))
		}
	}
}
