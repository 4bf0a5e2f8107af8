package task

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
)

// A capture is a snapshot on its way to the log. The operator's own state is captured at once; keyed state is frozen, and
// encoded a little at a time between frames. The machine decides when to store it.
type capture struct {
	full     bool
	began    recovery.Tick
	size     int // in bytes, once it is on its way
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
func (c *Core) freeze(full bool) {
	c.seal(0)
	own, at, err := c.encode()
	if err != nil {
		c.fail(fmt.Errorf("snapshot %v: %w", c.cfg.Task.Alias, err))
		return
	}
	c.findUnsaved()
	if full = c.freezeKeyed(full || c.chain == 0); full {
		c.chain = 0
	}
	c.capture = &capture{full: full, began: c.now, own: own, position: c.releasable(own[at:])}
	c.measureState()
	c.events = append(c.events, recovery.Event{Kind: recovery.Frozen})
}

// wantsFull reports whether the chain of increments is long enough. A full snapshot is put off during an export, since
// the drain at its end would wait for one that is under way.
func (c *Core) wantsFull() bool {
	if c.exports > 0 {
		return c.chain >= 8*maxChain
	}
	return c.chain >= maxChain || c.store.WantFull()
}

// encodeSome encodes some of the frozen state. It reports whether there was any.
func (c *Core) encodeSome() bool {
	if c.files != nil {
		return c.workOnFiles()
	}
	s := c.capture
	if s == nil || s.encoded {
		return false
	}
	done, err := c.store.Step(captureStep)
	if err != nil {
		c.fail(fmt.Errorf("snapshot %v: %w", c.cfg.Task.Alias, err))
		return false
	}
	if done {
		s.encoded, s.keyed = true, c.store.Take()
		c.storeCapture()
	}
	return true
}

// storeCapture passes the snapshot to Store, when it is complete and the machine has asked for its upload.
func (c *Core) storeCapture() {
	s := c.capture
	if s == nil || !s.encoded || !s.due || !c.covered() {
		return
	}
	machine := c.machine.Capture(nil, s.full)
	s.size = len(s.own) + len(machine) + len(s.keyed)
	c.env.Store(c.era, [][]byte{
		binary.AppendUvarint(nil, uint64(len(s.own))), s.own,
		binary.AppendUvarint(nil, uint64(len(machine))), machine,
		s.keyed,
	}, s.full)
	s.own, s.keyed, s.due = nil, nil, false
}

// commit has a sink make the output visible that its last stored snapshot closed.
func (c *Core) commit() {
	if c.group.sink != nil {
		c.group.sink.Stored()
	}
	if s, ok := c.bolt.(bolt.Committer); ok {
		if err := s.Commit(); err != nil {
			c.fail(fmt.Errorf("commit %v: %w", c.cfg.Task.Alias, err))
		}
	}
}

// encode returns the core's own part of a snapshot: counts, routing cursors, and from at on the operator's position or state.
func (c *Core) encode() (b []byte, at int, err error) {
	b = c.appendMarks([]byte{c.cfg.Rules.Core()})
	b = binary.AppendUvarint(b, c.lost.Dead)
	b = binary.AppendUvarint(b, c.lost.Dropped)
	b = c.eventTime.append(b)
	var state []byte
	for _, s := range c.outputs.streams {
		for i := range s.routes {
			state = s.routes[i].router.AppendState(state[:0])
			b = binary.AppendUvarint(b, uint64(len(state)))
			b = append(b, state...)
		}
	}
	at = len(b)
	switch {
	case c.spout != nil && c.tracker != nil:
		return append(b, c.tracker.Pending().Position()...), at, nil
	case c.spout != nil:
		return c.spout.Position(b), at, nil
	}
	if s, ok := c.bolt.(bolt.Snapshotter); ok {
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
var ErrSnapshot = errors.New("unreadable snapshot")

// restore makes the operator, and restores it and the machine to the end of the history (R2).
func (c *Core) restore(h *checkpoint.History) error {
	c.incarnation, c.run = h.Incarnation, h.Run
	m, own, keyed, err := c.restoreMachine(h)
	if err != nil {
		return err
	}
	c.machine = m
	c.outputs = newOutputs(&c.cfg, h.Incarnation, m.Status().Outputs)
	c.outputs.settle = c.settle
	c.chain = len(h.Chain)
	if err := c.beginKeyed(h); err != nil {
		return err
	}
	if err := c.makeOperator(); err != nil {
		return err
	}
	if err := c.restoreKeyed(h, keyed); err != nil {
		return err
	}
	if len(h.Chain) > 0 {
		if err := c.decode(own); err != nil {
			return err
		}
	} else if c.cfg.Start != nil {
		if err := c.importStart(); err != nil {
			return err
		}
	} else if c.cfg.Seed != nil {
		if err := c.adopt(c.cfg.Seed); err != nil {
			return err
		}
	} else if t := c.cfg.Task; c.cfg.Job != c.cfg.Instance && !t.Operator.System { // it must not begin empty
		return &checkpoint.DamagedError{Alias: t.Alias, What: "the snapshot with the state that it took over from an earlier plan is not there: begin from a savepoint"}
	}
	if names := c.store.Unopened(); len(names) > 0 {
		return fmt.Errorf("%w: it holds keyed state %q, which operator %q does not open when it is prepared: open it under that name, or begin with another log",
			ErrSnapshot, names, c.cfg.Task.Operator.Name)
	}
	c.measureState()
	c.measureFiles()
	c.resumeMarks(own)
	c.planTime()
	c.follow()
	c.gather()
	c.startLookahead()
	c.beginProbation()
	if err := c.beginBackground(); err != nil {
		return err
	}
	return c.inspect()
}

// restoreMachine makes the machine of a history. It also returns the newest core's part of its snapshots, and the keyed state of all of them.
func (c *Core) restoreMachine(h *checkpoint.History) (m recovery.Machine, own []byte, keyed [][]byte, err error) {
	if err := checkHistory(h); err != nil { // a replay and a migration read it without Open
		return nil, nil, nil, err
	}
	mh := recovery.History{Incarnation: h.Incarnation, Determinants: h.Determinants}
	for _, snapshot := range h.Chain {
		part, machine, state, err := cutSnapshot(snapshot)
		if err != nil {
			return nil, nil, nil, err
		}
		own, mh.Chain, keyed = part, append(mh.Chain, machine), append(keyed, state)
	}
	for _, snapshot := range h.Later {
		_, machine, _, err := cutSnapshot(snapshot)
		if err != nil {
			return nil, nil, nil, err
		}
		mh.Later = append(mh.Later, machine)
	}
	m, err = c.cfg.Strategy(c.machineConfig(h.Incarnation), mh)
	return m, own, keyed, err
}

// follow starts the tracker, if the strategy follows tuples and the task takes part in that.
func (c *Core) follow() {
	m, ok := c.machine.(tracking.Machine)
	t := c.cfg.Task
	if !ok || t.Operator.Stream(tracking.Stream) == nil {
		return
	}
	var position []byte
	if c.spout != nil {
		position = c.spout.Position(nil)
	}
	c.tracker = m.Tracker()
	c.tracker.Start(t.Number, c.incarnation, c.outputs.on(tracking.Stream).row, position)
	c.outputs.follow(t, c.incarnation, c.tracker)
}

// decode reads the result of encode.
func (c *Core) decode(b []byte) error {
	if versionAt(b, 0) > c.cfg.Rules.Core() && versionAt(b, 0) <= stored.Core {
		return fmt.Errorf("%w: the log is upgraded, and this worker was not told so: upgrade each nimbus and supervisor, then activate the topology", ErrSnapshot)
	}
	b, err := c.lost.decode(fromFormat0(b))
	if err == nil {
		b, err = c.eventTime.decode(b)
	}
	if err != nil {
		return err
	}
	for _, s := range c.outputs.streams {
		for i := range s.routes {
			state, rest, ok := cutPart(b)
			if !ok {
				return fmt.Errorf("%w: routing state is cut short", ErrSnapshot)
			}
			if err := s.routes[i].router.SetState(state); err != nil {
				return err
			}
			b = rest
		}
	}
	return c.resume(b)
}

// decode reads the version and the counts from the front of the core's part of a snapshot, and returns the rest.
func (l *Lost) decode(b []byte) (rest []byte, err error) {
	if len(b) == 0 || b[0] < rules.First.Core() || b[0] > stored.Core {
		return nil, fmt.Errorf("%w: unknown version", ErrSnapshot)
	}
	if _, b, err = cutMarks(b); err != nil {
		return nil, err
	}
	for _, n := range []*uint64{&l.Dead, &l.Dropped} {
		v, width := binary.Uvarint(b)
		if width <= 0 {
			return nil, fmt.Errorf("%w: its counts are cut short", ErrSnapshot)
		}
		*n, b = v, b[width:]
	}
	return b, nil
}

// resume gives the operator its position or its state.
func (c *Core) resume(b []byte) error {
	if c.spout != nil {
		return c.spout.Seek(b)
	}
	if _, muted := c.bolt.(operator.MutedBolt); !muted && string(b) == operator.Muted {
		return operator.ErrMuted
	}
	if s, ok := c.bolt.(bolt.Snapshotter); ok {
		if err := s.Restore(b); err != nil {
			return err
		}
		if s, ok := c.bolt.(bolt.Committer); ok {
			return s.Commit()
		}
	}
	return nil
}

// cutSnapshot splits a snapshot into the core's part, the machine's, and keyed state.
func cutSnapshot(snapshot []byte) (own, machine, keyed []byte, err error) {
	own, rest, ok1 := cutPart(snapshot)
	machine, keyed, ok2 := cutPart(rest)
	if !ok1 || !ok2 {
		return nil, nil, nil, fmt.Errorf("%w: its parts do not add up", ErrSnapshot)
	}
	return own, machine, keyed, nil
}

// cutPart splits off a part with its length in front.
func cutPart(b []byte) (part, rest []byte, ok bool) {
	n, k := binary.Uvarint(b)
	if k <= 0 || n > uint64(len(b)-k) {
		return nil, nil, false
	}
	return b[k : k+int(n)], b[k+int(n):], true
}
