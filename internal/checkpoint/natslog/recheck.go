package natslog

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// This file guards a restore against a leader that has lost entries. If all followers have just restarted under that
// leader, only it answers, and nothing shows their silence. To wait for them would delay every restore by seconds. So
// a restore waits if the leader reports a loss. A leader may not know of its loss, so the followers are asked once more
// after each restore, and the task fails if it has passed over an entry.

// recheckTries is how often a recheck asks servers that do not answer.
const recheckTries = 20

// rechecks are the begin records that wait for their recheck.
type rechecks struct {
	mu      sync.Mutex
	waiting map[begin]bool
	failed  sync.Map // by task: the error of one that has passed over an entry
}

type begin struct {
	task msgid.Alias
	pos  checkpoint.Pos
}

func (r *rechecks) add(b begin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting = map[begin]bool{}
	}
	r.waiting[b] = true
}

func (r *rechecks) remove(b begin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, b)
}

// precede reports whether a begin record before an entry of a task waits.
func (r *rechecks) precede(task msgid.Alias, at checkpoint.Pos) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for b := range r.waiting {
		if b.task == task && b.pos < at {
			return true
		}
	}
	return false
}

// verdict returns the error of a task that has failed its recheck.
func (r *rechecks) verdict(task msgid.Alias) error {
	found, _ := r.failed.Load(task)
	err, _ := found.(error)
	return err
}

var _ checkpoint.Rechecker = (*Log)(nil)

// Doubts implements checkpoint.Rechecker.
func (l *Log) Doubts(ctx context.Context, last checkpoint.Pos) (bool, error) {
	if l.Replicas() <= 1 {
		return false, nil
	}
	info, err := l.describe(ctx, "")
	if err != nil || !l.api().ListsHoles(info.State) {
		return false, err
	}
	asking, cancel := l.limit(ctx)
	defer cancel()
	api := l.api()
	api.Request = l.request // a question is lost with a leader
	loss, err := api.Lost(asking)
	if err != nil {
		return false, l.readError(l.unheard(asking, err))
	}
	if !slices.ContainsFunc(loss.Msgs, func(seq uint64) bool { return seq > uint64(last) }) {
		return false, nil
	}
	if err := retry.Sleep(ctx, followersAnswer); err != nil {
		return false, l.readError(unanswered(err))
	}
	return true, nil
}

// Recheck implements checkpoint.Rechecker. A follower has taken the begin record, so it answers after followersAnswer.
// The recheck outlives ctx, since the task may have restarted by then, and ends with the connection.
func (l *Log) Recheck(ctx context.Context, task msgid.Alias, pos checkpoint.Pos) {
	if l.Replicas() <= 1 {
		return
	}
	b := begin{task, pos}
	l.rechecks.add(b)
	l.recheckLater(context.WithoutCancel(ctx), b, recheckTries)
}

func (l *Log) recheckLater(ctx context.Context, b begin, tries int) {
	time.AfterFunc(followersAnswer, func() {
		lost, err := l.lostBefore(ctx, b)
		if err != nil && tries > 1 && !l.nc.IsClosed() {
			l.recheckLater(ctx, b, tries-1)
			return
		}
		if lost {
			const what = "the task was restored without its newest entries, which the leader of the NATS servers had " +
				"lost: check the disks of the servers, and restart them one at a time"
			l.rechecks.failed.Store(b.task, &checkpoint.DamagedError{Alias: b.task, Near: b.pos, What: what})
		}
		l.rechecks.remove(b)
	})
}

// lostBefore reports whether a replica has an entry between a begin record and the one that the leader took for
// the last.
func (l *Log) lostBefore(ctx context.Context, b begin) (bool, error) {
	subject := l.subject(b.task)
	e, err := l.anywhere(ctx, jsapi.Query{Seq: uint64(b.pos)})
	if err != nil || e.subject != subject || e.follows == checkpoint.End {
		return false, err
	}
	next, err := l.fromReplicas(ctx, jsapi.Query{Seq: uint64(e.follows) + 1, NextFor: subject})
	return next.Pos != 0 && next.Pos < b.pos, err
}
