package task

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A log that vanishes, or goes back, ends an era of the writer: it drops what it was given before, answers with the number of
// the new era, and takes nothing that a core still gives it in the old one. What came before the loss is answered in its own era.
func TestErasOfALog(t *testing.T) {
	ctx, alias := t.Context(), msgid.Alias{Operator: "x"}
	big := make([]byte, 3000) // in several chunks
	for name, lose := range map[string]func(*memlog.Log){
		"wiped":     (*memlog.Log).Wipe,
		"vanished":  (*memlog.Log).Vanish,
		"went back": func(l *memlog.Log) { l.Cut(1) },
	} {
		for given, give := range map[string]func(w *LogWriter, era int){
			"record":   func(w *LogWriter, era int) { w.Append(era, []byte("determinants")) },
			"snapshot": func(w *LogWriter, era int) { w.Store(era, [][]byte{big}, true) },
			"both": func(w *LogWriter, era int) {
				w.Append(era, []byte("determinants"))
				w.Store(era, [][]byte{big}, true)
			},
		} {
			t.Run(name+" before a "+given, func(t *testing.T) {
				log := memlog.New(memlog.Options{SyncLag: 10})
				writer, _, err := Open(ctx, log, alias, nil, checkpoint.Options{MaxRecord: 1000})
				if err != nil {
					t.Fatal(err)
				}
				w := NewLogWriter(writer)
				w.Append(0, []byte("before"))
				if a := answered(ctx, t, w); a != (Answer{Era: 0, Kind: RecordAppended}) {
					t.Fatalf("answer %+v", a)
				}
				give(w, 0)
				lose(log)
				if a := answered(ctx, t, w); a != (Answer{Era: 1, Kind: LogLost}) {
					t.Fatalf("answer %+v, want that era 1 begins", a)
				}
				if w.Busy() {
					t.Error("it still writes what it was given before the loss")
				}
				if give(w, 0); w.Busy() {
					t.Error("it takes what a core gives that does not know of the loss")
				}
				if a, err := w.Step(ctx); a != (Answer{}) || err != nil {
					t.Errorf("with nothing to write it answers %+v, %v", a, err)
				}
				give(w, 1)
				for w.Busy() {
					if a := answered(ctx, t, w); a.Era != 1 || a.Kind == LogLost {
						t.Fatalf("answer %+v", a)
					}
				}
				// An increment has nothing to build on where no snapshot came before it.
				if given == "record" {
					w.Store(1, [][]byte{big}, false)
					if a := answered(ctx, t, w); a != (Answer{Era: 2, Kind: LogLost}) || w.Busy() {
						t.Errorf("an increment without a base is answered with %+v", a)
					}
				}
			})
		}
	}
}

// A log that has filled up with entries of which none was synced goes on by itself when they are: the old ones can go then.
func TestFullLogIsPurged(t *testing.T) {
	log := memlog.New(memlog.Options{SyncLag: 1 << 20, MaxBytes: 20_000})
	writer, _, err := Open(t.Context(), log, msgid.Alias{Operator: "x"}, nil, checkpoint.Options{})
	if err != nil {
		t.Fatal(err)
	}
	w := NewLogWriter(writer)
	for err == nil {
		w.Store(0, [][]byte{make([]byte, 3000)}, true)
		for w.Busy() && err == nil {
			_, err = w.Step(t.Context())
		}
	}
	if !errors.Is(err, checkpoint.ErrFull) {
		t.Fatal(err)
	}
	if _, err := w.Step(t.Context()); !errors.Is(err, checkpoint.ErrFull) {
		t.Fatalf("before the entries are synced: %v", err)
	}
	log.Cut(0) // a power cut that takes nothing: all is synced
	if a := answered(t.Context(), t, w); a != (Answer{Era: 0, Kind: SnapshotStored, Kept: 2}) {
		t.Errorf("answer %+v", a)
	}
}

// answered has the writer write until it answers.
func answered(ctx context.Context, t *testing.T, w *LogWriter) Answer {
	t.Helper()
	for range 100 {
		a, err := w.Step(ctx)
		if err != nil && !errors.Is(err, checkpoint.ErrFull) {
			t.Fatal(err)
		}
		if a.Kind != NoAnswer {
			return a
		}
	}
	t.Fatal("no answer")
	return Answer{}
}

