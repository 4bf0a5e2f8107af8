package askback

import (
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/topology"
)

// An OperatorTime is how far event time has come in an operator: in the slowest of its tasks.
type OperatorTime struct {
	Operator string
	At       time.Time     // zero: there has been no watermark, or all input has ended
	Ended    bool          // all input has ended
	Behind   time.Duration // the task that is furthest, of all operators
	Held     string        // what holds event time back, since when and by how much; "": nothing does
	Lateness *Lateness     // of the values that the operator gives their event time; nil: it gives none
}

// Lateness tells how many values came later than the bound that stream.AssignTime declares, and which bounds would have caught them.
type Lateness struct {
	Step                        string
	Bound                       time.Duration
	Behind                      uint64
	Catch99, Catch999, CatchAll time.Duration // 99 %, 99.9 % and all of them; 0 if there are none
	Ahead                       uint64        // values more than MaxAhead ahead of all others, which did not move event time
}

// EventTime returns how far event time has come in each operator, in the order of the plan; nil if no step assigns event time.
func (p *Progress) EventTime() []OperatorTime { return operatorTimes(p.plan, p.Tasks, time.Now()) }

// EventTime returns how far event time had come in each operator at the end of the run, in the order of the plan; nil if no step assigns
// event time.
func (r *Report) EventTime() []OperatorTime { return operatorTimes(r.Plan, r.Tasks, r.ended) }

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
