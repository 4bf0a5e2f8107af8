package sim

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// An instance is one incarnation of a task. It is its core's Env: writes to the log wait until the schedule performs them,
// a record at a time, and so does each answer.
type instance struct {
	w        *World
	task     *topology.Task
	inc      msgid.Incarnation
	core     *task.Core
	endpoint channel.Endpoint
	inlets   inlets
	inbox    []channel.Message // see bundling.step
	began    uint64            // ms of the world's time

	writer  *task.LogWriter    // nil without a log
	log     *checkpoint.Writer // of the writer
	begin   checkpoint.Pos     // of its first record
	standby *standby           // that it was
	answers []task.Answer
	writing bool           // a record is being written, and waits for the log
	syncing bool           // the core waits for a sync
	syncTo  checkpoint.Pos // which covers the log up to here
	box     box
	audit   *audit   // nil unless the strategy is backtrack
	storing snapshot // that the writer took last
	era     int      // of the writer
	waiting int      // readers of its state

	suspension suspension

	host  *host
	edit  edit        // of its operator in the host's program
	reads *topicInput // nil unless it reads partitions

	dead    bool
	zombie  bool // another incarnation has begun, or will
	paused  bool
	borrows bool   // see World.bounds
	slow    uint64 // until that time it hardly gets its turn
}

// A box holds what the core has passed to the log's writer, and the writer has not taken yet: one of each in an era of the log.
type box struct {
	record   []byte
	era      int // of the record
	snapshot *snapshot
	file     *file
}

func (b *box) empty() bool { return b.record == nil && b.snapshot == nil && b.file == nil }

type snapshot struct {
	era   int
	parts [][]byte
	full  bool
}

// Send implements task.Env.
func (in *instance) Send(kind channel.Kind, to msgid.Alias, payload []byte) {
	in.w.log(line{what: "send ", kind: kind.String(), who: in.task.Alias, inc: in.inc, to: to, payload: payload})
	if err := in.endpoint.Send(kind, to, payload); err != nil && !errors.Is(err, channel.ErrClosed) {
		in.w.violate("I2", "%v cannot send: %v", in.task.Alias, err)
	}
}

// Append implements task.Env.
func (in *instance) Append(era int, record []byte) {
	in.w.log(line{what: "append", who: in.task.Alias, inc: in.inc, a: uint64(len(record))})
	in.w.writes(in)
	if in.box.record != nil && in.box.era == era {
		in.w.violate("I9", "%v appends a record while another one waits", in.task.Alias)
	}
	in.box.record, in.box.era = record, era
}

// Store implements task.Env.
func (in *instance) Store(era int, parts [][]byte, full bool) {
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	note := "increment"
	if full {
		note = "full"
	}
	in.w.log(line{what: "store", who: in.task.Alias, inc: in.inc, a: uint64(size), note: note})
	in.w.writes(in)
	if in.box.snapshot != nil && in.box.snapshot.era == era {
		in.w.violate("I9", "%v stores a snapshot while another one waits", in.task.Alias)
	}
	in.box.snapshot = &snapshot{era, parts, full}
}

// receive takes a message from the network.
func (in *instance) receive(m channel.Message) {
	if in.dead {
		in.w.violate("I2", "%v/%d receives a message after it has left", in.task.Alias, in.inc)
		return
	}
	in.w.log(line{what: "receive ", kind: m.Kind.String(), who: in.task.Alias, inc: in.inc, to: m.From, payload: m.Payload})
	in.do(func() { in.core.Receive(m) })
}

// turn is one turn of the task's loop: the time, some work, and if there is none, idleness. It reports whether
// there was work.
func (in *instance) turn() (busy bool) {
	in.do(func() { busy = in.turnCore(recovery.Tick(in.w.now - in.began)) })
	if r, ok := in.core.Operator().(recording); ok && !in.dead {
		busy = r.recorded().serve() || busy
	}
	return busy
}

// canWrite reports whether a write to the log is pending.
func (in *instance) canWrite() bool {
	return in.writer != nil && !in.writing && !in.paused && !in.dead && (in.writer.Busy() || !in.box.empty())
}

// take passes a record to the writer, or a snapshot, or a file. Without files, a snapshot waits until the writer has nothing else to do.
func (in *instance) take() {
	b := &in.box
	if in.w.scenario.Bug == OldEra {
		if b.era = in.era; b.snapshot != nil {
			b.snapshot.era = in.era
		}
	}
	switch {
	case b.record != nil && (!in.writer.Busy() || in.w.chance(2)):
		in.writer.Append(b.era, b.record)
		b.record, b.era = nil, 0
	case b.snapshot != nil && (!in.writer.Busy() || in.w.scenario.Settings.FileSize > 0):
		in.storing = *b.snapshot
		in.writer.Store(in.storing.era, in.storing.parts, in.storing.full)
		b.snapshot = nil
	case b.file != nil:
		in.writer.StoreFile(b.file.era, b.file.Upload)
		b.file = nil
	}
}

// write has one record written.
func (in *instance) write() {
	in.take()
	in.writing = true
	a, err := in.writer.Step(context.Background())
	in.writing = false
	switch {
	case in.dead:
	case errors.Is(err, checkpoint.ErrFull):
	case err != nil:
		in.w.ended(in, err)
	case a.Kind != task.NoAnswer:
		in.era = a.Era
		if a.Kind == task.SnapshotStored {
			if in.w.scenario.Bug == ReleaseEarly {
				a.Kept = 1
			}
			in.w.stored(in)
			in.w.slots[in.task.Number].saved = true
			in.w.slots[in.task.Number].commits++
			if in.w.scenario.Settings.FileSize > 0 {
				in.w.checkFiles(in.task, in.w.past(in.task).history)
			}
		}
		if a.Kind == task.FileStored {
			in.w.result.Files++
		}
		in.w.log(line{what: "written", who: in.task.Alias, inc: in.inc, a: uint64(a.Kind), b: uint64(in.w.store.end)})
		in.answers = append(in.answers, a)
	}
}

// answer hands the oldest answer to the core, or that of a sync.
func (in *instance) answer() {
	if in.syncing && (len(in.answers) == 0 || in.w.chance(2)) {
		in.synced()
		return
	}
	a := in.answers[0]
	in.answers = in.answers[1:]
	in.w.log(line{what: "answer", who: in.task.Alias, inc: in.inc, a: uint64(a.Kind)})
	in.do(func() { in.core.Answered(a) })
}

// errPanic is the value of the operators' panics.
var errPanic = errors.New("sim: an operator panics")

// do runs a part of the core, and takes note of how it ended.
func (in *instance) do(f func()) {
	if in.dead {
		return
	}
	err := func() (err error) {
		defer func() {
			if v := recover(); v == errPanic {
				err = errPanic
			} else if v == errPoison {
				err = in.core.Panicked(&bolt.PanicError{Alias: in.task.Alias, Value: v})
			} else if v != nil {
				err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
				in.w.violate("I9", "%v: %v", in.task.Alias, err)
			}
		}()
		in.w.running = in
		f()
		if in.reads != nil {
			in.reads.check()
		}
		return in.core.Err()
	}()
	if err != nil && !in.dead {
		in.w.ended(in, err)
		return
	}
	if !in.dead {
		in.w.bounds(in)
	}
}
