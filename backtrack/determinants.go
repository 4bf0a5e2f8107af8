package backtrack

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A determinantLog holds the outcomes that a replay could not repeat by itself: which input had its turn, for how many
// tuples, and every other outcome that does not follow from the input (D1). Its entries are numbered from 1. A frame is
// released when the entries up to its gate are durable (D2). A task with nothing to record has no entries, so every frame
// may go at once (D3).
//
// Invariant: durable <= last. Entries above durable are in flight or pending.
type determinantLog struct {
	turns   bool   // turns of inputs are recorded: several inputs, or timers
	reads   bool   // the operator is a spout that records a read for all of its output
	asked   bool   // it is a spout, and has asked for its recorded reads
	polled  bool   // it is a spout, and has been polled
	last    uint64 // the number of the newest entry
	durable uint64

	pending    []entry // not yet appended; the last one has number last
	reasons    int     // the bytes of the reasons in them
	mergeable  bool    // the last pending entry may still grow: no snapshot was frozen since it began
	inFlight   bool
	inFlightTo uint64 // 0: the record is one of notes
	appendedAt recovery.Tick
	sealed     int // bytes of the frames since then, up to a window

	replay   []entry // recorded by an earlier incarnation, to be repeated
	gap      bool    // entries after these are missing: only a replay for a debugger begins nevertheless
	givenUps int     // as many of them, at the most, are tuples given up
	futures  int     // as many, at the most, are timestamps in the future
	verdicts verdicts
}

// An entry is one determinant.
type entry struct {
	kind   entryKind
	input  recovery.Input
	value  uint64
	reason string // of a tuple given up; or a read
}

type entryKind uint8

const (
	turn  entryKind = iota + 1 // input; value: how many tuples
	timer                      // value: Unix ns
	// Above these, entryKind(determinant)+requested.
	requested
)

func kindOf(d recovery.Determinant) entryKind { return requested + entryKind(d) }

var (
	givenUpKind = kindOf(recovery.DeterminantGivenUp)
	lastKind    = preparedKind
)

// begins reports whether an entry starts a run of the operator; the entries that the run requested follow it.
func (k entryKind) begins() bool { return k == turn || k == timer }

// turn records a turn. Turns of the same input in a row are one entry.
func (l *determinantLog) turn(in recovery.Input, n uint64) {
	if last := len(l.pending) - 1; last >= 0 && l.mergeable {
		if e := &l.pending[last]; e.kind == turn && e.input == in {
			e.value += n
			return
		}
	}
	l.add(entry{kind: turn, input: in, value: n})
}

func (l *determinantLog) add(e entry) {
	l.pending = append(l.pending, e)
	l.reasons += len(e.reason)
	l.last++
	l.mergeable = true
}

// onDeterminant answers the operator's request for the time, for chance, or to give up a tuple: with the recorded outcome,
// or with the fresh one, which is recorded now.
func (m *machine) onDeterminant(fresh entry) {
	value := fresh.value
	if fresh.kind == futureKind {
		value = m.judgeTimestamp(fresh)
	} else if fresh.isPrepared() {
		value = m.answerPrepare(fresh)
	} else if m.Pessimism == recovery.Optimistic { // else the effects are recorded, not the determinants
		if recorded, ok := m.determinants.next(fresh); ok {
			value = recorded
		} else if m.determinants.lacks(fresh) {
			m.failReplay("it requested a determinant that is not in the record")
			return
		} else {
			if fresh.kind == givenUpKind {
				m.determinants.dropCalls()
			}
			if m.trial.on() {
				m.noteFresh()
			}
			m.determinants.add(fresh)
		}
	}
	m.Do.Add(recovery.Action{Kind: recovery.ReturnDeterminant, Value: value})
}

// next takes the next recorded outcome of the kind of a fresh one out of the run that is being repeated.
func (l *determinantLog) next(fresh entry) (uint64, bool) {
	for k, e := range l.replay {
		if k > 0 && l.turns && e.kind.begins() {
			break // of another run
		}
		if e.kind != fresh.kind {
			continue
		}
		if e.kind == givenUpKind && (e.input != fresh.input || e.value != fresh.value) {
			continue
		}
		from := k
		if e.kind == givenUpKind { // with the entries of the calls that failed: they are not repeated
			for from > 0 && !l.replay[from-1].kind.begins() {
				from--
			}
			l.givenUps--
		}
		// The entries before it move up, and not those behind it: there are few before it, and behind it is the whole record.
		copy(l.replay[k+1-from:], l.replay[:from])
		l.replay = l.replay[k+1-from:]
		return e.value, true
	}
	return 0, false
}

