package follow

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The server sends a transaction before other sessions see it: a moment before, or for as long as the commit waits for
// a standby. Until then the catalog does not show what the transaction has changed without a word in the log. So the
// reader waits before it ends a round. It also waits before it hands out the changes of a table, because a reader that
// resumes after them would not know of the transaction.

// noteCommit makes the next awaitCommits wait for the running transaction.
func (r *reader) noteCommit() {
	if !r.noted {
		r.noted = true
		r.unseen = append(r.unseen, r.xid)
	}
}

// awaitCommit waits until SQL sees the running transaction.
func (r *reader) awaitCommit(ctx context.Context) error {
	r.noteCommit()
	return r.awaitCommits(ctx)
}

// awaitCommits waits until SQL sees all noted transactions. It asks for a snapshot first, which costs the server
// less than a list of its locks.
func (r *reader) awaitCommits(ctx context.Context) error {
	if len(r.unseen) == 0 {
		return nil
	}
	result := r.db.ExecParams(ctx, "SELECT pg_current_snapshot()", nil, nil, nil, nil).Read()
	if result.Err != nil {
		return result.Err
	}
	now, err := parseSnapshot(string(result.Rows[0][0]))
	if err != nil {
		return err
	}
	var hidden []string
	for _, xid := range r.unseen {
		if now.hides(xid) {
			hidden = append(hidden, fmt.Sprintf("'%d'", xid))
		}
	}
	if len(hidden) > 0 {
		locks := "transactionid IN (" + strings.Join(hidden, ", ") + ") AND mode = 'ExclusiveLock'"
		if err := r.await(ctx, locks); err != nil {
			return err
		}
	}
	r.unseen = r.unseen[:0]
	return nil
}

// A snapshot is a pg_snapshot. Like the log, it keeps the low 32 bits of each transaction ID.
type snapshot struct {
	xmax    uint32   // no transaction from this one on has ended
	running []uint32 // nor have these earlier ones
}

// parseSnapshot reads "xmin:xmax:running,running".
func parseSnapshot(text string) (snapshot, error) {
	var ids []uint32
	for field := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ':' || c == ',' }) {
		id, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return snapshot{}, fmt.Errorf("read the server's snapshot: %w", err)
		}
		ids = append(ids, uint32(id))
	}
	if len(ids) < 2 {
		return snapshot{}, fmt.Errorf("the server's snapshot %q is too short", text)
	}
	return snapshot{xmax: ids[1], running: ids[2:]}, nil
}

// hides reports whether a transaction has yet to end. IDs wrap around, so their difference decides.
func (s snapshot) hides(xid uint32) bool {
	return int32(xid-s.xmax) >= 0 || slices.Contains(s.running, xid)
}
