package eventtime

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// An Operator is how far event time has come in the tasks of one operator.
type Operator struct {
	Name     string
	Standing               // of the slowest task
	Behind   time.Duration // the task that is furthest, of all operators
	Tasks    []Standing
	Assigned *Assigned // by all its tasks; nil: it assigns no event time
}

// Operators sums up the tasks of these operators, in their order. From has the operators that an operator reads. The result is nil if
// no task has met event time.
func Operators(now time.Time, names []string, tasks []Task, from map[string][]string) (all []Operator) {
	used := false
	standings := Explain(now, tasks, from)
	for _, name := range names {
		o := Operator{Name: name}
		for i, s := range standings {
			if s.Task.Operator != name {
				continue
			}
			if len(o.Tasks) == 0 || o.spare || !s.spare && (s.Now < o.Now || s.Now == o.Now && o.Cause == "") {
				o.Standing = s
			}
			o.Tasks = append(o.Tasks, s)
			if p := tasks[i].Progress; p != nil {
				used = used || p.Assigned != nil || p.Now.Known() || p.Newest.Known() // the end of an input is no use of event time
				o.Assigned = o.Assigned.Sum(p.Assigned)
			}
		}
		all = append(all, o)
	}
	if !used {
		return nil
	}
	newest := None
	for i := range standings {
		if standings[i].Now.Known() {
			newest = max(newest, standings[i].Now)
		}
	}
	for i := range all {
		all[i].Behind = newest.Sub(all[i].Now)
	}
	return all
}

// notable is how far inputs may be apart without a word: heartbeats and frames come when they do.
const notable = time.Second

// Sentence tells what holds event time back, since when and by how much; "" if nothing does.
func (s *Standing) Sentence(now time.Time) string {
	var parts []string
	if s.Cause != "" {
		does, lasts, own := "stuck", "", s.Cause == Quiet || s.Culprit == s.Task && slices.Contains([]Cause{Idle, Empty, Old, Round}, s.Cause)
		if s.Now == None || s.Cause == Round {
			does = "waits"
		}
		if !s.Since.IsZero() {
			lasts = " for " + Span(now.Sub(s.Since))
		}
		if own { // a source, which waits for nobody, and perhaps nobody for it
			parts = append(parts, fmt.Sprintf("%v %s%s", s.Culprit, s.Text, lasts))
		} else {
			parts = append(parts, fmt.Sprintf("%s%s: %v %s", does, lasts, s.Culprit, s.Text))
		}
	}
	if s.By >= notable {
		parts = append(parts, fmt.Sprintf("%s is %s behind the newest input", s.Held, Span(s.By)))
	}
	return strings.Join(parts, "; ")
}

// Span writes a duration as people would.
func Span(d time.Duration) string {
	switch d = max(0, d); {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}
