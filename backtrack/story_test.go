package backtrack

import (
	"testing"

	"github.com/askback/askback/internal/recovery/bugs"
	"github.com/askback/askback/internal/recovery/recoverytest"
)

var stories = recoverytest.Stories{Factory: New, Determinants: describeDeterminants, Snapshot: describeCovered}

func TestStories(t *testing.T) { stories.Run(t) }

func TestRules(t *testing.T) {
	recoverytest.ShowRules(t, "doc.go",
		"../internal/recovery/*.go", "../internal/checkpoint/*.go", "../internal/keyed/*.go")
}

func TestBugs(t *testing.T) { recoverytest.ShowBugs(t, stories, bugs.Backtrack) }
