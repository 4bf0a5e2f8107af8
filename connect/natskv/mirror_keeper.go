package natskv

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/table"
)

// A write is a table.Write with its row encoded.
type write struct {
	op           table.Op
	key          string
	value        []byte
	serial, rows int64
}

func (w *write) puts() bool { return w.op == table.Insert || w.op == table.Update }

const (
	tendEvery = time.Second
	// askEvery is how often a mirror asks while the rows do not come. The marker of an ask may have been purged.
	askEvery = 30 * time.Second
	// longestReplay is how long after its start a task holds back writes that are older than their keys.
	longestReplay = 10 * time.Second

	readMessages = 4096
	readBytes    = 2 << 20
)

// A keeper makes a bucket equal to the writes of a mirror, as a connect.Output and a sink.Healer. A bucket has no
// transactions, so it keeps no position. Three rules take the place of one:
//
//   - Each write is conditional on the revision that the keeper has last read of its key. So it overwrites nothing
//     that it has not seen.
//   - A restored task gets writes again. One that is older than its key in the bucket is held back, and the replay
//     supersedes it, so that readers see no key go back. If the job itself has gone back, it is written after all.
//   - A task assumes nothing about the bucket. Unless a round with the whole table comes, it asks for one. At the end
//     of such a round it deletes its other keys.
type keeper struct {
	bucket   Bucket
	askKey   string
	idle     bool // only the first task gets writes
	takeOver bool

	mu       sync.Mutex
	follower follower
	held     holdings
	pending  map[string]write // the last write of each key, until the bucket has it
	whole    map[string]bool  // the keys of the open round, if it is the whole table; else nil
	rows     int64            // of the table, if the last write has ended a round; else -1

	claimedAt, tendedAt, askAt time.Time
}

func newKeeper(b Bucket, task bolt.Task, takeOver bool) *keeper {
	job := cmp.Or(task.Job, task.Topology)
	k := &keeper{bucket: b, askKey: askKey(job), idle: task.Alias.Index != 0, takeOver: takeOver, rows: -1}
	k.held = holdings{owner: job + "/" + task.Alias.Operator, writer: rand.Text(), claimed: math.MaxUint64}
	k.follower = follower{bucket: b, to: &k.held}
	k.pending = map[string]write{}
	return k
}

// Capabilities implements sink.Capable.
func (k *keeper) Capabilities() sink.Capabilities {
	if k.idle {
		return sink.Capabilities{}
	}
	return sink.Capabilities{Healer: k}
}

// Claim implements connect.Output. It reads the bucket, and changes nothing.
func (k *keeper) Claim(ctx context.Context) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.idle {
		return "", nil
	}
	if err := k.catchUp(ctx); err != nil {
		return "", k.bucket.explain(err)
	}
	k.claimedAt = time.Now()
	k.askAt = k.claimedAt.Add(tendEvery) // a new job sends the whole table unasked
	return "", nil
}

// catchUp reads the bucket to its end.
func (k *keeper) catchUp(ctx context.Context) error {
	for current := false; !current; {
		var err error
		if current, err = k.follower.advance(ctx, readMessages, readBytes); err != nil {
			return err
		}
	}
	k.held.claimed = min(k.held.claimed, k.follower.at) // it falls if the bucket was recreated
	switch c := &k.follower.info.Config; {
	case c.MaxAge > 0:
		return k.bucket.fail("it has a TTL of %v, so the mirror's keys would expire: give it a bucket without one",
			c.MaxAge)
	case c.Mirror != nil:
		return k.bucket.fail("it is a read-only copy of stream %s: give the mirror the original", c.Mirror.Name)
	}
	return nil
}

// Commit implements connect.Output.
func (k *keeper) Commit(ctx context.Context, writes []write, _ string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.bucket.explain(k.commit(ctx, writes, time.Since(k.claimedAt) < longestReplay))
}

func (k *keeper) commit(ctx context.Context, writes []write, holdsBack bool) error {
	if err := k.catchUp(ctx); err != nil {
		return err
	}
	for _, w := range writes {
		k.apply(w)
	}
	if err := k.flush(ctx, holdsBack); err != nil {
		return err
	}
	k.tendedAt = time.Now()
	if !k.held.disturbed || k.whole != nil || time.Now().Before(k.askAt) {
		return nil
	}
	k.askAt = time.Now().Add(askEvery)
	_, err := k.publish(ctx, []write{{op: table.Delete, key: k.askKey}})
	return err
}