// dropCalls drops the rest of what the run being repeated has recorded, if nothing is recorded after it. The calls of the tuple
// that is given up recorded that, and have panicked; the tuple's next record takes their place. A later tuple that
// is recorded as given up shows that the run went on: the new entry is a stray.
func (l *determinantLog) dropCalls() {
	if n := l.run(); n == len(l.replay) && !slices.ContainsFunc(l.replay, func(e entry) bool { return e.kind == givenUpKind }) {
		from := 0
		if n > 0 && l.replay[0].kind.begins() {
			from = 1
		}
		l.replay = l.replay[:from]
	}
}

// run returns the length of the leading part of the record that the run being repeated may draw from.
func (l *determinantLog) run() int {
	if !l.turns {
		return len(l.replay) // one input and no timers: the requested determinants alone are the record
	}
	for k := range l.replay {
		if k > 0 && l.replay[k].kind.begins() {
			return k
		}
	}
	return len(l.replay)
}

// lacks reports whether an outcome that is not in the record contradicts it: the record continues after this run, so the
// run was recorded whole.
func (l *determinantLog) lacks(fresh entry) bool {
	return fresh.kind != givenUpKind && l.run() < len(l.replay)
}

// givenUp returns the tuples of a frame that were given up when they were consumed first.
func (l *determinantLog) givenUp(in recovery.Input, f channel.Frame) []recovery.GivenUp {
	if l.givenUps == 0 {
		return nil
	}
	var list []recovery.GivenUp
	for _, e := range l.replay[:l.run()] {
		s := msgid.Seq(e.value)
		switch {
		case e.kind != givenUpKind || e.input != in:
		case s > f.Last():
			return list // they rise
		case s >= f.First:
			list = append(list, recovery.GivenUp{Seq: s, Reason: e.reason})
		}
	}
	return list
}

// Upcoming returns the frames that wait on an input, for a sink that writes ahead of their turn. It
// returns none while the record may give some of their tuples up.
func (m *machine) Upcoming(in recovery.Input) []channel.Frame {
	if m.replaying() && m.determinants.givenUps > 0 {
		return nil
	}
	return m.in[in].Ready.All()
}

// Crowded reports whether so much waits on an input that its source may soon be out of credit. A
// source that is has at least two thirds of a window waiting, since an ACK follows each third.
func (m *machine) Crowded() bool {
	for i := range m.in {
		in := &m.in[i]
		if in.Port.Load(uint64(in.ReadyBytes), in.Consumed, in.Accepted, m.Window) >= uint64(m.Window/2) {
			return true
		}
	}
	return false
}

// replaying reports whether the task repeats recorded determinants.
func (m *machine) replaying() bool { return len(m.determinants.replay) > 0 }

// repeat runs the operator on exactly the tuples or the timer that the next entry names (R4).
func (m *machine) repeat() {
	e := &m.determinants.replay[0]
	switch e.kind {
	case turn:
		if e.value == 0 { // its run is over
			m.endRun()
			return
		}
		in := &m.in[e.input]
		if in.Ready.Len() == 0 {
			return // starved: the frame that it waits for has been asked for
		}
		f := in.pop(min(e.value, m.harmless(in), m.batch()))
		if uint64(f.Count) > e.value {
			m.failReplay(fmt.Sprintf("a frame of %v could not be cut", in.Port.ID))
			return
		}
		e.value -= uint64(f.Count)
		m.deliver(in, f)
		m.Account.Recovery.Reprocessed += uint64(f.Count)
	case timer:
		at := e.value
		e.kind, e.value = turn, 0
		m.shown.timers = max(0, m.shown.timers-1)
		m.run(recovery.Action{Kind: recovery.RunTimer, Value: at})
	default: // requested by a run that no entry has begun
		if m.InputsEnded() {
			m.finish()
			return
		}
		m.failReplay(fewerDeterminants)
	}
}

