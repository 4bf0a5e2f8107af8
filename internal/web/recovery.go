package web

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/msgid"
)

// An incident is the recoveries that were under way at the same time, such as those of one worker's tasks.
type incident struct {
	ID           string
	Began, Ended time.Time
	Rows         []recovery // the slowest first
	Tasks        int        // different ones
	Named        []msgid.Alias
	Hidden       int    // recoveries, besides those in Rows
	Cause        string // of the loss that came first
	Nodes, Edges string // of all its recoveries, for page.js
}

// Seconds returns the time from the first loss until all tasks had caught up.
func (in *incident) Seconds() float64 { return in.Ended.Sub(in.Began).Seconds() }

// Unnamed returns the number of its tasks that are not in Named.
func (in *incident) Unnamed() int { return in.Tasks - len(in.Named) }

// A recovery is a row of an incident.
type recovery struct {
	*view.Recovery
	At    time.Time
	Parts []phase
	Asked []askedOf
	More  int    // tasks that were asked, besides those in Asked
	Edges string // the edges of the graph over which it asked, for page.js
}

func (r *recovery) began() time.Time {
	return r.At.Add(-time.Duration(r.TotalSeconds * float64(time.Second)))
}

// A phase is a part of a bar.
type phase struct {
	Name     string
	Seconds  float64
	X, Width float64 // of barWidth
}

type askedOf struct {
	Task   string
	Tuples uint64
}

// Sizes of the timeline.
const (
	barWidth      = 180
	mostAsked     = 3  // tasks that a row names
	mostNamed     = 3  // tasks that an incident names while it is folded
	mostOfOne     = 20 // rows of an incident
	mostRows      = 50 // no further incident is shown after so many
	mostIncidents = 20

	// sameIncident is the gap between two recoveries that still joins them: one may cause the other.
	sameIncident = 250 * time.Millisecond
)

// incidentsOf returns the newest incidents, of one operator or of all (""), the newest first. Their
// bars have one scale, which ends with the longest.
func incidentsOf(events *view.Events, operator string) (all []incident) {
	var rows []recovery
	for i := range events.Events {
		if e := &events.Events[i]; e.Recovery != nil && (operator == "" || e.Recovery.Task.Operator == operator) {
			rows = append(rows, recovery{Recovery: e.Recovery, At: e.At})
		}
	}
	slices.SortStableFunc(rows, func(a, b recovery) int { return a.began().Compare(b.began()) })
	for _, r := range rows {
		if len(all) == 0 || r.began().Sub(all[len(all)-1].Ended) > sameIncident {
			all = append(all, incident{Began: r.began(), Ended: r.At, Cause: r.Cause})
		}
		in := &all[len(all)-1]
		if in.Rows = append(in.Rows, r); r.At.After(in.Ended) {
			in.Ended = r.At
		}
	}
	slices.Reverse(all)
	n, longest := 0, 0.0
	for shown := 0; n < min(len(all), mostIncidents) && shown < mostRows; n++ {
		all[n].sum()
		shown, longest = shown+len(all[n].Rows), max(longest, all[n].Rows[0].TotalSeconds)
	}
	for i := range all[:n] {
		for j := range all[i].Rows {
			all[i].Rows[j].draw(longest)
		}
	}
	return all[:n]
}

// sum fills in what an incident shows while it is folded, and keeps its slowest rows.
func (in *incident) sum() {
	// The recovery that ended first names it, so an open one stays open while others join.
	in.ID = strconv.FormatInt(slices.MinFunc(in.Rows, func(a, b recovery) int { return a.At.Compare(b.At) }).At.UnixMicro(), 10)
	slices.SortStableFunc(in.Rows, func(a, b recovery) int { return cmp.Compare(b.TotalSeconds, a.TotalSeconds) })
	var nodes, edges []string
	for i := range in.Rows {
		r := &in.Rows[i]
		r.ask()
		nodes, edges = append(nodes, r.Task.Operator), append(edges, strings.Fields(r.Edges)...)
		if !slices.Contains(in.Named, r.Task) {
			in.Named = append(in.Named, r.Task)
		}
	}
	in.Nodes, in.Edges = words(nodes), words(edges)
	in.Tasks, in.Named = len(in.Named), in.Named[:min(len(in.Named), mostNamed)]
	in.Hidden, in.Rows = max(0, len(in.Rows)-mostOfOne), in.Rows[:min(len(in.Rows), mostOfOne)]
}

// draw fills in the bar, on a scale that ends at longest seconds.
func (r *recovery) draw(longest float64) {
	x := 0.0
	for _, p := range []phase{
		{Name: "detect", Seconds: r.DetectSeconds}, {Name: "start", Seconds: r.StartSeconds}, {Name: "load", Seconds: r.LoadSeconds}, {Name: "replay", Seconds: r.ReplaySeconds},
	} {
		if p.X, p.Width = x, barWidth*p.Seconds/longest; p.Seconds > 0 {
			r.Parts = append(r.Parts, p)
			x += p.Width
		}
	}
}

// ask fills in whom the task asked, by the number of tuples.
func (r *recovery) ask() {
	var edges []string
	for _, text := range r.Recovery.Asked {
		set, err := msgid.ParseSet(text)
		if err != nil {
			continue // a worker can write anything there
		}
		for c, ranges := range set.All() {
			r.Asked = append(r.Asked, askedOf{c.Source.String(), ranges.Count()})
			edges = append(edges, c.Source.Operator+">"+c.Target.Operator)
		}
	}
	slices.SortStableFunc(r.Asked, func(a, b askedOf) int { return cmp.Compare(b.Tuples, a.Tuples) })
	if len(r.Asked) > mostAsked {
		r.More, r.Asked = len(r.Asked)-mostAsked, r.Asked[:mostAsked]
	}
	r.Edges = words(edges)
}

// words joins the different ones with spaces.
func words(all []string) string {
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}
