package askback

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The public types are copies of what the runtime counts, so that the runtime may change without them.

// converting returns a function that calls f with such a copy; nil if f is.
func converting[In, Out any](f func(Out), convert func(In) Out) func(In) {
	if f == nil {
		return nil
	}
	return func(in In) { f(convert(in)) }
}

func reportOf(r *local.Report) *Report {
	rep := &Report{
		Plan: r.Plan, Strategy: r.Strategy, Elapsed: r.Elapsed, Drained: r.Drained, Moved: r.Moved, Kills: r.Kills,
		LostMessages: r.Traffic.Lost + r.Traffic.Dropped, Reconnects: r.Traffic.Reconnects, ended: r.Ended,
	}
	for _, c := range r.Changes {
		rep.Changes = append(rep.Changes, Change{c.Step, string(c.Action), c.Detail})
	}
	for _, rec := range r.Recoveries {
		rep.Recoveries = append(rep.Recoveries, recoveryOf(rec))
	}
	for _, i := range r.Tasks {
		rep.Resumed = rep.Resumed || i.Resumed
		rep.LostMessages += i.Overflowed
		rep.Tasks = append(rep.Tasks, taskInfo(&i))
	}
	return rep
}

func progressOf(of local.Progress) Progress {
	p := Progress{Elapsed: of.Elapsed, plan: of.Plan}
	for _, i := range of.Tasks {
		p.Done += i.Done
		p.Resumed += i.ResumedAt
		p.Total += i.Total
		p.Tasks = append(p.Tasks, taskInfo(&i))
	}
	return p
}

func taskInfo(i *executor.Info) TaskInfo {
	return TaskInfo{
		Alias: i.Alias, State: TaskState(max(0, slices.Index(status.States, i.State))), Since: i.Since, Incarnation: i.Incarnation, Restarts: i.Restarts,
		Done: i.Done, Total: i.Total, Resumed: i.Resumed, ResumedAt: i.ResumedAt, Counts: counts(i),
		Retained: i.Retained, OpenWindows: i.OpenWindows, Blocked: i.Blocked, Starved: i.Starved, LogError: i.LogErr, Err: i.Err,
		Problem: problemOf(i.Problem), eventTime: i.EventTime,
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
		Unmatched: i.Unmatched,
	}
}

func recoveryOf(r executor.Recovery) Recovery {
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
		if s := from.Stream(g.Stream); s != nil {
			fields = s.Fields
		}
	}
	lost.Tuple, _ = tuple.Parse(fields, g.Tuple) // the task has parsed it before
	return lost
}

func eventOf(e local.Event) Event { return Event{EventKind(e.Kind), e.Source, e.Err} }

func operatorTimes(plan *topology.Plan, infos []TaskInfo, now time.Time) (all []OperatorTime) {
	for _, o := range eventTimes(plan, infos, now) {
		its := OperatorTime{Operator: o.Name, At: o.Now.Time(), Ended: o.Now == eventtime.End, Behind: o.Behind, Held: o.Sentence(now)}
		if a := o.Assigned; a != nil {
			its.Lateness = &Lateness{a.Step, a.Bound, a.Behind, a.Catch99, a.Catch999, a.CatchAll, a.Ahead}
		}
		all = append(all, its)
	}
	return all
}

func eventTimes(plan *topology.Plan, infos []TaskInfo, now time.Time) []eventtime.Operator {
	var names []string
	from := map[string][]string{}
	for _, o := range plan.Operators {
		if o.System {
			continue
		}
		names = append(names, o.Name)
		for _, s := range o.Streams {
			for _, e := range s.Edges {
				from[e.To.Name] = append(from[e.To.Name], o.Name)
			}
		}
	}
	var tasks []eventtime.Task
	for i := range infos {
		t := &infos[i]
		its := eventtime.Task{Alias: t.Alias, State: t.State.String(), Blocked: t.Blocked, Progress: t.eventTime}
		if t.Problem != nil && !health.Kind(t.Problem.Kind).Warns() {
			its.Problem = t.Problem.Text
		}
		tasks = append(tasks, its)
	}
	return eventtime.Operators(now, names, tasks, from)
}