const fewerDeterminants = "it requested fewer determinants than are recorded"

// endRun drops an entry whose tuples have all been consumed again.
func (m *machine) endRun() {
	m.determinants.replay = m.determinants.replay[1:]
	if m.replaying() {
		m.repeat()
		return
	}
	m.checkCaughtUp()
	if !m.Timers { // else one may have been due for long, and comes first
		m.onReady()
	}
}

// starved returns the input that the record waits for, or NoInput.
func (m *machine) starved() recovery.Input {
	if !m.determinants.turns || !m.repeating() {
		return recovery.NoInput
	}
	if e := m.determinants.replay[0]; e.kind == turn && e.value > 0 && m.in[e.input].Ready.Len() == 0 {
		return e.input
	}
	return recovery.NoInput
}

// onTimerDue runs a timer, unless the task repeats the record, which holds when timers run.
func (m *machine) onTimerDue(at uint64) {
	if m.Stage != recovery.StageWaiting || m.blocked() != recovery.NoOutput || m.replaying() || m.InputsEnded() || m.halted() || m.trial.on() || m.parked {
		return
	}
	if m.determinants.turns {
		m.determinants.add(entry{kind: timer, value: at})
	}
	m.run(recovery.Action{Kind: recovery.RunTimer, Value: at})
}

// gated reports whether a frame waits for an entry that is not durable. Gates rise along a channel, so the last frame
// decides; the first unsent one may wait for credit, or for its target to be there.
func (m *machine) gated() bool {
	if m.determinants.durable >= m.determinants.last {
		return false
	}
	for o := range m.out {
		if out := &m.out[o]; out.sent < out.Retained.Len() && out.Retained.At(out.Retained.Len()-1).Gate > m.determinants.durable {
			return true
		}
	}
	return false
}

// unlogged reports whether the log keeps the operator from running: a blocked output has credit left, but its next frame waits for an
// entry, or a pessimistic task waits for the record of its last tuple.
func (m *machine) unlogged(blocked recovery.Output) bool {
	if blocked == recovery.NoOutput {
		return m.Pessimism == recovery.PerTuple && m.gated()
	}
	out := &m.out[blocked]
	return out.sent < out.Retained.Len() && out.Retained.At(out.sent).Gate > m.determinants.durable
}

// appendDeterminants appends the pending entries if a frame waits for them: at once when the task is idle, about once a
// millisecond when it is busy, one append at a time (D2), or at a slower pace (D7). Entries that no frame waits for are only appended when there are very many: no other
// task has seen anything that follows from them, and the next snapshot covers and holds them.
func (m *machine) appendDeterminants(idle bool) {
	l := &m.determinants
	if l.inFlight || len(l.pending) == 0 || m.Pessimism != recovery.Optimistic || m.logsAhead() || m.Snap.Lost() {
		return // after a loss of the log, entries before the pending ones are missing: only a snapshot replaces them
	}
	if m.trial.on() || !l.many() && !m.awaited() && (m.Now < m.appendAt(idle) || !m.gated()) {
		return
	}
	n := fitting(l.pending)
	rest := len(l.pending) - n
	if rest == 0 {
		l.appendedAt, l.sealed = m.Now, 0 // else the rest follows as soon as this is durable
	}
	l.inFlight, l.inFlightTo = true, l.last-uint64(rest)
	m.Account.Counters.Appends++
	m.Do.Add(recovery.Action{Kind: recovery.Append, Data: encodeDeterminants(l.inFlightTo, l.pending[:n])})
	l.drop(n)
}

func (m *machine) onAppended() {
	l := &m.determinants
	if !l.inFlight {
		return
	}
	l.inFlight = false
	l.durable = max(l.durable, l.inFlightTo)
	for o := range m.out {
		m.pump(&m.out[o])
	}
	if l.inFlightTo != 0 { // notes and determinants take turns
		m.appendNotes()
	}
	m.appendDeterminants(false)
	m.appendNotes()
}

// upTo returns how many pending entries have a number up to the given one.
func (l *determinantLog) upTo(number uint64) int {
	appended := l.last - uint64(len(l.pending))
	return int(min(max(number, appended)-appended, uint64(len(l.pending))))
}

