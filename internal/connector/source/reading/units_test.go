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
		bare     Bare
		warnings int
	}{
		{Bare{Path: "at", Name: "at", Unit: "milliseconds"}, 0},
		{Bare{Path: "at", Name: "AT", Unit: "milliseconds"}, 0},
		{Bare{Path: "took", Name: "took", Unit: "seconds"}, 0},
		{Bare{Path: "at", Name: "at", Unit: "seconds"}, 1},
	} {
		var stated facts.Set
		ctx := WithUnits(facts.NewContext(t.Context(), &stated), "in", new(Units))
		_ = new(Units).Note(ctx, c.bare, "")
		if got := nimbus.Add(msgid.Alias{Operator: "in", Index: i}, stated.All()); len(got) != c.warnings {
			t.Errorf("%v: the warnings are %q", c.bare, got)
		}
	}
}

// Two tasks begin from a savepoint. What they have stored counts only against what one of them reads now.
func TestStoredUnitsAreCompared(t *testing.T) {
	type task struct{ stored, reads string }
	for _, c := range []struct {
		tasks    [2]task
		warnings int
	}{
		{[2]task{{stored: "seconds"}, {reads: "milliseconds"}}, 1},
		{[2]task{{reads: "milliseconds"}, {stored: "seconds"}}, 1},
		{[2]task{{stored: "seconds"}, {reads: "seconds"}}, 0},
		{[2]task{{stored: "seconds"}, {stored: "milliseconds"}}, 0}, // the field has got another type
	} {
		var (
			nimbus facts.Comparison
			got    []string
		)
		for i, its := range c.tasks {
			units, stated := new(Units), new(facts.Set)
			if its.stored != "" {
				_ = new(Units).Note(WithUnits(t.Context(), "in", units), Bare{Path: "at", Unit: its.stored}, "")
			}
			ctx := WithUnits(facts.NewContext(t.Context(), stated), "in", units)
			if its.reads != "" {
				_ = new(Units).Note(ctx, Bare{Path: "at", Name: "created", Unit: its.reads}, "")
			}
			got = append(got, nimbus.Add(msgid.Alias{Operator: "in", Index: i}, stated.All())...)
		}
		if len(got) != c.warnings || len(got) > 0 && !strings.Contains(got[0], "created") {
			t.Errorf("%v: the warnings are %q", c.tasks, got)
		}
	}
}
