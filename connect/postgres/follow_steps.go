package postgres

import (
	"runtime"
	"sync"
	"weak"

	"github.com/askback/askback/stream"
)

// A stepOf is the name of a step in a topology.
type stepOf struct {
	top  weak.Pointer[stream.Topology]
	name string
}

// claimedSteps has a stepOf for each name that Table or Changes has taken, until its topology is collected.
var claimedSteps sync.Map

// claimStep reports whether this is the first claim of a name in a topology.
func claimStep(t *stream.Topology, name string) bool {
	step := stepOf{weak.Make(t), name}
	_, taken := claimedSteps.LoadOrStore(step, true)
	if !taken {
		runtime.AddCleanup(t, func(s stepOf) { claimedSteps.Delete(s) }, step)
	}
	return !taken
}
