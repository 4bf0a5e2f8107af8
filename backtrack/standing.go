package backtrack

import (
	"fmt"

	"github.com/askback/askback/internal/recovery/bugs"
)

// A standing is what of an output can hold up its task. A task may have thousands of outputs, and decides at each event, so it
// counts how many have each standing, instead of looking at them all.
type standing struct {
	// owed: the target waits for tuples that it, or a target of its, has consumed before; see inDebt.
	owed bool
	// full: the output is a window of bytes ahead of its target.
	full bool
	// unstable: the target has yet to make tuples stable; unheard: and has reported no new wave since the last snapshot.
	unstable, unheard bool
	// uncovered: likewise those that the current snapshot covers.
	uncovered bool
	// absorbing: the target is parked; see absorbs.
	absorbing bool
}

// standings counts the outputs of each standing.
type standings struct{ owed, full, unstable, unheard, uncovered, absorbing int }

func (n *standings) add(s standing, by int) {
	for _, c := range [...]struct {
		is    bool
		count *int
	}{{s.owed, &n.owed}, {s.full, &n.full}, {s.unstable, &n.unstable}, {s.unheard, &n.unheard}, {s.uncovered, &n.uncovered}, {s.absorbing, &n.absorbing}} {
		if c.is {
			*c.count += by
		}
	}
}

func (m *machine) standingOf(out *output) standing {
	unstable := out.Stable < out.Emitted
	// A restored target may ask for tuples that only its predecessor had. No task is clean without them (C6).
	waits := out.targetInDebt || !m.trial.on() && len(out.wanted) > 0 && out.Released > out.Emitted
	return standing{
		owed:      out.Open && (max(out.Consumed, out.needs) > out.Emitted || waits && out.Consumed == out.Emitted || m.trial.on() && out.have != 0),
		full:      m.Bug != bugs.NoCredit && m.load(out) >= uint64(m.Window),
		unstable:  unstable,
		unheard:   unstable && !out.Fresh,
		uncovered: out.Stable < out.Captured && !m.absorbs(out),
		absorbing: m.absorbs(out),
	}
}

// recount takes note of an output that has changed.
func (m *machine) recount(out *output) {
	if now := m.standingOf(out); now != out.standing {
		m.standings.add(out.standing, -1)
		m.standings.add(now, 1)
		out.standing = now
	}
}

func (m *machine) recountAll() {
	for o := range m.out {
		m.recount(&m.out[o])
	}
}

// Check looks at every channel, and returns an error if the machine has miscounted them. It is for simulators.
func (m *machine) Check() error {
	for i := range m.in {
		if in := &m.in[i]; !in.quiet() && !m.Turns.Active.Has(in.Index) {
			return fmt.Errorf("backtrack: %v takes %v for quiet", m.Self, in.Port.ID)
		}
	}
	var all standings
	retained := uint64(0)
	for o := range m.out {
		all.add(m.standingOf(&m.out[o]), 1)
		retained += m.out[o].Retained.Bytes()
	}
	if all != m.standings || int(retained) != m.RetainedBytes {
		return fmt.Errorf("backtrack: %v counts %+v and %d bytes retained, and has %+v and %d", m.Self, m.standings, m.RetainedBytes, all, retained)
	}
	return nil
}
