package web

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/cluster"
)

// A tab is one part of a topology's page. It is a link, so it needs no script and has an address.
//
// To add one, give it a line in tabs, a template in templates/tabs.html, and a
// branch in templates/topology.html.
type tab struct {
	Name, Title string
	has         func(*moment) bool // whether it has something to show; nil: always
	fill        func(*topologyPage)
}

// tabs are in the order of the page. The first one has no name.
var tabs = []tab{
	{"", "Overview", nil, (*topologyPage).overview},
	{"recoveries", "Recoveries", nil, (*topologyPage).recoveries},
	{"state", "State", (*moment).hasState, func(p *topologyPage) { p.Steps = p.steps() }},
	{"time", "Event time", (*moment).timed, func(p *topologyPage) { p.EventTime = p.time }},
	{"versions", "Versions", func(m *moment) bool { return !m.Here() }, func(p *topologyPage) { p.Versions = p.versions() }},
	{"workers", "Workers", func(m *moment) bool { return !m.Here() }, func(*topologyPage) {}},
	{"events", "Events", nil, (*topologyPage).otherEvents},
}

// open fills the page with a tab. One that has nothing to show is listed only while it is open.
func (p *topologyPage) open(name string) error {
	at := slices.IndexFunc(tabs, func(t tab) bool { return t.Name == name })
	if at < 0 {
		return &cluster.RequestError{Code: cluster.CodeNotFound, Text: fmt.Sprintf("the page of topology %s has no tab %.80q", p.Topology.Name, name)}
	}
	for i, t := range tabs {
		if i == at || t.has == nil || t.has(p.moment) {
			p.Tabs = append(p.Tabs, t)
		}
	}
	if p.Tab = name; at > 0 {
		p.Title = tabs[at].Title + " · " + p.Title
	}
	tabs[at].fill(p)
	return nil
}

func (p *topologyPage) overview() {
	p.recoveries()
	for i := range p.Topology.Operators {
		o := &p.Topology.Operators[i]
		if !p.Drawing.folded[o.Name] {
			p.Operators = append(p.Operators, p.row(o))
		}
	}
	p.Spouts = p.spouts()
}

func (p *topologyPage) recoveries() {
	folded := p.foldable()
	p.Foldable, p.FoldedTone = len(folded), done
	for name := range folded {
		p.FoldedTone = min(p.FoldedTone, worst(p.tasks[name]))
	}
	if p.View.AllSteps {
		folded = nil
	}
	p.Drawing, p.Recoveries = drawn(p.moment, folded), incidentsOf(p.events, "")
}

func (p *topologyPage) otherEvents() {
	for _, e := range slices.Backward(p.events.Events) {
		if e.Recovery == nil {
			p.Events = append(p.Events, e)
		}
	}
}

// Here reports whether the topology runs in the process that serves the page.
func (m *moment) Here() bool { return m.Topology.Instance == "" }

// timed reports whether a step assigns event time.
func (m *moment) timed() bool { return len(m.time.Operators) > 0 }
