package task

import (
	"slices"

	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/topology"
)

// TableSteps returns the steps with state of each typed bolt of a plan; nil if the plan has no tables.
func TableSteps(plan *topology.Plan) demand.Steps {
	servesTables := func(op *topology.Operator) bool { return !op.System && op.Display().Internal }
	if !slices.ContainsFunc(plan.Operators, servesTables) {
		return nil
	}
	steps := demand.Steps{}
	for _, op := range plan.Operators {
		if op.Bolt == nil || op.System {
			continue
		}
		made := newOperator(op)
		if made.typed != nil {
			steps[op] = made.typed.Meaning().Steps
		}
		made.discard()
	}
	return steps
}
