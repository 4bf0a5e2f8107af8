package backtrack

import (
	"testing"

	"github.com/askback/askback/internal/recovery/recoverytest"
)

var stories = recoverytest.Stories{Factory: newMachine, Determinants: describeDeterminants, Snapshot: describeCovered}

func TestStories(t *testing.T) { stories.Run(t) }

func TestRules(t *testing.T) {
	recoverytest.ShowRules(t, "../internal/recovery/*.go", "../internal/checkpoint/*.go", "../state/*.go")
}

func TestBugs(t *testing.T) { recoverytest.ShowBugs(t, stories, bugs) }
