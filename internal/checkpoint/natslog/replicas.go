package natslog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// This file reads around a replica whose disk is damaged.
//
// Such a server passes over an entry, or has cut it off, and answers as if it had never been there. It may be the
// leader. So a reading believes no single server that an entry is absent: each entry names the one before it, and where
// that was not delivered, or nothing more comes, all replicas are asked.

// passedOver returns an entry of a subject that lies before e, at next or later. Its Pos is 0 if no replica has one.
func (l *Log) passedOver(ctx context.Context, subject string, next uint64, e entry) (entry, error) {
	if uint64(e.Pos) == next || uint64(e.follows) < next {
		return entry{}, nil
	}
	q := jsapi.Query{Seq: uint64(e.follows)}
	if e.follows == checkpoint.End {
		q = jsapi.Query{Seq: next, NextFor: subject}
	}
	missed, err := l.fromReplicas(ctx, q)
	if err != nil || missed.Pos >= e.Pos || missed.subject != subject {
		return entry{}, err
	}
	return missed, nil
}

// anywhere asks the leader for an entry, and the other replicas if it has none.
func (l *Log) anywhere(ctx context.Context, q jsapi.Query) (entry, error) {
	e, err := l.reading(ctx, q)
	if err != nil || e.Pos != 0 {
		return e, err
	}
	return l.fromReplicas(ctx, q)
}

// fromReplicas asks all replicas for an entry, if there are several. Of different answers it returns the last entry
// to a question for the last, else the first. Its Pos is 0 if none has one.
func (l *Log) fromReplicas(ctx context.Context, q jsapi.Query) (entry, error) {
	direct, replicas := l.stream.get()
	if !direct || replicas <= 1 {
		return entry{}, nil
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	found, err := l.api().Poll(ctx, q, l.patience.get())
	if errors.Is(err, context.DeadlineExceeded) {
		l.patience.lost(l.opt.Timeout)
	}
	if err != nil || len(found) == 0 {
		return entry{}, l.unheard(ctx, err)
	}
	bySeq := func(a, b jsapi.Message) int { return cmp.Compare(a.Seq, b.Seq) }
	if q.LastFor != "" {
		return entryOf(slices.MaxFunc(found, bySeq)), nil
	}
	return entryOf(slices.MinFunc(found, bySeq)), nil
}

// followersAnswer is how long after an election a follower that has just started answers its first direct get. It looks
// every two seconds whether it is up to date.
const followersAnswer = 3 * time.Second

// awaitFollowers waits until the followers of a new leader answer, and returns the last entry of a task. Before that,
// as after a restart of all servers, only the leader would be asked whether e is the last. There is no wait if that
// leader has taken e itself, or all entries of the log.
func (l *Log) awaitFollowers(ctx context.Context, task msgid.Alias, e entry) (entry, error) {
	info, err := l.describe(ctx, "")
	if err != nil {
		return entry{}, err
	}
	if info.Cluster == nil || info.Cluster.LeaderSince == nil { // an older server does not tell
		return e, nil
	}
	elected := *info.Cluster.LeaderSince
	wait := min(followersAnswer, followersAnswer-info.TimeStamp.Sub(elected))
	tookAll := info.State.LastSeq == 0 || info.State.FirstSeq == 1 && info.State.FirstTime.After(elected)
	if wait <= 0 || tookAll || e.at.After(elected) {
		return e, nil
	}
	if err := retry.Sleep(ctx, wait); err != nil {
		return entry{}, l.readError(unanswered(err))
	}
	return l.newest(ctx, task)
}

// overlooked reports whether the leader of several replicas has refused an append because it does not find the
// expected entry. It then names an earlier one, or none.
func (l *Log) overlooked(err error, expect checkpoint.Pos) bool {
	refusal, ok := errors.AsType[*jetstream.APIError](err)
	if !ok || refusal.ErrorCode != codeWrongLastSequence || l.Replicas() <= 1 {
		return false
	}
	var found checkpoint.Pos
	_, err = fmt.Sscanf(refusal.Description, "wrong last sequence: %d", &found)
	return err == nil && found < expect
}

// auditLeader lets the leader step down if it finds no last entry of a task, and another one does. A server that has
// cut off all entries of a subject may find none of the later ones either, and then refuses each append.
func (l *Log) auditLeader(ctx context.Context) error {
	tasks, err := l.Tasks(ctx)
	if err != nil {
		return err
	}
	for _, task := range tasks {
		q := jsapi.Query{LastFor: l.root(l.instance) + task}
		led, err := l.reading(ctx, q)
		if err != nil {
			return l.readError(err)
		}
		if led.Pos != 0 {
			continue
		}
		other, err := l.fromReplicas(ctx, q)
		if err != nil {
			return l.readError(err)
		}
		if other.Pos != 0 {
			return l.stepDown(ctx)
		}
	}
	return nil
}

func (l *Log) stepDown(ctx context.Context) error {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	if err := l.api().Ask(ctx, "STREAM.LEADER.STEPDOWN", struct{}{}, &struct{}{}); err != nil {
		return fmt.Errorf("replace the damaged leader of stream %s: %w", l.name, l.unheard(ctx, err))
	}
	return nil
}
