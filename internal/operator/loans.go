package operator

import (
	"context"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/operator/usercode"
	"github.com/askback/askback/internal/stored/rules"
)

// NewGuard returns a Reading.Out. It checks nothing until the reader is opened.
func NewGuard() *loan.Guard { return &loan.Guard{Lender: &loan.Lender{Lenient: true}} }

// watch begins to check how a reader of the user's calls its function out.
func (r *reader) watch(ctx bolt.Context) {
	r.Out.Lender.Lenient = !usercode.OfUser(r.Reader) || !rules.Rules(ctx.Task().Rules).RefusesRisks()
}

// read calls the reader, which may emit until it returns.
func (r *reader) read(ctx context.Context) error {
	lender := r.Out.Lender
	lender.Shut, r.Out.Busy = lender.Misuse != 0, false
	err := r.Read(ctx)
	lender.Shut = true
	if lender.Misuse != 0 {
		return bolt.Permanent(lender.Misuse.Err())
	}
	return err
}

// Guard implements loan.Guarded.
func (r *reader) Guard() *loan.Guard { return r.Out }

// Inner implements contract.Holder.
func (r *reader) Inner(yield func(step string, part any)) {
	yield("", r.Reader)
	r.Instance.Inner(yield)
}

// Inner implements contract.Holder.
func (x *Instance) Inner(yield func(step string, part any)) {
	for _, p := range x.steps {
		yield(p.Name, p.User)
	}
}