// covered drops pending entries that a durable snapshot covers: those up to a number.
func (l *determinantLog) covered(number uint64) {
	l.durable = max(l.durable, number)
	l.drop(l.upTo(number))
}

// drop drops the oldest n pending entries.
func (l *determinantLog) drop(n int) {
	if l.reasons > 0 {
		for _, e := range l.pending[:n] {
			l.reasons -= len(e.reason)
		}
	}
	l.pending = slices.Delete(l.pending, 0, n)
}

// many reports whether so many entries wait for a snapshot that they are appended although no frame waits for them.
func (l *determinantLog) many() bool { return len(l.pending) >= maxPending || l.reasons >= maxReasons }

// appendCovered appends to a snapshot the pending entries that it covers, with their length in front. A restore does not need them; with
// them the log has all entries, so that a task can be executed again as it was (package replay).
func (l *determinantLog) appendCovered(dst []byte, number uint64) []byte {
	n := l.upTo(number)
	if n == 0 {
		return append(dst, 0)
	}
	record := encodeDeterminants(l.last-uint64(len(l.pending)-n), l.pending[:n])
	return slices.Insert(record, 0, binary.AppendUvarint(dst, uint64(len(record)))...) // a large one has room for that
}

const determinantVersion = stored.Determinants

// Format 0 recorded no reason for a tuple given up. Each of its dead letters had the same text,
// which a replay must emit again.
const (
	determinants0 = 1
	reason0       = "execute failed"
)

var errDeterminants = fmt.Errorf("backtrack: determinants: %w", checkpoint.ErrDamaged)

// A record of determinants stays small, since the log bounds its entries, and reasons may be long.
const (
	maxRecord = 64 << 10
	maxEntry  = 1 + 3*binary.MaxVarintLen64 // but for its reason

	// Entries and bytes of reasons that wait for a snapshot before they are appended. So many turns take some seconds, and 200 KiB of the
	// snapshot; only an operator that asks for the time at each tuple, or gives up most of them, has more.
	maxPending = 1 << 16
	maxReasons = 1 << 20
)

// fitting returns how many entries, from the first on, go into one record.
func fitting(entries []entry) (n int) {
	for size := 0; n < len(entries); n++ {
		if size += maxEntry + len(entries[n].reason); size > maxRecord && n > 0 {
			break
		}
	}
	return n
}

// encodeDeterminants encodes entries of which the last has a given number.
func encodeDeterminants(last uint64, entries []entry) []byte {
	size := 16 + 6*len(entries)
	for i := range entries {
		if n := len(entries[i].reason); n > 0 {
			size += 4 + n
		}
	}
	b := make([]byte, 0, size)
	b = append(b, determinantVersion)
	b = binary.AppendUvarint(b, last-uint64(len(entries))+1)
	b = binary.AppendUvarint(b, uint64(len(entries)))
	for _, e := range entries {
		b = append(b, byte(e.kind))
		b = binary.AppendUvarint(b, uint64(e.input))
		b = binary.AppendUvarint(b, e.value)
		if e.kind == givenUpKind || e.kind == readKind {
			b = stored.AppendText(b, e.reason)
		}
	}
	return b
}

// decodeDeterminants returns the entries of a record and the number of the first.
func decodeDeterminants(b []byte, inputs int) (first uint64, entries []entry, err error) {
	d := recovery.Decode(b)
	version := d.Byte()
	if version != determinantVersion && version != determinants0 {
		return 0, nil, errDeterminants
	}
	first = d.Uvarint()
	n := d.Uvarint()
	for range n {
		e := entry{kind: entryKind(d.Byte()), input: recovery.Input(min(d.Uvarint(), 1<<30)), value: d.Uvarint()}
		switch {
		case e.kind != givenUpKind && e.kind != readKind:
		case version == determinants0:
			e.reason = reason0
		default:
			e.reason = string(d.Bytes(d.Uvarint()))
		}
		known := e.kind >= turn && e.kind <= lastKind && e.kind != requested
		if d.Bad || !known || int(e.input) >= max(inputs, 1) {
			return 0, nil, errDeterminants
		}
		entries = append(entries, e)
	}
	if !d.Done() || first == 0 {
		return 0, nil, errDeterminants
	}
	return first, entries, nil
}
