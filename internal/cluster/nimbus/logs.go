package nimbus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
	"github.com/askback/askback/internal/stored"
)

// Only nimbus makes and deletes task logs; workers lack the permission. A log that vanishes, because a store was wiped, is
// made anew: its tasks then write fresh snapshots and go on.

// Intervals and timeouts of keepLogs.
const (
	logsEvery  = time.Second
	sweepEvery = 3 * time.Second // for logs of no topology, full logs, and servers whose copies are incomplete
	logTimeout = 5 * time.Second
)

// logOwnerKey is the key of a stream's metadata that names the cluster of a log. Only logs with it are deleted as orphans: a
// local run on the same servers has logs of the same form.
const logOwnerKey = "askback.cluster"

// keepLogs makes missing task logs, deletes orphans, and begins the audits.
func (t *term) keepLogs(ctx context.Context) {
	t.group.Go(func() { t.auditLogs(ctx) })
	var cleaned time.Time
	for swept := (time.Time{}); retry.Sleep(ctx, beat.Within(logsEvery)) == nil; {
		if time.Since(cleaned) >= min(programsEvery, t.cfg.KeepPrograms) {
			if err := t.cleanPrograms(ctx); err != nil && ctx.Err() == nil {
				t.log.Warn("cannot remove unused programs, will try again", zap.Error(err))
			}
			cleaned = time.Now()
		}
		if time.Since(swept) >= sweepEvery-cluster.KeepaliveEvery {
			if t.sweep(ctx) == nil && t.sweepStores(ctx) == nil {
				swept = time.Now()
			}
		}
		records, _ := inLoop(ctx, t, t.Core.Logs)
		if err := t.restoreLogs(ctx, records); err != nil && ctx.Err() == nil {
			t.log.Warn("cannot look after task logs", zap.Error(err))
		}
		over, _ := inLoop(ctx, t, t.DeletableLogs)
		for _, i := range over {
			t.deleteLog(ctx, i)
		}
		t.deleteStores(ctx)
	}
}

// restoreLogs makes missing logs anew.
func (t *term) restoreLogs(ctx context.Context, records []*cluster.Record) error {
	if len(records) == 0 {
		return nil
	}
	there, err := t.streams(ctx)
	if err != nil {
		return err
	}
	for _, r := range records {
		if there[natslog.StreamName(string(t.subjects), string(r.Instance))] {
			continue
		}
		gone, err := t.gone(ctx, r.Instance)
		if err != nil || !gone {
			return err
		}
		if err := t.makeLog(ctx, r.Instance, natslog.Durability(r.Durability), r.TaskLogSize); err != nil {
			return err
		}
		t.publish(cluster.Event{Kind: cluster.CheckpointError, Instance: r.Instance, Text: "the task log was gone, and has been made anew: the tasks write fresh snapshots"})
	}
	return nil
}

// streams returns the names of the streams that may be logs.
func (t *term) streams(ctx context.Context) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	list := t.js.StreamNames(ctx, jetstream.WithStreamListSubject(string(t.subjects)+".*.log.>"))
	names := map[string]bool{}
	for name := range list.Name() {
		names[name] = true
	}
	if err := list.Err(); err != nil && !errors.Is(err, jetstream.ErrEndOfData) {
		return nil, fmt.Errorf("list streams: %w", err)
	}
	return names, nil
}

// gone checks once more for a log that was missing in the list.
func (t *term) gone(ctx context.Context, i cluster.Instance) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	there, err := natslog.Exists(ctx, t.nc, string(t.subjects), string(i))
	return !there, err
}

// makeLog makes the log of a topology, with as many replicas as the bucket has. A size of 0 is nimbus's choice.
func (t *term) makeLog(ctx context.Context, i cluster.Instance, d natslog.Durability, size int64) error {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	replicas, err := t.replicas(ctx)
	if err != nil {
		return err
	}
	if size = cmp.Or(size, t.cfg.TaskLogSize); size == 0 {
		if size, err = natscluster.Reserve(ctx, t.js, t.subjects, replicas, natscluster.TaskLogShare); err != nil {
			return t.noRoom(ctx, natscluster.TaskLogShare.Least, err)
		}
	}
	if _, err := natslog.Open(ctx, t.nc, natslog.Options{
		Prefix: string(t.subjects), Topology: string(i), Durability: d, SyncInterval: t.cfg.SyncInterval, Replicas: replicas, MaxBytes: size,
		Metadata: map[string]string{logOwnerKey: string(t.subjects)}, // in one request: the term may end before a second
	}); err != nil {
		return t.noRoom(ctx, size, err)
	}
	return nil
}

// stampLog raises the format of a log before the tasks of another program write to it.
func (t *term) stampLog(ctx context.Context, i cluster.Instance) error {
	t.editing.Lock()
	defer t.editing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	err := natscluster.Stamp(ctx, t.js, natslog.StreamName(string(t.subjects), string(i)))
	if errors.Is(err, jetstream.ErrStreamNotFound) { // restoreLogs makes it, with its stamp
		return nil
	}
	return err
}

