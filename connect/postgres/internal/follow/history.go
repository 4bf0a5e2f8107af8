package follow

import (
	"cmp"
	"context"
	"encoding/binary"
	"strings"
)

// stamp commits a message, and notes its place in the position. Then the log of a quiet database
// reaches that place, no crash takes back an asynchronous commit that was read, and only this
// history of the server has the message. The transaction's id makes its commit flush.
func (r *reader) stamp(ctx context.Context) error {
	var now struct{ End lsn }
	if err := r.db.get(ctx, &now, "SELECT pg_logical_emit_message(false, 'askback', '') - '0/0' AS end, pg_current_xact_id()::text"); err != nil {
		return err
	}
	r.at.Until = now.End
	return nil
}

// checkHistory returns a gap unless the server has all that was read.
func (r *reader) checkHistory(ctx context.Context, confirmed lsn) error {
	if r.at.LSN > r.server.End && r.at.Rows == 0 {
		r.rewind(r.server.End)
	}
	same, err := r.sameHistory(ctx, confirmed)
	if err != nil || same {
		return err
	}
	return r.doubt(ctx, "the server lacks log that was read from slot "+r.at.Plan.Slot+
		": it was put back to an earlier state, or is a standby that had not got all")
}

// rewind goes back over log that had no change for us, and in whose place a promoted standby has other log.
func (r *reader) rewind(to lsn) {
	p := r.edit()
	p.Era++
	p.Shift += int64(r.at.LSN - to)
	r.at.LSN, r.at.In = to, 0
}

// sameHistory reports whether the server has the log that the position comes from. One whose files
// were put back keeps its identifier, its timeline and the slot, and soon has a longer log. But its
// slot is from before the histories part, so we read from there to the position, confirm nothing,
// and look for the last transaction and the last stamp.
func (r *reader) sameHistory(ctx context.Context, confirmed lsn) (bool, error) {
	unread := max(r.at.LSN, r.at.Last.LSN+1)
	end := max(unread, r.at.Until)
	if end <= confirmed || end > r.server.End {
		return end <= confirmed, nil
	}
	conn, err := r.stream(ctx, confirmed, "messages 'true'")
	if err != nil {
		return false, err
	}
	r.wire = newWire(conn, func() lsn { return 0 })
	defer r.hangUp()
	var running, last commit
	stamped := r.at.Until <= confirmed
	for reached := confirmed; reached < end; {
		switch m, err := r.next(); {
		case err != nil || ctx.Err() != nil:
			return false, cmp.Or(err, ctx.Err())
		case m == nil:
			_ = r.Wait(ctx) // it has no errors
		case m[0] == 'k':
			reached = lsn(binary.BigEndian.Uint64(m[1:]))
		case m[25] == 'B' && len(m) >= 46:
			running = commitOf(m[26:])
			reached = running.LSN
		case m[25] == 'M' && len(m) >= 35:
			stamped = stamped || lsn(binary.BigEndian.Uint64(m[27:])) == r.at.Until
		case strings.IndexByte("IUDT", m[25]) >= 0 && running.LSN < unread:
			if running.LSN > r.at.Last.LSN { // the histories have parted, and this one is news
				r.rewind(running.LSN)
				reached = end
				continue
			}
			last, reached = running, running.LSN+1
		}
	}
	return stamped && (last == r.at.Last || last.LSN == 0 && r.at.Last.LSN < confirmed), nil
}