func (k *keeper) apply(w write) {
	k.rows = -1
	switch w.op {
	case table.Begin:
		k.whole = map[string]bool{}
		k.held.disturbed = false
		k.askAt = time.Time{}
	case table.Commit:
		k.rows = w.rows
		k.sweep(w.serial)
	default:
		k.pending[w.key] = w
		if k.whole != nil {
			k.whole[w.key] = true
		}
	}
}

// sweep ends a round. If that was the whole table, it deletes the mirror's other keys.
func (k *keeper) sweep(serial int64) {
	if k.whole == nil {
		return
	}
	for key := range k.pending {
		if !k.whole[key] {
			delete(k.pending, key)
		}
	}
	for key, held := range k.held.keys {
		if held.own && held.live && !k.whole[key] {
			k.pending[key] = write{op: table.Delete, key: key, serial: serial}
		}
	}
	k.whole = nil
}

// flush writes what is pending, and again where a key has changed since it was read.
func (k *keeper) flush(ctx context.Context, holdsBack bool) error {
	for {
		due, err := k.dueWrites(holdsBack)
		if err != nil || len(due) == 0 {
			return err
		}
		conflicts, err := k.publish(ctx, due)
		if err != nil || !conflicts {
			return err
		}
		if err := k.findChange(ctx); err != nil {
			return err
		}
	}
}

// findChange learns why a write has met another revision. If no new message tells, the revision that the keeper knows
// was removed or lost, and it reads all keys again.
func (k *keeper) findChange(ctx context.Context) error {
	before := k.follower.at
	k.follower.auditAt = time.Time{} // the key may have vanished
	if err := k.catchUp(ctx); err != nil || k.follower.at != before {
		return err
	}
	k.follower.subjects = nil
	return k.catchUp(ctx)
}

// dueWrites returns the pending writes that change the bucket, in their order.
func (k *keeper) dueWrites(holdsBack bool) (due []write, _ error) {
	for key, w := range k.pending {
		switch held := k.held.keys[key]; {
		case held.has(&w):
			delete(k.pending, key)
		case held.live && !held.own && !k.takeOver:
			return nil, k.foreignError(key, held.revision)
		case holdsBack && held.own && held.serial > w.serial:
		default:
			due = append(due, w)
		}
	}
	slices.SortFunc(due, func(a, b write) int { return cmp.Compare(a.serial, b.serial) })
	return due, nil
}

func (k *keeper) foreignError(key string, revision uint64) error {
	what := fmt.Sprintf("natskv: bucket %s: a row has the key of revision %d, which another writer has put there: "+
		"delete that key, give the mirror other keys, or declare natskv.TakeOver", k.bucket.Name, revision)
	return withKey(what, key)
}

// withKey returns an error that fails the job, and shows a key only where users' values may be shown.
func withKey(what, key string) error {
	return bolt.Permanent(failure.Redacted(fmt.Errorf("%s (key %.200q)", what, key), what))
}

// Doubt implements sink.Healer.
func (k *keeper) Doubt(string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.held.disturbed = true
}

// Due implements sink.Healer.
func (k *keeper) Due() time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.tendedAt.Add(tendEvery)
}

// Tend implements sink.Healer. It notices what others have done to the bucket while the table rests.
func (k *keeper) Tend(ctx context.Context) error { return k.Commit(ctx, nil, "") }

// Settle implements sink.Healer. The rows cannot be asked for any more, so it only counts them.
func (k *keeper) Settle(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.askAt = time.Now().Add(askEvery)
	err := k.commit(ctx, nil, false)
	if err == nil {
		err = k.catchUp(ctx)
	}
	if err == nil && k.rows >= 0 && k.held.rows() != k.rows {
		err = k.bucket.fail("it has %d keys of the mirror, the table has %d rows, and the input has ended: "+
			"run the job afresh, which corrects them", k.held.rows(), k.rows)
	}
	return k.bucket.explain(err)
}
