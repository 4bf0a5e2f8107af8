package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// The time between two renewals. It doubles for as long as no round ends between them.
const (
	minRenewalPause = time.Second
	maxRenewalPause = 5 * time.Minute
)

// A gap is the error of a slot that cannot give the changes since the position. Reader.renew takes it.
type gap struct{ why string }

func (g gap) Error() string { return g.why }

func gapf(format string, args ...any) error { return gap{fmt.Sprintf(format, args...)} }

// streams reports whether a gap would be one in a stream of changes.
func (r *reader) streams() bool {
	if r.at.Plan == nil {
		return false
	}
	return slices.ContainsFunc(r.Targets, func(t Target) bool {
		m, known := r.at.Plan.markOf(&t)
		return t.Stream && known && m.Stage == copied
	})
}

// renew answers a gap: it gives up what was read, so that all tables are copied again. Other errors it returns.
//
// The slot is touched only when a snapshot has the new plan. Else a restored task might take the new slot
// for the one that its position belongs to.
func (r *reader) renew(ctx context.Context, err error) error {
	lost, is := errors.AsType[gap](err)
	if !is {
		return err
	}
	if r.streams() {
		return refuse("%v. To go on, set FollowConfig.Slot to a new name: the job keeps its state and copies its "+
			"tables again, and streams of changes miss what lies between. Without NoCopy they get all rows again. "+
			"If no other job reads the old slot, remove it: %s", lost, dropSQL(r.at.Plan.Slot))
	}
	warn(ctx, "%v: all tables are copied again", lost)
	r.hangUp()
	offset := r.at.At()
	p := r.edit()
	p.Era++
	p.Renews, p.Shift = true, offset
	p.System, p.Database = r.server.System, r.server.Database
	for i := range p.Marks {
		p.Marks[i].Stage, p.Marks[i].From = due, 0
	}
	r.at = Position{Plan: p}
	r.queue, r.unseen, r.unsent, r.copier = nil, nil, nil, copier{}
	r.started, r.unflushed = false, false
	r.awaitSnapshot()

	r.renewsAt = time.Now().Add(max(0, r.renewalPause-time.Since(r.renewsAt)))
	r.renewalPause = min(max(2*r.renewalPause, minRenewalPause), maxRenewalPause)
	return nil
}

// elsewhere reports whether the connection leads to another database than the one that was read. A promoted
// standby and a restored backup of the server's files count as the same.
func (r *reader) elsewhere() bool {
	p := r.at.Plan
	return p.System != "" && (p.System != r.server.System || p.Database != 0 && p.Database != r.server.Database)
}

// move returns a gap if the source may go on in another database. That may be the same data after a dump or an
// upgrade, or the result of a wrong connection string. So the source waits where it would do harm.
func (r *reader) move(ctx context.Context) error {
	p := r.at.Plan
	other := "the database is not the one that slot " + p.Slot + " was read from"
	s, err := r.db.slot(ctx, p.Slot)
	if err != nil {
		return err
	}
	u, err := r.readUpgrade(ctx)
	switch {
	case err != nil:
		return err
	case r.kept(s, u):
		return r.followUpgrade(ctx, s, u)
	case r.streams():
		return gap{other}
	case s.There:
		return fmt.Errorf("%s, and its server has a slot of that name. Correct the connection string, or set "+
			"FollowConfig.Slot to a new name. If no job needs that slot, remove it: %s", other, dropSQL(p.Slot))
	}
	emptied, _, err := r.emptied(ctx)
	switch {
	case err != nil:
		return err
	case emptied != "":
		return awaitsRows(other, emptied)
	}
	return gap{other}
}

// doubt returns the gap of a server that has the identifier of ours, and may have another history. Servers that
// were made from one image share their identifier, so the source waits if this one has no row at all.
func (r *reader) doubt(ctx context.Context, why string) error {
	if r.streams() {
		return gap{why}
	}
	emptied, filled, err := r.emptied(ctx)
	switch {
	case err != nil:
		return err
	case emptied != "" && !filled:
		return awaitsRows(why, emptied)
	}
	return gap{why}
}

// emptied names a table that has had rows and has none here, or is "". Filled reports that some table has rows.
func (r *reader) emptied(ctx context.Context) (name string, filled bool, err error) {
	for _, t := range r.tables {
		if t.Stream {
			continue
		}
		var table struct{ Filled bool }
		err := r.db.get(ctx, &table, "SELECT EXISTS (SELECT FROM "+t.Name+") AS filled")
		if err != nil {
			return "", false, err
		}
		filled = filled || table.Filled
		m, known := r.at.Plan.markOf(t.Target)
		if known && !m.Empty && !table.Filled {
			name = t.Name
		}
	}
	return name, filled, nil
}

func awaitsRows(why, table string) error {
	return fmt.Errorf("%s. Table %s is empty here, so the source waits for rows. Check the connection string. "+
		"If the table is to be empty, set FollowConfig.Slot to a new name", why, table)
}
