package savepoint

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback/internal/stored/meaning"
)

func TestChangesAreAlignedText(t *testing.T) {
	all := Changes{{"in", Kept, ""}, {"a\x1b[2J", Rescaled, "2 -> 3 tasks\n"}}
	if want := "  kept      in\n  rescaled  a\\x1b[2J  2 -> 3 tasks\\n\n"; all.String() != want || all.Plain() || !all[:1].Plain() {
		t.Errorf("%q, want %q", all.String(), want)
	}
}

func TestChoicesThatContradict(t *testing.T) {
	for renames, want := range map[string]string{"a=b b=a": "<nil>", "a": "write OLD=NEW", "a=a": "by itself", "a=b a=c": "to both", "a=c b=c": "of both", "d=e": "dropped and renamed"} {
		if _, err := ParseChoices([]string{"d"}, strings.Fields(renames), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", renames, err, want)
		}
	}
}

func TestNewSourceAfterTheEndOfInput(t *testing.T) {
	source := func(name string) Step { return Step{Name: name, Role: Source, Tasks: 1, Position: Position{Order: 1}} }
	steps := func(reads ...string) []Step {
		return []Step{
			source("history"),
			{Name: "join", Tasks: 1, Settings: meaning.Step{Kind: meaning.Join},
				Position: Position{3, []string{"map"}}},
			{Name: "map", Tasks: 1, Position: Position{2, reads}},
			source("other"),
		}
	}
	was := &Manifest{Steps: steps("history")}
	was.Step("join").TimeEnded = true
	for name, c := range map[string]struct {
		steps   []Step
		keep    []string
		refused bool
	}{
		"the same input":  {steps("history"), nil, false},
		"a source beside": {append(steps("history"), source("live")), nil, false},
		"a new source":    {append(steps("history", "live"), source("live")), nil, true},
		"an earlier one":  {steps("history", "other"), nil, true},
		"kept":            {steps("history", "other"), []string{"join"}, false},
	} {
		var now []Declared
		for _, s := range c.steps {
			now = append(now, Declared{Step: s})
		}
		err := Compare(was, now, Choices{Keep: c.keep}).Err()
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "find no partners") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A change that cannot be judged moves the state, and is stated as a fact.
func TestUnprovableChangesMoveTheState(t *testing.T) {
	step := func(kind meaning.Kind, table string, m Meaning) Step {
		return Step{Name: "s", Tasks: 2, Settings: meaning.Step{Kind: kind}, Tables: []Table{{Name: table}}, Meaning: m}
	}
	grouped := func(how string) Step {
		return step("", "Snapshot()", Meaning{Inputs: []Input{{From: "in", Grouping: how}}})
	}
	sampled := step(meaning.Count, "counts", Meaning{Samples: []Samples{{}}})
	for want, steps := range map[string][2]Step{
		"with another input": {sampled, sampled},
		`the grouping of its input in was "Global" and is "All" now`: {grouped("Global"), grouped("All")},
	} {
		now := Declared{Step: steps[1], Keys: func(Samples) Verdict { return UnknownKeys }}
		got := Compare(&Manifest{Steps: steps[:1]}, []Declared{now}, Choices{})
		if len(got) != 1 || got[0] != (Change{"s", Kept, want}) || got.Plain() {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
