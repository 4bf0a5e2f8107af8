package follow

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/localrun"
	connector "github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/stored/rules"
)

// A Config is a postgres.FollowConfig, with the steps that read the source.
type Config struct {
	Name              string
	DSN               func() (string, error)
	Publication, Slot string
	NoCopy, Plaintext bool
	AcceptLoss        bool
	Targets           []Target
	Tie               *Tie  // may be nil
	Err               error // of their declarations
}

const partition = "log"

var slotName = regexp.MustCompile(`^[a-z0-9_]{0,63}$`)

// An input is one task's access to the database.
type input struct {
	*Config
	task bolt.Task

	monitor  session // of List
	listings int

	lastRound int64 // see Position.Round

	// One reader leaves these to the next.
	wasReady     bool      // the database has had all that the source needs
	hasFollowed  bool      // the slot has had all changes since the position
	caughtUp     bool      // a round has ended, so the log was read up to where it was at the start
	renewsAt     time.Time // when the last renewal has begun, or begins
	renewalPause time.Duration
	startLSN     lsn // the end of the log at the start

	startEnd atomic.Pointer[int64]    // the offset of the first end of a round from startLSN on
	unstored atomic.Pointer[plan]     // one that names a new slot, until a snapshot has it
	released atomic.Pointer[Position] // the slot may be confirmed up to it
	cut      atomic.Pointer[func()]   // breaks the connections of the reader
}

// Open returns the input of a task.
func (c *Config) Open(task bolt.Task) (connect.Input[Event, Position], error) {
	switch {
	case c.Err != nil:
		return nil, c.Err
	case c.DSN == nil:
		return nil, errors.New("postgres: FollowConfig.DSN is missing: give a function that returns the connection string")
	case !slotName.MatchString(c.Slot):
		return nil, fmt.Errorf("postgres: FollowConfig.Slot is %q: want up to 63 of a-z, 0-9 and _", c.Slot)
	case len(c.Targets) == 0 || len(c.Targets) > maxTargets:
		return nil, fmt.Errorf("postgres: Table and Changes are called %d times for this source: want 1 to %d", len(c.Targets), maxTargets)
	}
	return &input{Config: c, task: task}, nil
}

// refusesRisks is that of the task's rules.
func (in *input) refusesRisks() bool { return rules.Rules(in.task.Rules).RefusesRisks() }

// Capabilities implements source.Capable.
func (in *input) Capabilities() connector.Capabilities {
	return connector.Capabilities{
		Kind:     "postgres",
		Label:    func(string) string { return "the database" },
		StartEnd: in.endAtStart,
		Refill:   in.refill,
	}
}

// List has the lag be that of the slot: the bytes of log that it has not confirmed.
//
// It is also called under backpressure, when the reader would not notice that the server waits for
// it to shut down. Only a new connection learns of a smart shutdown.
func (in *input) List(ctx context.Context, known connect.Known[Position]) (l connect.Listing[Position], err error) {
	l.Partitions = []connect.Partition[Position]{{Name: partition}}
	at := known.Positions[partition]
	if at.Plan == nil || replays(ctx) {
		return l, nil
	}
	if in.listings++; in.monitor.PgConn == nil || in.monitor.IsClosed() || in.listings%10 == 0 {
		in.monitor.close()
		in.monitor, err = in.connect(ctx, "askback", false)
	}
	var slot struct{ Lag int64 }
	if err == nil {
		err = in.monitor.get(ctx, &slot, "SELECT ("+logEnd+" - confirmed_flush_lsn)::bigint AS lag "+
			"FROM pg_replication_slots WHERE slot_name = $1", at.Plan.Slot)
	}
	if cut := in.cut.Load(); cut != nil && sqlState(err) == "57P03" {
		(*cut)()
	}
	l.Partitions[0].End = max(1, at.At()+slot.Lag)
	return l, blame(err)
}

// endAtStart returns the offset before which lies all that was there at the start. That the reader has nothing does
// not tell it: the reader may wait for its slot, or for the server to send.
func (in *input) endAtStart() (offset int64, known bool) {
	end := in.startEnd.Load()
	if end == nil {
		return 0, false
	}
	return *end, true
}

func replays(ctx context.Context) bool {
	run := localrun.Of(ctx)
	return run != nil && run.Replay
}

func (in *input) Open(ctx context.Context, _ string, at Position) (connect.Reader[Event, Position], error) {
	if replays(ctx) {
		return nil, blame(refuse("a replay cannot read a replication slot again: replay the tasks behind the source"))
	}
	r := &reader{input: in, at: at}
	if err := r.open(ctx); err != nil {
		_ = r.Close()
		return nil, blame(err)
	}
	return r, nil
}

func (in *input) Report(_ context.Context, at map[string]Position) error {
	if stored, p := at[partition].Plan, in.unstored.Load(); stored != nil && p != nil && stored.sameEra(p) {
		in.unstored.CompareAndSwap(p, nil)
	}
	return nil
}

func (in *input) Release(_ context.Context, at map[string]Position) error {
	if p := at[partition]; p.Plan != nil {
		in.released.Store(&p)
	}
	return nil
}

// refill has a table copied again if its stored rows were dropped.
func (in *input) refill(at any, lost func(step string) bool) {
	p := at.(*Position).Plan
	if p == nil {
		return
	}
	for _, t := range in.Targets {
		for i := range p.Marks {
			if !t.Stream && p.Marks[i].Step == t.id() && lost(t.Step) {
				p.Marks[i].Stage = due
			}
		}
	}
}

func (in *input) Close() error {
	in.monitor.close()
	return nil
}
