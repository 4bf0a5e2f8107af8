package health

import (
	"slices"
	"testing"

	"github.com/askback/askback/msgid"
)

func task(operator string) msgid.Alias { return msgid.Alias{Operator: operator} }

func problem(operator string, kind Kind, waitsFor string) Problem {
	p := Problem{Task: task(operator), Kind: kind}
	if waitsFor != "" {
		other := task(waitsFor)
		p.WaitsFor = &other
	}
	return p
}

func operators(all []Problem) (names []string) {
	for _, p := range all {
		names = append(names, p.Task.Operator+" "+string(p.Kind))
	}
	return names
}

func TestCauses(t *testing.T) {
	for name, c := range map[string]struct {
		all  []Problem
		want []string
	}{
		"none": {},
		"a chain ends at the task that is to blame": {
			[]Problem{problem("lines", Credit, "split"), problem("split", Credit, "count"), problem("count", Call, "")},
			[]string{"count call"},
		},
		"a task without a problem is to blame for its source's": {
			[]Problem{problem("lines", Credit, "split"), problem("split", Credit, "count")},
			[]string{"split credit"},
		},
		"two causes": {
			[]Problem{problem("a", Log, ""), problem("b", Credit, "a"), problem("c", Outage, "")},
			[]string{"a log", "c outage"},
		},
		"a circle hides nobody": {
			[]Problem{problem("a", Credit, "b"), problem("b", Order, "a")},
			[]string{"a credit", "b order"},
		},
		"a circle is shown beside another cause, and without the task that waits for it": {
			[]Problem{problem("x", Credit, "a"), problem("a", Credit, "b"), problem("b", Order, "a"), problem("c", Outage, "")},
			[]string{"a credit", "b order", "c outage"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := operators(Causes(c.all)); !slices.Equal(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestChanges(t *testing.T) {
	before := []Problem{problem("a", Log, ""), problem("b", Call, "")}
	now := []Problem{problem("b", Outage, ""), problem("a", Log, "")}
	_, begun, over := Changes(before, now)
	if !slices.Equal(operators(begun), []string{"b outage"}) || !slices.Equal(operators(over), []string{"b call"}) {
		t.Errorf("begun %q, over %q", operators(begun), operators(over))
	}
}

func TestWarningOutlastsWhatHidesIt(t *testing.T) {
	var known, begun, over []Problem
	for i, c := range []struct {
		all         []Problem
		begun, over []string
	}{
		{[]Problem{problem("a", Room, ""), problem("b", Room, "")}, []string{"a room", "b room"}, nil},
		{[]Problem{problem("a", Retention, "b"), problem("b", Log, "")}, []string{"b log"}, nil},
		{[]Problem{problem("b", Room, "")}, nil, []string{"b log", "a room"}},
		{nil, nil, []string{"b room"}},
	} {
		known, begun, over = Changes(known, c.all)
		if !slices.Equal(operators(begun), c.begun) || !slices.Equal(operators(over), c.over) {
			t.Errorf("moment %d: begun %q, over %q", i, operators(begun), operators(over))
		}
	}
}
