package backtrack

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// An urge is the request of sources for a snapshot. It runs with the stream, and the ACKs come back (C5):
//
//	lines retains much, freezes ── urge, up to #p ──► split freezes ── urge, up to #q ──► count takes its snapshot
//	lines trims, uploads ◄────────── ACK #p ───────── split uploads ◄────── ACK #q ─────────┘
//
// So one snapshot of each task frees the frames. A task that froze only after its targets' snapshots would wait for their next ones: its
// sources would retain twice as much, and after a failure it would repeat three times as much.
//
// The zero urge is none.
type urge struct {
	inputs int           // how many have urged since the last snapshot began; 1 in a spout that urges itself
	behind int           // how many of these have not been consumed as far as their source has asked
	since  recovery.Tick // the first one did
	latest recovery.Tick // the last one did
}

// onUrge takes the urge of a source, which wants a snapshot that covers its channel up to a position; 0: any.
func (m *machine) onUrge(in *input, upTo msgid.Seq) {
	u := &m.snap.urge
	switch {
	case upTo == 0:
	case upTo <= in.Stable:
		m.ack(in)
		return
	case upTo <= in.Capturing && m.Snap.Phase() > recovery.SnapshotFreezing: // the current one will do
		m.snap.urged = true
		return
	}
	if u.inputs == 0 {
		u.since = m.Now
	}
	if !in.urged {
		in.urged, u.latest = true, m.Now
		u.inputs++
	}
	if in.urgedTo == 0 && upTo > in.Consumed {
		in.urgedTo = upTo
		u.behind++
	}
}

// reach notes that an input was consumed further.
func (u *urge) reach(in *input) {
	if in.urgedTo != 0 && in.Consumed >= in.urgedTo {
		in.urgedTo = 0
		u.behind--
	}
}

// urgedAt returns the moment from which an urged snapshot is due. It waits a little for tuples that it is to cover, and for the urges
// of other sources, which often follow from the same one: hundreds take their time, and each that comes too late costs another snapshot.
func (m *machine) urgedAt() recovery.Tick {
	u, wait := &m.snap.urge, recovery.Tick(0)
	switch {
	case u.behind > 0 && m.thrifty():
		return max(m.soonest(), u.since+m.SnapshotEvery/2)
	case u.behind > 0:
		wait = m.urgeEvery()
	case u.inputs < len(m.in):
		wait = m.urgeEvery() * recovery.Tick(min(4, 1+len(m.in)/16)) / 4
	}
	return max(m.soonest(), min(max(u.since, u.latest)+wait, u.since+3*m.urgeEvery()))
}

// forgetUrge ends an urge, and reports whether there was one.
func (m *machine) forgetUrge() (was bool) {
	if m.snap.urge.inputs == 0 {
		return false
	}
	m.snap.urge = urge{}
	for i := range m.in {
		m.in[i].urged, m.in[i].urgedTo = false, 0
	}
	return true
}

// forwardUrge asks the targets for the snapshots that the frozen one waits for, once.
func (m *machine) forwardUrge() {
	m.snap.forwarded = true
	for o := range m.out {
		if out := &m.out[o]; out.urgedTo == out.Captured && !out.standing.full {
			out.urgeAt = m.Now + m.urgeEvery()
		} else {
			m.forwardTo(out)
		}
	}
}

// The flags of a frame stand for an urge up to its last item, and for channel.Full on that urge.
const (
	frameUrges channel.Flags = 1 << iota
	frameFull
)

// urgeBy lets a frame that a freeze has sealed carry the urge, which would otherwise follow it as a mark.
func (m *machine) urgeBy(out *output, f *channel.Frame) {
	if m.Snap.Phase() != recovery.SnapshotFreezing || !m.forwards() || !m.uploadWaits() {
		return
	}
	f.Flags = frameUrges
	if m.pressed() {
		f.Flags |= frameFull
	}
	f.WriteHeader()
	out.urgedTo = f.Last()
}

// forwards reports whether the targets are to be urged for the current snapshot.
func (m *machine) forwards() bool { return m.snap.urged || m.snap.urge.inputs > 0 || m.spares() }

// takeUrge takes an urge of a mark or a frame. Full tells that the source is at full load.
func (m *machine) takeUrge(in *input, upTo msgid.Seq, full bool) {
	m.onUrge(in, upTo)
	if full {
		m.pressedUntil = m.reportEnds()
	}
}

func (m *machine) forwardTo(out *output) {
	if out.Open && out.Stable < out.Captured {
		m.urgeTarget(out, out.Captured)
	}
}

// urgeTargets asks the targets for a snapshot when much is retained (S1), unless they have had no time to answer or have just taken one.
func (m *machine) urgeTargets() {
	if m.RetainedBytes < m.SoftBound {
		return
	}
	if m.Now >= m.urgeAt {
		m.urgeAt = m.Now + m.urgeEvery()
		for o := range m.out {
			out := &m.out[o]
			switch {
			case !out.Open || out.Retained.Len() == 0 || m.Now < m.nextUrge(out):
			case m.freezesFirst():
				m.snap.urge, m.urgeAt = urge{inputs: 1, since: m.Now}, m.Now+1
			case m.spares() && m.Snap.Phase() > recovery.SnapshotFreezing && m.snap.forwarded && !m.suspended:
				m.forwardTo(out) // targets that are urged out of step urge theirs so, and each snapshot then serves only a few
			case m.spares() && len(m.in) == 0 && !m.LogAhead && m.Now < m.soonest(): // it will freeze first
			default:
				m.urgeTarget(out, 0)
			}
			if out.urgeAt > m.Now {
				m.urgeAt = min(m.urgeAt, out.urgeAt)
			}
		}
		if m.spares() { // half of the hard bound may be reached at any moment
			m.urgeAt = min(m.urgeAt, m.Now+1+m.urgeEvery()/10)
		}
	}
	if m.atHardBound() { // no frame will be sealed, so the time brings the next urge
		m.dueAt(m.urgeAt)
	}
}

// freezesFirst reports whether a spout can urge itself, so that the snapshots of its targets cover its own. One that it froze after theirs
// would wait for their next ones, and in a deep graph end with the frames in it.
func (m *machine) freezesFirst() bool {
	return len(m.in) == 0 && !m.LogAhead && m.Snap.Phase() == recovery.NoSnapshot && m.Snap.Dirty() && m.Now >= m.soonest()
}

func (m *machine) urgeTarget(out *output, upTo msgid.Seq) {
	out.urgeAt = m.Now + m.urgeEvery()
	sig := channel.Signal{Flags: channel.Urge, Have: upTo}
	if m.pressed() {
		sig.Flags |= channel.Full
	}
	m.mark(out, sig)
}

// urgeEvery is the pause between a target's snapshot and the next urge, and between two urges.
func (m *machine) urgeEvery() recovery.Tick { return max(1, m.SnapshotEvery/10) }

func (m *machine) atHardBound() bool { return m.RetainedBytes >= m.HardBound }
