package local

import (
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// deployOf returns task.Config.Deploy for a run. Derived tables are computed anew when it changes.
//
// A run cannot know whether its functions are those of the last one: they may depend on a file, or
// on what the caller of Run has captured. So the number is random unless the program declares a version.
func deployOf(plan *topology.Plan, steps demand.Steps, version string) uint64 {
	if version == "" || enriches(steps) {
		return rand.Uint64()
	}
	program := build.Program()
	if program == "" {
		return rand.Uint64()
	}
	return tuple.Hash(fmt.Appendf(nil, "%s %q %q %d", program, os.Args[1:], version, plan.Version))
}

// enriches reports whether a plan joins a stream to a table. That step learns that the table has
// caught up after a start from the first round of a new generation.
func enriches(all demand.Steps) bool {
	for _, steps := range all {
		if len(steps) > 0 && steps[0].Kind == meaning.TableEnrich {
			return true
		}
	}
	return false
}
