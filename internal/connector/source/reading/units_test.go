package reading

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/msgid"
)

// Each task has a process of its own, so no Units sees two units.
func TestUnitsAreComparedAcrossProcesses(t *testing.T) {
	var nimbus facts.Comparison
	for i, c := range []struct {
		bare  Bare
		fails bool
	}{
		{Bare{Path: "at", Name: "at", Unit: "milliseconds"}, false},
		{Bare{Path: "at", Name: "AT", Unit: "milliseconds"}, false},
		{Bare{Path: "took", Name: "took", Unit: "seconds"}, false},
		{Bare{Path: "at", Name: "at", Unit: "seconds"}, true},
	} {
		var stated facts.Set
		ctx := WithUnits(facts.NewContext(t.Context(), &stated), "in", new(Units))
		_ = new(Units).Note(ctx, c.bare, "")
		nimbus.Add(msgid.Alias{Operator: "in", Index: i}, stated.All())
		if (nimbus.Failure != "") != c.fails {
			t.Errorf("%v: the failure is %q", c.bare, nimbus.Failure)
		}
	}
}

// Two tasks begin from a savepoint. What they have stored counts only against what one of them reads now.
func TestStoredUnitsAreCompared(t *testing.T) {
	type task struct{ stored, reads string }
	for _, c := range []struct {
		tasks [2]task
		fails bool
	}{
		{[2]task{{stored: "seconds"}, {reads: "milliseconds"}}, true},
		{[2]task{{reads: "milliseconds"}, {stored: "seconds"}}, true},
		{[2]task{{stored: "seconds"}, {reads: "seconds"}}, false},
		{[2]task{{stored: "seconds"}, {stored: "milliseconds"}}, false}, // the field has got another type
	} {
		var nimbus facts.Comparison
		for i, its := range c.tasks {
			units, stated := new(Units), new(facts.Set)
			if its.stored != "" {
				_ = new(Units).Note(WithUnits(t.Context(), "in", units), Bare{Path: "at", Unit: its.stored}, "")
			}
			ctx := WithUnits(facts.NewContext(t.Context(), stated), "in", units)
			if its.reads != "" {
				_ = new(Units).Note(ctx, Bare{Path: "at", Name: "created", Unit: its.reads}, "")
			}
			nimbus.Add(msgid.Alias{Operator: "in", Index: i}, stated.All())
		}
		if strings.Contains(nimbus.Failure, "created") != c.fails {
			t.Errorf("%v: the failure is %q", c.tasks, nimbus.Failure)
		}
	}
}
