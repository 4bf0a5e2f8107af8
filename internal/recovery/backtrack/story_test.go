package backtrack

import (
	"testing"

	"github.com/askback/askback/internal/recovery/recoverytest"
)

var stories = recoverytest.Stories{Factory: New, Determinants: describeDeterminants, Snapshot: describeCovered}

func TestStories(t *testing.T) { stories.Run(t) }

func TestRules(t *testing.T) {
	recoverytest.ShowRules(t, "../../../backtrack/doc.go", "../*.go", "../../checkpoint/*.go", "../../keyed/*.go")
}

func TestBugs(t *testing.T) { recoverytest.ShowBugs(t, stories, Bugs) }
