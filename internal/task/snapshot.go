package task

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/topology"
)

// snapshots drives the task's log and owns its keyed state: it captures the task, passes records,
// files and snapshots to the Env, takes the answers, and reads a snapshot back.
type snapshots struct {
	*loop
	source *source
	sink   *sink
	clock  *clock

	keyedState
	fileEnv  FileEnv // nil unless env is one
	writer   uint64  // see checkpoint.History
	promoted bool
	outdated bool  // the snapshot that it began with describes the state of another program
	rekeyed  error // see rekeyedError

	era       int      // of the log; see LogWriter
	capture   *capture // the snapshot under way
	count     int      // stored by this incarnation
	committed bool     // see Core.HasSnapshot
	chain     int      // snapshots since the last full one, that one included
	added     int      // bytes of the increments among them
	sinceFull int      // the same with those of files
	lastFull  int      // bytes of that one
	exports   int      // how many are under way
	last      lastOwn

	storedEpoch, safeEpoch uint32 // see Core.SafeEpoch

	lastSnapshot          int                // its bytes, with those of files since the one before
	filed                 int                // bytes of files since then
	stateKeys, stateBytes int                // of keyed state, at the last snapshot
	storedBytes           int64              // of its files
	steps                 []status.StepState // the same by step; never changed, only replaced
	durable               status.Snapshots   // of this incarnation
}

// act is loop.persist.
func (d *snapshots) act(a *recovery.Action) {
	switch a.Kind {
	case recovery.Append:
		d.env.Append(d.era, a.Data)
	case recovery.Freeze:
		d.freeze(a.Full)
	case recovery.Upload:
		if d.capture != nil {
			d.capture.due, d.capture.tentative = true, a.Tentative
			d.storeCapture()
		}
	case recovery.Commit:
		d.commit()
	}
}

// A capture is a snapshot on its way to the log. The operator's own state is captured at once; keyed state is frozen, and
// encoded a little at a time between frames. The machine decides when to store it.
type capture struct {
	full     bool
	began    recovery.Tick
	runs     uint64 // see reads
	epoch    uint32 // of keyed state, from the freeze on
	size     int    // in bytes, once it is on its way
	own      []byte
	position []byte // of a spout that is a spout.Releaser
	encoded  bool
	stalled  bool   // its encoding waits for files
	keyed    []byte // once encoded
	due      bool   // the machine has returned Upload

	tentative bool // a sink is to wait for Commit
}

const (
	captureStep = 4096 // entries of keyed state encoded between two frames: some 100 µs
	maxChain    = 64   // increments until a full snapshot is due in any case
)

// freeze begins a snapshot of the task as it is now.
func (d *snapshots) freeze(full bool) {
	if d.sink.commitPutOff(); d.err != nil {
		return
	}
	d.seal()
	own, at, err := d.encode()
	if err != nil {
		d.fail(fmt.Errorf("snapshot %v: %w", d.cfg.Task.Alias, err))
		return
	}
	if full = d.freezeKeyed(full || d.chain == 0, own); full {
		d.chain, d.added, d.sinceFull = 0, 0, 0
	}
	d.capture = &capture{full: full, began: d.now, own: own, position: d.source.releasable(own[at:])}
	d.capture.runs, d.capture.epoch = d.reads.runs, (*keyed.Store)(d.store).Epoch()
	if d.inDeltas(own) {
		d.capture.own = d.last.next(own, full)
	} else {
		d.last = lastOwn{}
	}
	d.measureState()
	d.events = append(d.events, recovery.Event{Kind: recovery.Frozen, Value: uint64(len(own))})
}

// wantsFull reports whether the chain of increments is long enough. A full snapshot is put off during an export, since
// the drain at its end would wait for one that is under way.
func (d *snapshots) wantsFull() bool {
	if d.exports > 0 {
		return d.chain >= 8*maxChain
	}
	return d.chain >= maxChain || d.store.WantFull()
}

// mostlyFrames reports whether a full snapshot would be mostly frames that the one before has too. A
// pessimistic task stores hundreds while its targets store one.
func (d *snapshots) mostlyFrames() bool {
	return d.cfg.Task.Operator.Pessimism != topology.Optimistic && d.cfg.Plan.Strategy.KeepsIDs() &&
		d.machine.Status().Retained > max(d.cfg.SmallState, d.store.Size())
}

