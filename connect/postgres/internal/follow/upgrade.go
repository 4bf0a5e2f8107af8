package follow

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// From version 17 on, pg_upgrade gives the new server a slot for each one of the old server. It refuses unless
// those have confirmed all changes. It keeps the numbers of the database and of its tables' files, and continues
// the log and the transaction ids. But it writes the catalog anew, so no mark can be compared.

// An upgrade is what the catalog of another server says of its origin. Its numbers are ages of transactions.
type upgrade struct {
	Next      uint64 // the next transaction id, with its epoch
	Tables    int64  // of the creation of the oldest table that is read
	Published int64  // of the last change of the publication
	Slot      int64  // of the oldest transaction whose catalog the slot can read
}

const upgradeQuery = `SELECT ` + nextID + ` AS next,
	(SELECT max(age(xmin)) FROM pg_attribute WHERE attnum = -1 AND attrelid = ANY ($1)) AS tables,
	(SELECT min(age(xmin)) FROM (SELECT xmin FROM pg_publication WHERE oid = $2
		UNION ALL SELECT xmin FROM pg_publication_rel WHERE prpubid = $2
		UNION ALL SELECT xmin FROM pg_publication_namespace WHERE pnpubid = $2) changes) AS published,
	(SELECT age(catalog_xmin) FROM pg_replication_slots WHERE slot_name = $3) AS slot`

func (r *reader) readUpgrade(ctx context.Context) (u upgrade, err error) {
	var oids []string
	for _, t := range r.tables {
		oids = append(oids, fmt.Sprint(t.OID))
	}
	tables := "{" + strings.Join(oids, ",") + "}"
	err = r.db.get(ctx, &u, upgradeQuery, tables, fmt.Sprint(r.server.Publication), r.at.Plan.Slot)
	return u, err
}

// kept reports whether a slot on another server is ours, kept by pg_upgrade. A server that was set up by the same
// scripts as ours has the same numbers too, but it has not created its tables after we had begun to read them.
func (r *reader) kept(s slot, u upgrade) bool {
	p := r.at.Plan
	rewritten := slices.ContainsFunc(r.tables, func(t *source) bool {
		m, known := p.markOf(t.Target)
		return known && !t.Stream && m.File != t.File
	})
	createdSince := p.Next != 0 && int64(u.Next)-u.Tables >= int64(p.Next)
	sameData := p.Database == r.server.Database && !rewritten && createdSince
	return sameData && s.Here && s.PID == 0 && s.Confirmed >= r.at.LSN
}

// followUpgrade goes on with a slot that pg_upgrade has kept.
//
// The new slot does not tell how far the old one had got. So tables are copied again, and a stream goes on only
// if this task has itself read the old slot: a position that it has restored may be from an earlier time.
func (r *reader) followUpgrade(ctx context.Context, s slot, u upgrade) error {
	why := "pg_upgrade has replaced the server"
	switch {
	case !r.streams():
		return gap{why}
	case !r.hasFollowed:
		return gap{why + ", and the source has restarted, so slot " + r.at.Plan.Slot + " may lack changes"}
	case !r.mayEnd() || s.Lost || u.Published <= u.Slot:
		return gap{why + ", and slot " + r.at.Plan.Slot + " or its publication has been changed"}
	}
	p := r.edit()
	p.Era++
	p.System, p.Publication = r.server.System, r.server.Publication
	for _, t := range r.tables {
		i := slices.IndexFunc(p.Marks, func(m mark) bool { return m.Step == t.id() })
		switch {
		case i < 0:
		case t.Stream:
			p.Marks[i].Shape, p.Marks[i].Basis = t.mark().Shape, t.basis()
		default:
			if err := r.announceCopy(ctx, t, why); err != nil {
				return err
			}
			p.Marks[i].Stage = due
		}
	}
	r.at.LSN, r.at.Last = s.Confirmed, commit{}
	return nil
}
