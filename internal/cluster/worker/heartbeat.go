package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// sendHeartbeats publishes the worker's state, every cluster.HeartbeatEvery and whenever it has followed an assignment, and
// keepalives between, until ctx ends.
func (w *worker) sendHeartbeats(ctx context.Context) {
	tick, keepalives := time.NewTicker(cluster.HeartbeatEvery), time.NewTicker(cluster.KeepaliveEvery)
	defer tick.Stop()
	defer keepalives.Stop()
	subject, keepalive := w.subjects.WorkerHeartbeat(w.launch.Slot), cluster.KeepaliveOf(w.started).Marshal()
	var known []health.Problem // at the last heartbeat
	for {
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
			case <-tick.C:
				due = true
			case <-w.heartbeatNow:
				due = true
			case <-keepalives.C:
				_ = w.nc.Publish(subject, keepalive)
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
	for _, t := range w.plan.Tasks {
		if m := w.members[t.Alias]; m != nil && !m.fenced() { // a fenced one has not FAILED, but runs elsewhere
			b.Tasks = append(b.Tasks, m.status(w.quiesce.Load()))
		}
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
func (m *member) status(still uint64) cluster.Task {
	i := m.Info()
	t := TaskOf(&i, m.Problem())
	t.QuiescePositions, t.Proven = i.Stands(still), i.Proven
	return t
}

// TaskOf returns the state of a task in the form of heartbeats.
func TaskOf(i *executor.Info, p *health.Problem) cluster.Task {
	t := cluster.Task{
		Alias: i.Alias, State: cluster.TaskState(i.State.String()), Incarnation: i.Incarnation, Restarts: i.Restarts, Done: i.Done, Total: i.Total, Lag: i.Lag,
		Retained: i.Retained, Blocked: i.Blocked, Counters: i.Counters, Consumed: i.Consumed, Emitted: i.Emitted, KeepsState: cluster.StateKind(i.KeepsState), HasSnapshot: i.HasSnapshot,
		Activity: i.Activity, Appends: i.Appends, Queued: i.Queued, OpenWindows: i.OpenWindows, StateKeys: i.StateKeys, StateBytes: i.StateBytes,
		Snapshots:  cluster.Snapshots{Bytes: i.Core.SnapshotBytes, Took: time.Duration(i.Core.SnapshotTicks) * time.Millisecond},
		Recoveries: cluster.Recoveries(i.Recoveries), Snapshot: i.Snapshot,
	}
	t.Dead, t.Dropped, t.Late, t.DroppedLate = i.Lost.Dead, i.Lost.Dropped, i.Lost.Late, i.Lost.DroppedLate
	if i.EventTime.Uses() {
		t.EventTime = &i.EventTime
	}
	if i.State == executor.Failed {
		t.Failure = failure(i.Alias, i.Err)
	}
	if i.Err != nil {
		t.Error, t.Fenced = oneLine(i.Err), errors.Is(i.Err, checkpoint.ErrFenced)
	}
	if i.LogError != nil {
		t.LogError = oneLine(i.LogError)
	}
	if t.Problem = p; p != nil {
		p.Text = shorten(p.Text, maxCause)
	}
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
	now := health.Causes(all)
	begun, over := health.Changes(known, now)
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

// Bounds of a failure, in bytes.
const (
	maxTuple = 1000
	maxCause = 2000
)

// failure returns the error of a task that has FAILED in the form of heartbeats.
func failure(alias msgid.Alias, err error) *cluster.Failure {
	f, near := &cluster.Failure{Task: alias}, ""
	if e := (*bolt.TupleError)(nil); errors.As(err, &e) {
		f.Step, f.Tuple, err = e.Step, shorten(e.Tuple, maxTuple), e.Err
		if e.ID != (msgid.ID{}) {
			f.MessageID = e.ID.String()
		}
		if e.Position != "" {
			near = "near " + e.Position + " of the source: "
		}
	}
	f.Cause = near + oneLine(err)
	if p := (*bolt.PanicError)(nil); errors.As(err, &p) {
		f.Cause = shorten(fmt.Sprintf("%spanic: %v\n%s", near, p.Value, p.Stack), maxCause)
	}
	return f
}

func shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + " …"
}