// framesWantFull is wantsFull for such a task. It waits for a moment when few frames are retained, as
// far as a restore and the room in the log allow.
func (d *snapshots) framesWantFull() bool {
	return d.chain >= 4*maxChain || d.added >= min(8*d.machine.Status().Retained, d.cfg.Settings.Defaulted().HardBound/2)
}

// encodeSome encodes some of the frozen state. It reports whether there was any.
func (d *snapshots) encodeSome() bool {
	if d.files != nil {
		return d.workOnFiles()
	}
	s := d.capture
	if s == nil || s.encoded {
		return false
	}
	done, err := d.store.Step(captureStep)
	if err != nil {
		d.fail(fmt.Errorf("snapshot %v: %w", d.cfg.Task.Alias, err))
		return false
	}
	if done {
		s.encoded, s.keyed = true, d.store.Take()
		d.storeCapture()
	}
	return true
}

// storeCapture passes the snapshot to Store, when it is complete and the machine has asked for its upload.
func (d *snapshots) storeCapture() {
	s := d.capture
	if s == nil || !s.encoded || !s.due || !d.sink.covered() {
		return
	}
	machine := d.machine.Capture(nil, s.full)
	if d.source.captured(machine); len(d.last.own) > recovery.LargePosition {
		machine = pack(machine)
	}
	s.size = len(s.own) + len(machine) + len(s.keyed)
	d.env.Store(d.era, [][]byte{
		binary.AppendUvarint(nil, uint64(len(s.own))), s.own,
		binary.AppendUvarint(nil, uint64(len(machine))), machine,
		s.keyed,
	}, s.full)
	s.own, s.keyed, s.due = nil, nil, false
}

// answered takes an answer of the log writer. One of an era that is over is void.
func (d *snapshots) answered(a Answer) {
	switch {
	case a.Kind == LogLost:
		d.era = a.Era
		d.logLost()
	case a.Era != d.era:
	case a.Kind == RecordAppended:
		d.handle(recovery.Event{Kind: recovery.Appended})
	case a.Kind == FileStored:
		size := d.files.Stored()
		d.durable.Bytes += uint64(size)
		d.filed += int(size)
	case a.Kind == SnapshotStored:
		d.stored(a.Kept)
	}
}

// stored reports that the snapshot is durable. A sink may make its effects visible only now.
func (d *snapshots) stored(kept int) {
	if d.capture == nil {
		return
	}
	tentative := d.capture.tentative
	d.durable.Bytes += uint64(d.capture.size)
	d.durable.Took += time.Duration(d.now-d.capture.began) * time.Millisecond
	if d.chain++; !d.capture.full {
		d.added += d.capture.size
		d.sinceFull += d.capture.size + d.filed
	} else {
		d.lastFull = d.capture.size
	}
	d.lastSnapshot, d.filed = d.capture.size+d.filed, 0
	d.measureFiles()
	d.count++
	d.reads.stored, d.storedEpoch = d.capture.runs, d.capture.epoch
	d.source.release(d.capture.position, d.count, kept)
	d.source.share.stored(kept)
	d.capture = nil
	if !tentative {
		d.commit()
	}
	d.handle(recovery.Event{Kind: recovery.Uploaded})
}

// commit takes note that no restart goes back beyond the last stored snapshot.
func (d *snapshots) commit() {
	d.committed = true
	d.reads.safe, d.safeEpoch = d.reads.stored, d.storedEpoch
	d.releaseReads()
	d.sink.commit()
}

// SafeEpoch returns the epoch of keyed state that began with the last snapshot which no restart goes back beyond.
// So an entry that is older may be shown at once.
func (c *Core) SafeEpoch() uint32 { return c.snapshots.safeEpoch }

// logLost reports that the log has vanished or gone back, and that this incarnation has begun in it again. It replaces the
// outstanding answers.
func (d *snapshots) logLost() {
	if d.files != nil {
		d.files.Reset()
	} else if d.capture != nil {
		d.store.Abort()
	}
	d.capture, d.chain, d.source.positions = nil, 0, nil
	d.storedEpoch, d.safeEpoch = 0, 0
	d.handle(recovery.Event{Kind: recovery.LogLost})
}

