package main

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// pageLines is a script that returns all text of a page, tooltips of drawings included: a line for each row, paragraph, node and edge, and
// one for the rest. A time appears as its exact moment.
const pageLines = `(() => {
	const main = document.querySelector("main").cloneNode(true)
	const text = n => n.dateTime ?? n.data ?? [...n.childNodes].map(text).join(" ")
	const lines = [...main.querySelectorAll("tr, p, li, summary, .node, .edge")]
	lines.forEach(e => e.remove())
	return [...lines, main].map(text).filter(line => /\d/.test(line))
})()`

// A figure is a number in its base unit. Step is the value of its last digit if it is rounded, and otherwise 0.
type figure struct{ value, step float64 }

var (
	figurePattern = regexp.MustCompile(`(\d+(?:,\d{3})*(?:\.(\d+))?)(?: (ms|s|min|k|KiB|MiB|GiB)\b)?`)
	figureUnits   = map[string]float64{"ms": 1e-3, "s": 1, "min": 60, "k": 1e3, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
)

// figuresOf returns the numbers in a text.
func figuresOf(text string) (all []figure) {
	for _, m := range figurePattern.FindAllStringSubmatch(text, -1) {
		var f figure
		f.value, _ = strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64) // the pattern admits only numbers
		if unit, rounded := figureUnits[m[3]]; rounded {
			f = figure{f.value * unit, unit * math.Pow10(-len(m[2]))}
		}
		all = append(all, f)
	}
	return all
}

// sameFigures reports whether two lines have the same numbers in the same order: counts exactly, durations and sizes to the last digit shown.
func sameFigures(shown, want string) bool {
	return slices.EqualFunc(figuresOf(shown), figuresOf(want), func(s, w figure) bool { return math.Abs(s.value-w.value) <= s.step })
}

// equals waits until every line of the page that has a digit has matched its line from JSON. So a number without a counterpart fails the test.
// Memory, heartbeats and shares of time change even at rest, and the page lags, so a line may match any reading since the call began.
func (v viewer) equals(read func(user) expected) {
	v.t.Helper()
	var readings []expected
	var matched []bool
	for deadline := time.Now().Add(90 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		want := read(v.user)
		readings = append(readings, want)
		var shown []string
		if v.Eval(pageLines, &shown); len(shown) != len(matched) {
			matched = make([]bool, len(shown))
		}
		var differ []string
		for i, line := range shown {
			matched[i] = matched[i] || slices.ContainsFunc(readings, func(r expected) bool { return len(r) == len(shown) && sameFigures(line, r[i]) })
			if !matched[i] {
				differ = append(differ, strings.Join(strings.Fields(line), " "))
			}
		}
		if len(differ) == 0 && len(shown) == len(want) {
			v.t.Logf("%d lines equal the JSON after %d readings", len(shown), len(readings))
			return
		}
		if time.Now().After(deadline) {
			v.t.Fatalf("these lines of the page differ:\n%s\n\nthe JSON has:\n%s", strings.Join(differ, "\n"), strings.Join(want, "\n"))
		}
	}
}

// expected holds the values of JSON in the order of a page's lines.
type expected []string

// add appends a line, unless it has no digit.
func (e *expected) add(values ...any) {
	if line := valuesText(values...); figurePattern.MatchString(line) {
		*e = append(*e, line)
	}
}

func valuesText(values ...any) string {
	var texts []string
	for _, value := range values {
		switch v := value.(type) {
		case time.Time:
			value = onlyIf(!v.IsZero(), v.UTC().Format("2006-01-02T15:04:05.000Z"))
		case float64:
			value = strconv.FormatFloat(v, 'f', -1, 64)
		case *uint64:
			if v != nil {
				value = *v
			}
		case []view.Activity:
			value = ""
			for _, a := range v {
				value = valuesText(value, nonzero(a.Percent))
			}
		}
		texts = append(texts, fmt.Sprint(value))
	}
	return strings.Join(texts, " | ")
}

func onlyIf(shown bool, values ...any) string {
	if !shown {
		return ""
	}
	return valuesText(values...)
}

func nonzero[N int | int64 | uint64 | float64](n N) string { return onlyIf(n > 0, n) }

// atRest is every rate of an inactive topology.
const atRest = "0/s"

func listLines(u user) (e expected) {
	l := jsonOf[view.List](u, "list")
	t, s := &l.Topologies[0], &l.Supervisors[0]
	e.add(t.HealthyTasks, t.Tasks, t.Workers)
	d := jsonOf[view.Description](u, "describe", "visits")
	e.add(atRest)
	e.add(100 * d.Tasks[0].Done / max(1, d.Tasks[0].Total))
	e.add(nonzero(t.DeadTuples), nonzero(t.DroppedTuples), t.LateTuples)
	e.add(t.SubmittedAt)
	row := []any{s.UsedSlots, s.Slots, nonzero(s.MemoryBytes), s.LastHeartbeatAt}
	for _, p := range s.Processes {
		row = append(row, p.PID)
	}
	e.add(row...)
	e.add(l.Leader, l.Epoch)
	for _, s := range l.Servers {
		e.add(s.Name, s.Streams, s.Leads, s.Bytes)
	}
	return e
}