// An answer of an era that is over reports nothing to the machine: the record is gone with the log, and the machine would take
// the one of the present era for durable, and release frames that depend on it. So it is with snapshots.
func TestAnswersOfAnEraThatIsOver(t *testing.T) {
	b := topology.New("eras")
	b.Spout("in", spout.Slice("a")).Fields("text")
	b.Bolt("x", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Shuffle("in")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	var seen *witness
	cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Strategy: func(c recovery.Config, h recovery.History) (recovery.Machine, error) {
		m, err := backtrack.New(c, h)
		seen = &witness{Machine: m}
		return seen, err
	}}
	stored := eras{}
	c, err := NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &stored)
	if err != nil {
		t.Fatal(err)
	}
	c.Start()
	c.Answered(Answer{Era: 1, Kind: LogLost})
	for now := recovery.Tick(1); len(stored) == 0 && now < 100; now++ {
		c.Turn(now) // it stores a full snapshot in place of the lost log
	}
	c.Answered(Answer{Era: 0, Kind: RecordAppended})
	c.Answered(Answer{Era: 0, Kind: SnapshotStored})
	if want := []recovery.EventKind{recovery.LogLost}; !slices.Equal(seen.answers, want) {
		t.Errorf("the machine received %v, want %v", seen.answers, want)
	}
	c.Answered(Answer{Era: 1, Kind: RecordAppended})
	c.Answered(Answer{Era: 1, Kind: SnapshotStored})
	if want := []recovery.EventKind{recovery.LogLost, recovery.Appended, recovery.Uploaded}; !slices.Equal(seen.answers, want) || !slices.Equal(stored, eras{1}) {
		t.Errorf("the machine received %v, want %v; snapshots were stored in eras %v", seen.answers, want, stored)
	}
}

// A witness is a machine that notes its events about the log. Its snapshots may be tentative, as under a strategy with a coordinator.
type witness struct {
	recovery.Machine
	answers   []recovery.EventKind
	tentative bool
}

func (w *witness) Step(ev recovery.Event, do *recovery.Actions) {
	if ev.Kind == recovery.LogLost || ev.Kind == recovery.Appended || ev.Kind == recovery.Uploaded {
		w.answers = append(w.answers, ev.Kind)
	}
	w.Machine.Step(ev, do)
	for i := range do.List {
		do.List[i].Tentative = do.List[i].Kind == recovery.Upload && w.tentative
	}
}

// eras is an Env that notes in which eras snapshots are stored.
type eras []int

func (e *eras) Send(channel.Kind, msgid.Alias, []byte) { /* no other task runs */ }
func (e *eras) Append(int, []byte)                     { /* a task with one input has no determinants */ }
func (e *eras) Store(era int, _ [][]byte, _ bool)      { *e = append(*e, era) }

// A sink makes its output visible when the snapshot is stored, but not if that is tentative: then all other tasks have to have theirs.
func TestCommitOfTentativeSnapshot(t *testing.T) {
	for _, tentative := range []bool{false, true} {
		sink := &committing{}
		b := topology.New("commits")
		b.Spout("in", spout.Slice("a")).Fields("text")
		b.Bolt("x", func() bolt.Bolt { return sink }).Shuffle("in")
		plan, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Strategy: func(c recovery.Config, h recovery.History) (recovery.Machine, error) {
			m, err := backtrack.New(c, h)
			return &witness{Machine: m, tentative: tentative}, err
		}}
		stored := eras{}
		c, err := NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &stored)
		if err != nil {
			t.Fatal(err)
		}
		c.Start()
		c.Answered(Answer{Era: 1, Kind: LogLost}) // so that a snapshot is due at once
		for now := recovery.Tick(1); len(stored) == 0 && now < 100; now++ {
			c.Turn(now)
		}
		if c.Answered(Answer{Era: 1, Kind: SnapshotStored}); sink.commits == 1 == tentative || len(stored) != 1 {
			t.Errorf("tentative %v: %d commits after %d snapshots", tentative, sink.commits, len(stored))
		}
	}
}

type committing struct{ commits int }

func (*committing) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (*committing) Snapshot() ([]byte, error)                                { return nil, nil }
func (*committing) Restore([]byte) error                                     { return nil }
func (s *committing) Commit() error                                          { s.commits++; return nil }
