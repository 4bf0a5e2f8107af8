package sim

import (
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// An audit keeps the books of a backtrack machine from outside: by its events and actions alone. The machine's own account must
// agree, and it may give and take no more credit than there is (I9).
type audit struct {
	recovery.Machine
	in       *instance
	kept     int // bytes of frames that the machine was given, and has not freed
	outputs  []account
	written  []msgid.Seq // by input: the task has said that it must consume up to here
	draining bool
	hangs    bool // in a call; its log and its frames go on until it dies
	ran      bool // it has run its operator
	counters recovery.Counters
}

// An account is the account of one output.
type account struct {
	sealed   []sealed // by this incarnation, above consumed but for the last one below it
	bytes    int      // of all of them
	consumed msgid.Seq
	parked   bool      // its target has said so, and may be still
	granted  msgid.Seq // the most items that an ACK has granted; 0: none has
}

type sealed struct {
	first, last msgid.Seq
	at          int // bytes before it
}

func newAudit(m recovery.Machine, in *instance) *audit {
	return &audit{Machine: m, in: in, kept: m.Status().Retained, outputs: make([]account, len(in.task.Out)), written: make([]msgid.Seq, len(in.task.In))}
}

// Step implements recovery.Machine.
func (m *audit) Step(ev recovery.Event, do *recovery.Actions) {
	switch ev.Kind {
	case recovery.Consumed:
		if m.hangs {
			return
		}
	case recovery.Ticked:
		if m.hangs && m.in.w.sometimes(8) {
			panic(errPanic)
		}
	case recovery.Written:
		m.written[ev.Input] = max(m.written[ev.Input], msgid.Seq(ev.Value))
	case recovery.Drain:
		m.draining = ev.Value != 0
	case recovery.Sealed:
		m.in.w.reach(importEmits, !m.ran && m.in.reads != nil && m.Machine.Status().Replaying)
		l := &m.outputs[ev.Output]
		l.sealed = append(l.sealed, sealed{ev.Frame.First, ev.Frame.Last(), l.bytes})
		l.bytes += ev.Frame.Len()
		m.kept += ev.Frame.Len()
		m.counters.Emitted += uint64(ev.Frame.Count)
	case recovery.SignalReceived:
		if !recovery.FromSource(ev.Signal.Kind) {
			m.outputs[ev.Output].consume(max(ev.Signal.Consumed, ev.Signal.Seq))
			if ev.Signal.Kind == channel.Ack && ev.Signal.Flags&channel.Ended != 0 {
				m.outputs[ev.Output].parked = true
			}
		}
		if n := msgid.Seq(ev.Signal.Ranges.Count()); n > 0 && ev.Signal.Kind == channel.Ack {
			l := &m.outputs[ev.Output]
			l.granted = max(l.granted, n, recovery.FirstGrant)
		}
	}
	full := false
	if ev.Kind == recovery.Ready || ev.Kind == recovery.TimerDue {
		if full = m.full(); !full && m.in.w.scenario.Settings.Cost > 0 {
			m.in.w.result.Held = m.in.w.result.Held || m.Machine.Status().Blocked != recovery.NoOutput
			full = slices.ContainsFunc(m.outputs, account.spent)
		}
		full = full && !slices.ContainsFunc(m.outputs, m.absorbs) && !m.Machine.Status().ReplayDebt
	}
	n := len(do.List)
	m.Machine.Step(ev, do)
	failed := m.in.core != nil && m.in.core.Err() != nil // there is no core yet while the operator is prepared
	if c, ok := m.Machine.(interface{ Check() error }); ok && !failed {
		if err := c.Check(); err != nil {
			m.in.w.violate("I9", "%v", err)
		}
	}
	for i := range do.List[n:] {
		m.book(&do.List[n+i], full)
	}
}

// book takes account of an action.
func (m *audit) book(a *recovery.Action, full bool) {
	w, who := m.in.w, m.in.task.Alias
	switch a.Kind {
	case recovery.Free:
		m.kept -= a.Frame.Len()
	case recovery.Publish, recovery.Resend:
		if a.Kind == recovery.Resend {
			m.counters.Resent += uint64(a.Frame.Count)
		}
		if ahead, window := m.outputs[a.Output].ahead(a.Frame.First), w.scenario.Settings.Window; ahead >= window && !m.absorbs(m.outputs[a.Output]) {
			w.violate("I9", "%v sends %v#%d, which is %d bytes ahead of its target: the window is %d", who, m.in.task.Out[a.Output].ID, a.Frame.First, ahead, window)
		}
	case recovery.Deliver, recovery.Poll, recovery.RunTimer:
		if m.ran = true; full {
			w.violate("I9", "%v runs its operator, though it keeps %d bytes, or is a window ahead of a target", who, m.kept)
		}
		if a.Kind == recovery.Poll {
			w.readsAgain(m.in)
		}
		if a.Kind == recovery.Deliver {
			m.counters.Consumed += uint64(a.Frame.Count)
			ch := m.in.task.In[a.Input]
			m.hangs = w.meetTrouble(m, ch, &a.Frame)
			w.delivered[ch.Number] = max(w.delivered[ch.Number], a.Frame.Last())
		}
	case recovery.Append:
		m.counters.Appends++
	case recovery.Signal:
		switch s := &a.Signal; s.Kind {
		case channel.Ask:
			m.counters.Asks++
		case channel.Ack:
			if ch := m.in.task.In[a.Input]; s.Consumed > w.delivered[ch.Number] {
				w.violate("I9", "%v gives credit up to %v#%d, and has consumed no more than #%d", who, ch.ID, s.Consumed, w.delivered[ch.Number])
			}
		}
	}
}

// cornered reports whether a sink has written tuples of another input than ch before a crash, and
// its record puts them after the present turn.
func (m *audit) cornered(ch *topology.Channel) bool {
	s := m.Machine.Status()
	for i, written := range m.written {
		if s.Replaying && m.in.task.In[i] != ch && written > s.Inputs[i].Seq {
			return true
		}
	}
	return false
}

// absorbs reports whether an output may go beyond its bounds (K3).
func (m *audit) absorbs(l account) bool { return l.parked && m.draining }

// full reports whether the machine may not run its operator.
func (m *audit) full() bool {
	set := &m.in.w.scenario.Settings
	return m.kept >= set.HardBound || slices.ContainsFunc(m.outputs, func(l account) bool { return l.bytes-l.credit() >= set.Window })
}

// spent reports whether the output is as far ahead as any grant has allowed.
func (l account) spent() bool {
	return l.granted > 0 && len(l.sealed) > 0 && l.sealed[len(l.sealed)-1].last >= l.consumed+l.granted
}

// consume takes account of the target's position.
func (l *account) consume(s msgid.Seq) {
	l.consumed = max(l.consumed, s)
	if k := l.find(l.consumed + 1); k > 0 {
		l.sealed = slices.Delete(l.sealed, 0, k)
	}
}

// ahead returns how many bytes lie between the frame with the target's next tuple and the one with another tuple. Frames of earlier
// incarnations do not count.
func (l *account) ahead(first msgid.Seq) int {
	if len(l.sealed) == 0 || first < l.sealed[0].first {
		return 0
	}
	return l.sealed[l.find(first)].at - l.credit()
}

// credit returns how many bytes lie before the frame with the target's next tuple.
func (l *account) credit() int {
	if n := len(l.sealed); n == 0 || l.sealed[n-1].last <= l.consumed {
		return l.bytes
	}
	return l.sealed[l.find(l.consumed+1)].at
}

// find returns which frame holds a tuple, or would: the last one that begins at or before it, else the first.
func (l *account) find(s msgid.Seq) int {
	k, found := slices.BinarySearchFunc(l.sealed, s, func(f sealed, s msgid.Seq) int { return int(f.first) - int(s) })
	if !found {
		k--
	}
	return max(k, 0)
}

// balance compares the books, unless the machine has failed and takes no more events.
func (m *audit) balance() {
	if m.in.core.Err() != nil {
		return
	}
	st := m.Machine.Status()
	got, want := st.Counters, m.counters
	if st.Retained != m.kept {
		m.in.w.violate("I9", "%v/%d says that it keeps %d bytes, and keeps %d", m.in.task.Alias, m.in.inc, st.Retained, m.kept)
	}
	if got.Consumed != want.Consumed || got.Emitted != want.Emitted || got.Resent != want.Resent || got.Asks != want.Asks || got.Appends != want.Appends {
		m.in.w.violate("I9", "%v/%d counts %+v, and has done %+v", m.in.task.Alias, m.in.inc, got, want)
	}
}