func topologyLines(u user, tab string) (e expected) {
	d, times, events := jsonOf[view.Description](u, "describe", "visits"), jsonOf[view.EventTime](u, "time", "visits"), jsonOf[view.Events](u, "explain", "visits")
	e.add(len(d.Tasks), len(d.Workers), d.Topology.SubmittedAt)
	switch tab {
	case "Overview":
		percent := 100 * d.Tasks[0].Done / max(1, d.Tasks[0].Total)
		e.add(percent, percent) // in the bar, and beside it
		last := incidents(events, "")[0]
		e.add(last.tasks(), last.ended)
		e.graph(d, times) // the wide one
		e.graph(d, times) // the narrow one
		e.plot(u, "hits")
		e.operators(d)
	case "Recoveries":
		e.graph(d, times)
		e.graph(d, times)
		e.recoveries(u, events, "")
	case "State":
		e.steps(u, d)
	case "Event time":
		for _, o := range times.Operators {
			e.add(o.Operator, o.EventTimeAt, nonzero(o.BehindSeconds), o.LateTuples, o.DroppedLateTuples, o.OpenWindows, o.Text)
		}
		for _, c := range times.Clocks {
			e.add(c.Step, c.BoundSeconds, c.BehindTuples, c.Catch99Seconds, "99 %", c.CatchAllSeconds)
		}
	case "Workers":
		for _, w := range d.Workers {
			e.add(w.Supervisor, w.Slot, w.PID, w.MemoryBytes, w.Restarts, w.StartedAt, len(w.Tasks), w.Error)
		}
		if d.TaskLog != nil {
			e.add(d.TaskLog.Bytes, nonzero(d.TaskLog.LimitBytes))
		}
	case "Events":
		for _, event := range slices.Backward(events.Events) {
			if event.Recovery == nil {
				e.add(event.At, event.Task, event.Text)
			}
		}
	}
	return e
}

// plot adds the peak and the times of the plot of an operator's rate, from the history that nimbus has.
func (e *expected) plot(u user, operator string) {
	c, err := client.Dial(client.Options{Connection: natscluster.Connection{Servers: u.args[1]}})
	must.Do(u.t, err)
	defer c.Close()
	h, err := c.History(u.t.Context(), "visits")
	must.Do(u.t, err)
	if h == nil {
		e.add("the first sample is not taken yet", 0)
		return
	}
	series := h.Series[slices.IndexFunc(h.Series, func(s cluster.Series) bool { return s.Operator == operator })]
	peak := float64(slices.Max(series.Rate))
	if peak < 10 {
		e.add(fmt.Sprintf("%.1f", peak))
	} else {
		e.add(math.RoundToEven(peak))
	}
	first, last := h.At[0], h.At[len(h.At)-1]
	e.add(time.Unix(min(first, last-5*60), 0), time.Unix(last, 0))
}

func (e *expected) operators(d *view.Description) {
	for _, o := range d.Topology.Operators {
		var sum view.Task
		for _, t := range tasksIn(d, o.Name) {
			sum.Consumed, sum.Emitted, sum.Restarts = sum.Consumed+t.Consumed-t.ConsumedMarks, sum.Emitted+t.Emitted-t.EmittedMarks, sum.Restarts+t.Restarts
		}
		e.add(o.Name, o.Tasks, o.Tasks, atRest, o.Activity, sum.Consumed, sum.Emitted, sum.Restarts, o.DeadTuples, o.DroppedTuples, o.LateTuples, o.UnmatchedTuples)
	}
}

// steps adds a row for each operator: the spout has no keyed state, and each other one has it in the step of its name.
func (e *expected) steps(u user, d *view.Description) {
	for _, o := range d.Topology.Operators {
		var keys, bytes, largest int
		tasks := tasksIn(d, o.Name)
		for _, t := range tasks {
			if o.Kind != "spout" && (len(t.Steps) != 1 || t.Steps[0].Step != o.Name) {
				u.t.Fatalf("%v has the steps %+v", t.Task, t.Steps)
			}
			keys, bytes, largest = keys+t.StateKeys, bytes+t.StateBytes, max(largest, t.StateBytes)
		}
		oldest := slices.MinFunc(tasks, func(a, b view.Task) int { return a.SnapshotAt.Compare(b.SnapshotAt) })
		e.add(onlyIf(bytes > 0, keys, bytes), oldest.SnapshotAt, o.Tasks, nonzero(largest))
	}
}

// An incident is the events of recoveries that overlap, or nearly, the slowest first.
type incident struct {
	began, ended time.Time
	cause        string
	events       []view.Event
}

