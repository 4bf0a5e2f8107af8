package process

import (
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
)

// divisible reports whether an input comes by key or to all tasks. Else no entry could follow its values.
func (p *Task) divisible() bool {
	return slices.ContainsFunc(p.Ports, func(in Port) bool { return in.Key != nil || in.broadcast() })
}

// broadcast reports whether every task gets all values of the port.
func (in *Port) broadcast() bool {
	return in.Key == nil && !slices.ContainsFunc(in.Edges, func(e Edge) bool { return !e.Broadcast })
}

// track has the entries of a state or of timers remember for which values they were made.
func (p *Task) track(k *keys, m *keyed.Map) (err error) {
	if p.divisible() {
		err = (*keyed.Store)(p.own.State()).Track(m, &p.caller, p.keyedBy(k))
		k.homes = m.Homes()
	}
	return err
}

// call gives a value to the processor.
func (p *Task) call(l *lane, v operator.Ref) error {
	switch p.caller.Restored(); {
	case l.key != nil && (l.followed || p.caller.Tracks()):
		p.key = l.key.Append(p.key[:0], v) // a copy: the processor may change the value
		if p.caller.ForKey(p.key); l.followed {
			p.x.SetKey(p.key)
		}
	case l.toAll:
		p.caller.ForAll()
	default:
		p.caller.ForAny()
	}
	if p.journal != nil {
		p.journal.Begin()
	}
	lent := p.loans.Len()
	p.Outlet.Open()
	err := l.call(v)
	p.Outlet.Shut()
	p.loans.Return(lent)
	p.caller.ForNobody()
	switch {
	case p.journal == nil:
	case err == nil && !p.x.Failed():
		p.journal.Commit()
	default:
		p.undo()
	}
	return err
}

// undo takes back what a failed call has done to state, timers and the lifetimes of keys.
func (p *Task) undo() {
	p.journal.Undo()
	if p.kept != nil {
		p.reach, _ = p.kept.Get("reach")
	}
}

// missed implements keyed.Caller.Missed. Earlier releases rescaled state whose keys have the type of
// the input's, so that goes on. This stops the task before a wrong guess can change a result.
func (p *Task) missed(name string, hash uint64) {
	if task, tasks := p.x.Place(); savepoint.Owner(hash, tasks) != task {
		p.x.Fail(bolt.Permanent(fmt.Errorf("state %q is used under another key than that of KeyBy, and another task may have that entry: "+
			"a rescale has divided entries whose grouping key was unknown by their own keys: give the step one task, which gets them all", name)))
	}
}
