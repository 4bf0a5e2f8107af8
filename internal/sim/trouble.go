package sim

import (
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// trouble is what keeps a world from draining. Nobody tells the tasks which item it is.
type trouble struct {
	failing *topology.Channel // its target dies at one item, until a repair; nil: none does
	at      msgid.Seq
	blamed  []string // operators that this handover parks, though they could go on
	down    string   // the sink whose books do not answer
}

// TroubledOf returns a scenario in which tasks fail for good, and handovers go around them.
func TroubledOf(seed uint64) Scenario {
	s := MovingOf(seed)
	s.Settings.Trouble, s.Tuples = true, 3*s.Tuples
	return s
}

func (w *World) troubled() bool { return w.scenario.Settings.Trouble }

// meetTrouble is called for each delivery. It cuts a frame off before the failing item, and then
// reports true: the call never returns. Only an item that no incarnation was given can become that.
func (w *World) meetTrouble(m *audit, ch *topology.Channel, f *channel.Frame) (hangs bool) {
	if !w.troubled() {
		return false
	}
	in, t, fresh := m.in, &w.deploy.trouble, max(f.First, w.delivered[ch.Number]+1)
	if t.failing == nil && w.faulty && !w.onProbation() && !in.core.Parked() && fresh < f.Last() && w.chance(5) {
		t.failing, t.at = ch, fresh+msgid.Seq(w.rand.Uint64N(uint64(f.Last()-fresh+1)))
		w.event("trouble", in.task.Alias, in.inc, msgid.ID{Channel: ch.ID, Seq: t.at}.String())
	}
	if t.failing != ch || f.Last() < t.at {
		return false
	}
	if in.core.Parked() && !in.zombie {
		if f.First == t.at && m.cornered(ch) { // it cannot be parked, so the user mends the same plan
			w.repair()
			return false
		}
		w.violate("I6", "%v is parked, and is given %v#%d, at which it fails", in.task.Alias, ch.ID, t.at)
	}
	front, err := f.Cut(f.First, t.at-1)
	if f.First == t.at || err != nil {
		panic(errPanic)
	}
	w.delivered[ch.Number], *f = max(w.delivered[ch.Number], f.Last()), front
	return true
}

// drawSuspects chooses operators that share the blame, as those of one process do.
func (w *World) drawSuspects() {
	w.deploy.blamed = nil
	for _, op := range w.plan.Operators {
		if w.troubled() && w.chance(4) {
			w.deploy.blamed = append(w.deploy.blamed, op.Name)
		}
	}
}

func (w *World) suspects() []string {
	t := &w.deploy.trouble
	all := slices.Clip(t.blamed)
	if t.failing != nil {
		all = append(all, t.failing.Target.Operator.Name)
	}
	if t.down != "" {
		all = append(all, t.down)
	}
	return all
}

// repair ends the trouble: another plan runs, or the same one is mended.
func (w *World) repair() { w.deploy.failing = nil }
