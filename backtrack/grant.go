package backtrack

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// A grant (L3) is the Backlog of a channel's two ports, so a window that is full by it is like any
// other: replay debt overrides it, and a mark makes up for a lost ACK. The input of a lookup keeps
// the Backlog of the plan, since its calls overlap, and take none of the task's time.

// startGrants begins each channel with a small grant.
func (m *machine) startGrants() {
	if m.Flow == nil {
		return
	}
	m.Flow.Start(&m.Config, m.Account.Outputs)
	for i := range m.in {
		if m.Inputs[i].Backlog == 0 {
			m.in[i].Port.Backlog = 1 // the source may hold any grant of an earlier incarnation
		}
	}
	for o := range m.out {
		m.out[o].Port.Backlog = m.Flow.Granted(recovery.Output(o))
	}
	m.recountAll()
}

// grant returns the items that an ACK invites, after those that it reports as consumed.
func (m *machine) grant(in *input, consumed msgid.Seq) msgid.Ranges {
	if m.Flow == nil {
		return nil
	}
	items := m.Flow.Grant(in.Index) // also a lookup's portions follow from it
	if m.Inputs[in.Index].Backlog != 0 {
		return nil
	}
	in.Port.Backlog = items
	return msgid.Ranges{seqRange(consumed+1, consumed+msgid.Seq(items))}
}

// takeGrant takes that of an ACK which no later one has overtaken.
func (m *machine) takeGrant(out *output, sig *channel.Signal) {
	if m.Flow != nil && m.Outputs[out.Index].Backlog == 0 && sig.Consumed >= out.Consumed {
		m.Flow.SetGranted(out.Index, sig.Ranges.Count())
		out.Port.Backlog = m.Flow.Granted(out.Index)
	}
}
