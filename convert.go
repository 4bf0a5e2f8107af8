package askback

import (
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The public types are copies of what the runtime counts, so that the runtime may change without them.

var states = map[status.State]TaskState{
	status.Starting: Starting, status.Running: Running, status.Restoring: Restoring, status.Finishing: Finishing,
	status.Complete: Complete, status.Restarting: Restarting, status.Failed: Failed,
}

func taskInfo(i *executor.Info) TaskInfo {
	return TaskInfo{
		Alias: i.Alias, State: states[i.State], Since: i.Since, Incarnation: i.Incarnation, Restarts: i.Restarts,
		Done: i.Done, Total: i.Total, Resumed: i.Resumed, ResumedAt: i.ResumedAt, Counts: counts(i),
		Retained: i.Retained, OpenWindows: i.OpenWindows, Blocked: i.Blocked, Starved: i.Starved, LogError: i.LogErr, Err: i.Err, eventTime: i.EventTime,
	}
}

func problemOf(p *health.Problem) *Problem {
	if p == nil {
		return nil
	}
	return &Problem{Task: p.Task, Kind: ProblemKind(p.Kind), Since: p.Since, Text: p.Text, WaitsFor: p.WaitsFor}
}

// causes returns the problems of tasks that are not the consequence of another one.
func causes(tasks []TaskInfo) (found []Problem) {
	var all []health.Problem
	for i := range tasks {
		if p := tasks[i].Problem; p != nil {
			all = append(all, health.Problem{Task: p.Task, Kind: health.Kind(p.Kind), Since: p.Since, Text: p.Text, WaitsFor: p.WaitsFor})
		}
	}
	for _, p := range health.Causes(all) {
		found = append(found, *problemOf(&p))
	}
	return found
}

func counts(i *executor.Info) Counts {
	return Counts{
		Consumed: i.Counters.Consumed, Emitted: i.Counters.Emitted,
		Missed: i.Counters.Missed, Replayed: i.Counters.Replayed, Resent: i.Counters.Resent,
		Duplicates: i.Counters.Duplicates, Lost: i.Counters.Lost, Snapshots: i.Counters.Snapshots,
		Reemitted: i.Core.Replayed, Retries: i.Core.Retries, Dead: i.Dead, Dropped: i.Dropped, Late: i.Late, DroppedLate: i.DroppedLate,
	}
}

func recoveryOf(r *executor.Recovery) Recovery {
	return Recovery{
		Alias: r.Alias, Cause: r.Cause, RolledBack: r.RolledBack(), Promoted: r.Promoted, Incarnation: r.Incarnation, Asked: r.Asked,
		Missed: r.Missed, Replayed: r.Replayed, Reprocessed: r.Reprocessed, Duplicates: r.Duplicates,
		Start: r.Detect + r.Start, Load: r.Load, Replay: r.Replay, Took: r.Took,
	}
}

func givenUp(p *topology.Plan, t *topology.Task, g task.GivenUp) GivenUp {
	lost := GivenUp{Task: t.Alias, Policy: g.Policy, ID: g.ID, Err: g.Err}
	fields := task.RecordFields
	if from := p.Operator(g.ID.Channel.Source.Operator); from != nil {
		if s := from.Stream(g.ID.Channel.Stream); s != nil {
			fields = s.Fields
		}
	}
	lost.Tuple, _ = tuple.Parse(fields, g.Tuple) // the task has parsed it before
	return lost
}

var eventKinds = [...]EventKind{
	natschan.Disconnected: Disconnected, natschan.Reconnected: Reconnected, natschan.SlowConsumer: SlowConsumer,
	natschan.Denied: Denied, natschan.Foreign: Foreign, natschan.Failed: ConnectionError, natschan.Closed: Closed,
}

func event(e natschan.Event) Event {
	return Event{Kind: eventKinds[e.Kind], Connection: e.Conn, Err: e.Err}
}
