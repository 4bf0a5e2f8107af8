package view

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/msgid"
)

// A Top is the operators of all topologies, what hurts first: askback top.
type Top struct {
	Operators []Load `json:"operators"`
}

// A Load is how much an operator has to do. Rates are those of the last seconds, and count each tuple once, with the marks between them.
type Load struct {
	Topology          string     `json:"topology"`
	Operator          string     `json:"operator"`
	Tasks             int        `json:"tasks"`
	ConsumedPerSecond uint64     `json:"consumed_per_second"`
	EmittedPerSecond  uint64     `json:"emitted_per_second"`
	AwaitedPercent    int        `json:"awaited_percent"` // of its time, what the operator spends with waiting for this one that does so most
	Activity          []Activity `json:"activity"`
	Problems          []Problem  `json:"problems"` // of its tasks, that follow from no other
}

// An Activity is the time that a task spends with one thing: work, or what it waits for. Of an operator it is the sum of the times of its tasks,
// and the mean of their percentages.
type Activity struct {
	Kind    activity.Kind `json:"kind"`         // busy, idle, restoring, credit, retention, log, outage, input
	Of      string        `json:"of,omitempty"` // the operator that it waits for, of credit and retention
	Seconds float64       `json:"total_seconds"`
	Percent int           `json:"percent"` // of the last 5 to 10 seconds
}

// OfTop compares two descriptions of each topology, by name. It leaves out operators that the strategy adds, and topologies without workers.
func OfTop(before, now map[string]*cluster.Description, apart time.Duration) *Top {
	v := &Top{Operators: []Load{}}
	for name, d := range now {
		grown := growth(counted(before[name]), counted(d))
		uses := Activities(d.Workers)
		for i := range d.Record.Spec.Operators {
			o := &d.Record.Spec.Operators[i]
			if o.System || len(d.Workers) == 0 {
				continue
			}
			rate := func(tuples uint64) uint64 {
				return uint64(math.Round(float64(tuples) / max(apart.Seconds(), 1e-3)))
			}
			l := Load{Topology: name, Operator: o.Name, Tasks: o.Parallel, Activity: ofActivity(uses[o.Name]), Problems: []Problem{}}
			l.ConsumedPerSecond, l.EmittedPerSecond = rate(grown[o.Name][0]), rate(grown[o.Name][1])
			for _, others := range uses {
				for _, u := range others {
					if u.Of == o.Name {
						l.AwaitedPercent = max(l.AwaitedPercent, int(math.Round(100*u.Share)))
					}
				}
			}
			for _, p := range each(d.Problems, ofProblem) {
				if p.Task != nil && p.Task.Operator == o.Name {
					l.Problems = append(l.Problems, p)
				}
			}
			v.Operators = append(v.Operators, l)
		}
	}
	slices.SortFunc(v.Operators, func(a, b Load) int {
		return cmp.Or(slices.Compare(b.hurts(), a.hurts()), cmp.Compare(a.Topology, b.Topology), cmp.Compare(a.Operator, b.Operator))
	})
	return v
}

// hurts is by what operators are sorted: problems, recoveries, then how much others wait for it while it works, and how much it works.
func (l *Load) hurts() []int {
	percent := func(k activity.Kind) int {
		i := slices.IndexFunc(l.Activity, func(a Activity) bool { return a.Kind == k })
		if i < 0 {
			return 0
		}
		return l.Activity[i].Percent
	}
	busy := percent(activity.Busy)
	return []int{len(l.Problems), percent(activity.Restoring), l.AwaitedPercent * busy, busy}
}

// counted returns the tasks that have reported their counts. It leaves out a task that has yet to read them from its log.
func counted(d *cluster.Description) map[msgid.Alias]*status.Task {
	tasks := map[msgid.Alias]*status.Task{}
	if d == nil {
		return tasks
	}
	for w, t := range cluster.Reported(d.Workers...) {
		loading := (t.State == status.Starting || t.State == status.Restoring || t.State == status.Restarting) && t.Consumed+t.Emitted == 0
		if !loading && slices.Contains(w.Tasks, t.Alias) {
			tasks[t.Alias] = t
		}
	}
	return tasks
}

// growth returns how many tuples each operator has consumed and emitted between two moments, in the tasks that both have.
func growth(before, now map[msgid.Alias]*status.Task) map[string][2]uint64 {
	sums := map[string][2]uint64{}
	for alias, t := range now {
		if was := before[alias]; was != nil {
			sum := sums[alias.Operator]
			sums[alias.Operator] = [2]uint64{sum[0] + t.Consumed - min(t.Consumed, was.Consumed), sum[1] + t.Emitted - min(t.Emitted, was.Emitted)}
		}
	}
	return sums
}

// Activities returns what the tasks of each operator do with their time, as far as they have reported it.
func Activities(workers []cluster.WorkerStatus) map[string][]activity.Use {
	tasks := map[string][][]activity.Use{}
	for w, t := range cluster.Reported(workers...) {
		if slices.Contains(w.Tasks, t.Alias) {
			tasks[t.Alias.Operator] = append(tasks[t.Alias.Operator], t.Activity)
		}
	}
	sums := make(map[string][]activity.Use, len(tasks))
	for operator, all := range tasks {
		sums[operator] = activity.Sum(all...)
	}
	return sums
}

func ofActivity(uses []activity.Use) []Activity {
	return each(uses, func(u *activity.Use) *Activity {
		return &Activity{Kind: u.Kind, Of: u.Of, Seconds: u.Time.Seconds(), Percent: int(math.Round(100 * u.Share))}
	})
}

// Uses returns the shares of activities, as they are rounded.
func Uses(all []Activity) []activity.Use {
	return each(all, func(a *Activity) *activity.Use {
		return &activity.Use{Kind: a.Kind, Of: a.Of, Share: float64(a.Percent) / 100}
	})
}