// encode returns the core's own part of a snapshot: counts, routing cursors, and from at on the operator's position or state.
func (d *snapshots) encode() (b []byte, at int, err error) {
	if b, err = d.appendDescription(d.appendMarks(append(d.last.buffer(), stored.Core))); err != nil {
		return nil, 0, err
	}
	if b, err = d.appendFields(append(b, byte(d.cfg.Rules.Format()))); err != nil {
		return nil, 0, err
	}
	b = binary.AppendUvarint(b, d.lost.Dead)
	b = binary.AppendUvarint(b, d.lost.Dropped)
	b = d.clock.eventTime.append(b)
	var state []byte
	for _, s := range d.outputs.streams {
		for i := range s.routes {
			state = s.routes[i].router.AppendState(state[:0])
			b = binary.AppendUvarint(b, uint64(len(state)))
			b = append(b, state...)
		}
	}
	if s := d.op.snapshotter; s != nil && d.op.closed {
		sinks, err := s.Snapshot()
		if err != nil {
			return nil, 0, err
		}
		b = stored.AppendText(b, sinks)
	}
	at = len(b)
	switch {
	case d.op.spout != nil && d.tracker != nil:
		return append(b, d.tracker.Pending().Position()...), at, nil
	case d.op.spout != nil:
		return d.op.spout.Position(b), at, nil
	}
	if s := d.op.snapshotter; s != nil {
		own, err := s.Snapshot()
		if err != nil {
			return nil, 0, err
		}
		b = append(b, own...)
	}
	return b, at, nil
}

// ErrSnapshot: a snapshot cannot be read, though its checksums are right; it was written by another version of
// the runtime or of the topology.
var ErrSnapshot = failure.New(failure.Damaged, "unreadable snapshot")

// decode reads the result of encode.
func (d *snapshots) decode(b []byte) error {
	if err := checkRules(b, d.cfg.Rules); err != nil {
		return err
	}
	plain, b, err := d.lost.decode(upgrade.Core(b))
	if err == nil {
		b, err = d.clock.eventTime.decode(b)
	}
	if err != nil {
		return err
	}
	for _, s := range d.outputs.streams {
		for i := range s.routes {
			state, rest, ok := stored.CutText(b)
			if !ok {
				return fmt.Errorf("%w: routing state is cut short", ErrSnapshot)
			}
			if err := s.routes[i].router.SetState(state); err != nil {
				return err
			}
			b = rest
		}
	}
	if err := d.restoreFields(plain); err != nil {
		return err
	}
	return d.resume(b)
}

// decode reads the version and the counts from the front of the core's part of a snapshot. It returns the plain fields
// between them, and the rest.
func (l *Lost) decode(b []byte) (plain, rest []byte, err error) {
	if len(b) == 0 || b[0] < upgrade.FirstCore || b[0] > stored.Core {
		return nil, nil, fmt.Errorf("%w: unknown version", ErrSnapshot)
	}
	if plain, b, err = cutFields(b); err != nil {
		return nil, nil, err
	}
	for _, n := range []*uint64{&l.Dead, &l.Dropped} {
		v, width := binary.Uvarint(b)
		if width <= 0 {
			return nil, nil, fmt.Errorf("%w: its counts are cut short", ErrSnapshot)
		}
		*n, b = v, b[width:]
	}
	return plain, b, nil
}

// resume gives the operator its position or its state.
func (d *snapshots) resume(b []byte) error {
	switch {
	case d.op.spout == nil:
		return d.resumeState(b)
	case d.op.snapshotter == nil:
		return d.op.spout.Seek(b)
	}
	sinks, position, ok := stored.CutText(b)
	if !ok {
		return fmt.Errorf("%w: the state of the fused sinks is cut short", ErrSnapshot)
	}
	if err := d.op.spout.Seek(position); err != nil {
		return err
	}
	return d.resumeState(sinks)
}

// resumeState gives a bolt its state, or a spout that of its sinks.
func (d *snapshots) resumeState(b []byte) error {
	if string(b) == operator.Muted && d.op.made != (operator.MutedBolt{}) {
		return operator.ErrMuted
	}
	if s := d.op.snapshotter; s != nil {
		if err := s.Restore(b); err != nil {
			return err
		}
		if s := d.op.committer; s != nil {
			return s.Commit()
		}
	}
	return nil
}

// cutSnapshot splits a snapshot into the core's part, the machine's, and keyed state.
func cutSnapshot(snapshot []byte) (own, machine, keyed []byte, err error) {
	own, rest, ok1 := stored.CutText(snapshot)
	machine, keyed, ok2 := stored.CutText(rest)
	if !ok1 || !ok2 {
		return nil, nil, nil, fmt.Errorf("%w: its parts do not add up", ErrSnapshot)
	}
	if own, err = unpack(own); err == nil {
		machine, err = unpack(machine)
	}
	if err != nil {
		return nil, nil, nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return own, machine, keyed, nil
}