// incidents returns those of an operator, or of all (""), the newest first.
func incidents(events *view.Events, operator string) (all []incident) {
	began := func(e view.Event) time.Time {
		return e.At.Add(-time.Duration(e.Recovery.TotalSeconds * float64(time.Second)))
	}
	back := slices.DeleteFunc(slices.Clone(events.Events), func(e view.Event) bool {
		return e.Recovery == nil || operator != "" && e.Recovery.Task.Operator != operator
	})
	slices.SortStableFunc(back, func(a, b view.Event) int { return began(a).Compare(began(b)) })
	for _, e := range back {
		if len(all) == 0 || began(e).Sub(all[0].ended) > 250*time.Millisecond {
			all = slices.Insert(all, 0, incident{began: began(e), cause: e.Recovery.Cause})
		}
		if all[0].events = append(all[0].events, e); e.At.After(all[0].ended) {
			all[0].ended = e.At
		}
		slices.SortStableFunc(all[0].events, func(a, b view.Event) int { return cmp.Compare(b.Recovery.TotalSeconds, a.Recovery.TotalSeconds) })
	}
	return all
}

// tasks names the first three, and counts the others.
func (in *incident) tasks() string {
	var all []msgid.Alias
	for _, e := range in.events {
		if !slices.Contains(all, e.Recovery.Task) {
			all = append(all, e.Recovery.Task)
		}
	}
	return valuesText(all[:min(len(all), 3)], nonzero(len(all)-3))
}

func (e *expected) graph(d *view.Description, times *view.EventTime) {
	for _, edge := range d.Topology.Edges {
		e.add(edge.From, edge.To, edge.Way(), edge.Stream, atRest)
	}
	for _, o := range d.Topology.Operators {
		behind := ""
		for _, its := range times.Operators {
			if its.Operator == o.Name {
				behind = onlyIf(its.BehindSeconds >= 1, its.BehindSeconds)
			}
		}
		node := []any{o.Name, o.Tasks, atRest, behind, o.Activity, atRest, behind} // the tooltip, then the box
		for _, t := range tasksIn(d, o.Name) {
			node = append(node, t.Task)
		}
		e.add(node...)
	}
}

// recoveries adds those of an operator, or of all ("").
func (e *expected) recoveries(u user, events *view.Events, operator string) {
	phases := func(r *view.Recovery) string {
		return valuesText(nonzero(r.DetectSeconds), nonzero(r.StartSeconds), nonzero(r.LoadSeconds), nonzero(r.ReplaySeconds))
	}
	for _, in := range incidents(events, operator) {
		e.add(in.ended, in.tasks(), phases(in.events[0].Recovery), in.ended.Sub(in.began).Seconds(), in.cause)
		for _, event := range in.events {
			r := event.Recovery
			type source struct {
				task   string
				tuples uint64
			}
			var asked []source
			for _, text := range r.Asked {
				set, err := msgid.ParseSet(text)
				if err != nil {
					u.t.Fatal(err)
				}
				for c, ranges := range set.All() {
					asked = append(asked, source{c.Source.String(), ranges.Count()})
				}
			}
			slices.SortStableFunc(asked, func(a, b source) int { return int(b.tuples) - int(a.tuples) })
			e.add(event.At, r.Task, phases(r), r.TotalSeconds, asked, r.Missed, r.Replayed, r.Reprocessed, r.Cause)
		}
	}
}

func operatorLines(u user) (e expected) {
	d, times, keys := jsonOf[view.Description](u, "describe", "visits"), jsonOf[view.EventTime](u, "time", "visits"), jsonOf[view.Keys](u, "keys", "visits", "count")
	tasks := tasksIn(d, "count")
	e.add(len(tasks), len(tasks), atRest)
	for _, k := range keys.Keys {
		e.add(k.Key, k.Task, k.TaskPercent, k.OperatorPercent)
	}
	e.add(keys.Sampled)
	for _, t := range tasks {
		held := ""
		for _, its := range times.Tasks {
			if its.Task == t.Task {
				held = valuesText(its.Culprit, its.Text)
			}
		}
		e.add(t.Task, atRest, t.Activity, held, t.Consumed-t.ConsumedMarks, t.Emitted-t.EmittedMarks, t.StateKeys, t.RetainedBytes, t.Restarts, t.ProcessMissed, t.ProcessReplayed,
			t.ProcessSnapshots, t.DeadTuples, t.DroppedTuples, t.LateTuples, t.UnmatchedTuples, t.Supervisor, t.Slot)
	}
	e.plot(u, "count")
	for _, edge := range d.Topology.Edges {
		e.add(edge.From, edge.To, edge.Stream, edge.Way(), atRest)
	}
	e.recoveries(u, jsonOf[view.Events](u, "explain", "visits"), "count")
	return e
}

func tasksIn(d *view.Description, operator string) []view.Task {
	return slices.DeleteFunc(slices.Clone(d.Tasks), func(t view.Task) bool { return t.Task.Operator != operator })
}
