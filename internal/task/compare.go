package task

import (
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// Compare returns what would become of some state if a plan began from it. It runs no task, and touches
// no source and no sink.
func Compare(plan *topology.Plan, was *savepoint.Manifest, choices savepoint.Choices) (all savepoint.Changes) {
	for _, s := range was.Steps {
		if len(s.Tables) > 0 {
			all = append(all, savepoint.Change{Step: s.Name, Action: savepoint.Kept})
		}
	}
	return all
}
