package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/msgid"
)

// stated has the facts of tasks, by alias.
type stated map[string]facts.Fact

func (s stated) report(_ *cluster.Record, b *cluster.Heartbeat) {
	for i := range b.Tasks {
		if f, has := s[b.Tasks[i].Alias.String()]; has {
			b.Tasks[i].Facts = []facts.Fact{f}
		}
	}
}

func TestTasksThatDisagreeFail(t *testing.T) {
	files := func(digest uint64) facts.Fact { return facts.Fact{Kind: facts.Files, Digest: digest} }
	unit := func(field, digest uint64) facts.Fact {
		return facts.Fact{Kind: facts.Unit, Subject: field, Digest: digest, Name: "at"}
	}
	for name, c := range map[string]struct {
		first, then stated
		want        string
	}{
		"equal lists":         {stated{"lines.0": files(1)}, stated{"lines.1": files(1)}, ""},
		"other units":         {stated{"lines.0": unit(1, 1)}, stated{"lines.1": unit(1, 2)}, "field at gets bare"},
		"other fields":        {stated{"lines.0": unit(1, 1)}, stated{"lines.1": unit(2, 2)}, ""},
		"other operators":     {stated{"lines.0": unit(1, 1)}, stated{"count.1": unit(1, 2)}, ""},
		"a task lists anew":   {stated{"lines.0": files(1)}, stated{"lines.0": files(2)}, ""},
		"no facts":            {stated{"lines.0": files(1)}, stated{}, ""},
		"a kind of the later": {stated{"lines.0": {Kind: "x"}}, stated{"lines.1": {Kind: "x", Digest: 1}}, ""},
	} {
		w := newWorld(t, "a", "b")
		w.submit("words", 2)
		w.report = c.first.report
		w.state[msgid.Alias{Operator: "lines"}] = "complete"
		w.pass(2 * time.Second)
		w.report = c.then.report
		w.pass(2 * time.Second)
		r := w.core.Record("words")
		failed := r.Status == cluster.Failed
		if failed != (c.want != "") || !strings.Contains(r.Reason, c.want) || strings.Contains(r.Reason, "%!") {
			t.Errorf("%s: it is %s: %s", name, r.Status, r.Reason)
		}
	}
}

func TestLastHeartbeatsAreCompared(t *testing.T) {
	w := newWorld(t, "a", "b")
	for _, alias := range w.submit("words", 2).Spec.Tasks() {
		w.state[alias] = "complete"
	}
	w.report = stated{"lines.0": {Kind: facts.Files}, "lines.1": {Kind: facts.Files, Digest: 1}}.report
	w.pass(time.Second)
	if r := w.core.Record("words"); r.Status != cluster.Failed || !strings.Contains(r.Reason, "different files") {
		t.Errorf("the events are %v", w.events)
	}
}

func TestInstancesAreNotCompared(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
		f := facts.Fact{Kind: facts.Files}
		if r.Instance != h.first.Instance {
			f.Digest = 1
		}
		for i := range b.Tasks {
			b.Tasks[i].Facts = []facts.Fact{f}
		}
	}
	h.pass(time.Second)
	h.must(h.upgrade(program("b", 2)))
	h.ends("")
	h.pass(time.Second)
	if h.record().Status == cluster.Failed {
		t.Errorf("the events are %v", h.events)
	}
}