// taskLog gives the log of a topology another room, and then notes it in the record: its tasks go on if the log was full.
func (t *term) taskLog(ctx context.Context, who sender, q *cluster.TaskLogRequest, r reply) error {
	_, record, err := t.Core.TaskLog(time.Now(), q) // checks the request; the decision is made below
	if err != nil {
		return err
	}
	return t.runAsync(func() {
		if err := t.resizeLog(ctx, record.Instance, q.Size); err != nil {
			r.send(nil, unavailable(fmt.Errorf("the log of %s stays as it is: %w", q.Name, err)))
			return
		}
		t.enqueueWait(ctx, func(ctx context.Context) { r.send(t.TaskLog(loop.WithUser(ctx, who.name()), q)) })
	})
}

// resizeLog changes the limit of a log. One that holds more than the limit takes nothing until it has been purged.
func (t *term) resizeLog(ctx context.Context, i cluster.Instance, size int64) error {
	t.editing.Lock()
	defer t.editing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	stream, err := t.js.Stream(ctx, natslog.StreamName(string(t.subjects), string(i)))
	if err != nil {
		return err
	}
	config := stream.CachedInfo().Config
	config.MaxBytes = size
	if _, err := t.js.UpdateStream(ctx, config); err != nil {
		if natscluster.NoRoom(err) {
			err = fmt.Errorf("%w: %w", cluster.ErrFull, err)
		}
		return t.noRoom(ctx, size, err)
	}
	return nil
}

// replicas returns the number of replicas of the bucket, which logs get too. If that is one, since the other servers had not
// joined when this nimbus began, the cluster's streams get more first.
func (t *term) replicas(ctx context.Context) (int, error) {
	if t.cfg.Replicas > 0 {
		return t.cfg.Replicas, nil
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	name := "KV_" + t.subjects.Bucket()
	bucket, err := t.js.Stream(ctx, name)
	if err == nil && bucket.CachedInfo().Config.Replicas == 1 && t.nc.ConnectedClusterName() != "" {
		if err := t.setUp(ctx, t.nc); err != nil {
			t.log.Warn("the cluster's streams get no more replicas", zap.Error(err))
		}
		bucket, err = t.js.Stream(ctx, name)
	}
	if err != nil {
		return 0, fmt.Errorf("replicas of the bucket: %w", err)
	}
	return bucket.CachedInfo().Config.Replicas, nil
}

// sweep passes the list of existing logs, the room that they take, and the state of the store to the loop.
func (t *term) sweep(ctx context.Context) error {
	all, err := allStreams(ctx, t.js)
	if err != nil {
		return err
	}
	var found []cluster.Instance
	use := map[cluster.Instance]cluster.LogUse{}
	replicated := sync.OnceValue(func() bool { n, _ := t.replicas(ctx); return n > 1 })
	for _, s := range all {
		if natscluster.LeftProbe(s, t.subjects) {
			if err := t.js.DeleteStream(ctx, s.Config.Name); err != nil {
				t.log.Warn("a stream that only asked for free room cannot be deleted, will try again", zap.String("stream", s.Config.Name), zap.Error(err))
			}
			continue
		}
		t.idleJournal(ctx, s)
		if i := t.logOf(s); i != "" {
			found = append(found, i)
			single := s.Config.Replicas <= 1 && t.nc.ConnectedClusterName() != "" && replicated()
			use[i] = cluster.LogUse{Bytes: int64(s.State.Bytes), Limit: max(0, s.Config.MaxBytes), Single: single}
		}
	}
	store, incomplete := storeStatus(all, t.full())
	store.Servers = servers(all, t.nc.ConnectedServerName(), t.incomplete)
	store.Behind, t.incomplete = behind(t.incomplete, incomplete), incomplete
	t.enqueueWait(ctx, func(context.Context) {
		t.Core.LogsFound(found)
		t.Core.LogsUse(time.Now(), use)
		t.noteStore(store)
	})
	return nil
}

// logOf returns the instance whose log a stream is, or "".
func (t *term) logOf(s *jetstream.StreamInfo) cluster.Instance {
	i, ok := strings.CutPrefix(s.Config.Name, natslog.StreamName(string(t.subjects), ""))
	if !ok || s.Config.Metadata[logOwnerKey] != string(t.subjects) || cluster.Instance(i).Check() != nil {
		return ""
	}
	if errors.Is(stored.CheckStamp(i, s.Config.Metadata[stored.Key]), stored.ErrNewer) {
		return "" // it is no orphan to delete
	}
	return cluster.Instance(i)
}

// deleteLog deletes the log of a topology that has ended.
func (t *term) deleteLog(ctx context.Context, i cluster.Instance) {
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	if err := natslog.Delete(limited, t.nc, string(t.subjects), string(i)); errors.Is(err, stored.ErrNewer) {
		t.log.Warn("a task log is not deleted", zap.String("instance", string(i)), zap.Error(err))
	} else if err != nil {
		t.log.Warn("a task log cannot be deleted, will try again", zap.String("instance", string(i)), zap.Error(err))
		return
	}
	t.enqueueWait(ctx, func(context.Context) { t.Core.LogDeleted(i) })
}
