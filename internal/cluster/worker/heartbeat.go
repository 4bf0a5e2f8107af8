package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

// sendHeartbeats publishes the worker's state, every cluster.HeartbeatEvery and whenever it has followed an assignment, and
// keepalives between, until ctx ends.
func (w *worker) sendHeartbeats(ctx context.Context) {
	beats := make(chan struct{}, 1)
	defer routine.Start(ctx, func(ctx context.Context) { beat.Each(ctx, func() { routine.Wake(beats) }) })()
	subject, keepalive := w.subjects.WorkerHeartbeat(w.launch.Slot), cluster.KeepaliveOf(w.started).Marshal()
	var known []health.Problem // at the last heartbeat
	for {
		next := time.Now().Add(beat.Within(cluster.HeartbeatEvery) - cluster.KeepaliveEvery/2) // on the first beat after that
		w.log.set(*w.level.Load())
		b := w.heartbeat()
		known = w.reportProblems(b, known)
		if text, err := json.Marshal(b); err != nil {
			w.log.Error("heartbeat", zap.Error(err))
		} else {
			_ = w.nc.Publish(subject, text) // the next one repeats it
		}
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return
			case <-w.heartbeatNow:
				due = true
			case <-beats:
				if due = time.Now().After(next); !due {
					_ = w.nc.Publish(subject, keepalive)
				}
			}
		}
	}
}

// heartbeat is how the worker stands.
func (w *worker) heartbeat() *cluster.Heartbeat {
	b := &cluster.Heartbeat{
		Slot: w.launch.Slot, PID: os.Getpid(), Started: w.started, Runtime: cluster.Runtime,
		Build: build.Current(), JWT: w.user.Expires(), Memory: resident(),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	b.Revision = w.revision.Load()
	b.Export = w.export.Load().status() // before the tasks: it is of no later incarnations than theirs
	for _, t := range w.plan.Tasks {
		if m := w.members[t.Alias]; m != nil && !m.fenced() { // a fenced one has not FAILED, but runs elsewhere
			its := m.status(w.orders.Load().Quiesce)
			its.Parkable = its.Parkable && !w.core.BeganParked(t.Alias)
			b.Tasks = append(b.Tasks, its)
		}
		if s := w.standbys[t.Alias]; s != nil && !s.leaving {
			b.Standbys = append(b.Standbys, s.Marked())
		}
	}
	if w.importer != nil && w.onProbation() { // after the tasks: it has the findings of those that have begun
		b.Import = w.importer.status()
	}
	if len(b.Tasks) > 0 { // so the transport is there
		s := w.network.Stats()
		for _, k := range s.Kinds {
			b.Sent += k.Sent
		}
		b.Reconnects, b.Lost = s.Reconnects, s.Lost+s.Dropped
	}
	return b
}

// status is how the task stands, and whether it stands still as the order of a revision wants.
func (m *member) status(still uint64) status.Task {
	i := m.Info()
	i.QuiescePositions = i.Stands(still)
	t := i.Marked()
	t.Shorten()
	return t
}

// reportProblems publishes the problems of tasks that have begun since those that are known, and those that are over, without
// what follows from the problem of another task of the worker. It returns the present ones.
func (w *worker) reportProblems(b *cluster.Heartbeat, known []health.Problem) []health.Problem {
	var all []health.Problem
	for _, t := range b.Tasks {
		if t.Problem != nil {
			all = append(all, *t.Problem)
		}
	}
	now, begun, over := health.Changes(known, all)
	for _, p := range begun {
		kind := cluster.TaskUnhealthy
		if p.Kind == health.Log {
			kind = cluster.CheckpointError
		}
		w.log.Warn("problem", zap.Stringer("task", p.Task), zap.String("kind", string(p.Kind)), zap.String("text", p.Text))
		w.publish(cluster.Event{Kind: kind, Task: p.Task.String(), Text: p.Text})
	}
	for _, p := range over {
		text := fmt.Sprintf("the problem is over after %.1f s: %s", time.Since(p.Since).Seconds(), p.Text)
		w.log.Info("problem over", zap.Stringer("task", p.Task), zap.String("kind", string(p.Kind)))
		w.publish(cluster.Event{Kind: cluster.TaskHealthy, Task: p.Task.String(), Text: text})
	}
	return now
}
