package savepoint

import (
	"fmt"
	"slices"
)

// A Named sink keeps its positions outside under the name that its step had first.
type Named interface{ LastingName() string }

// A Stager is a sink that keeps records outside before it publishes them.
type Stager interface {
	// Leaves says where, and how to publish them without the sink. Staged reports whether there may be any now.
	Leaves() (advice string, staged bool)
}

// RefusedSinks returns the sinks of a program that cannot go on from some state, whatever its tables are.
func (c *Choices) RefusedSinks(was *Manifest, steps []Step) (all Changes) {
	for _, s := range steps {
		old := was.Step(c.Was(s.Name))
		if old != nil && old.Stuck != "" {
			all = append(all, Change{Step: s.Name, Action: Refused, Detail: StuckError(old.Name, old.Stuck).Error()})
		}
		if s.Role != Sink || old != nil && old.Lasting != "" {
			continue
		}
		for _, other := range steps {
			if o := was.Step(c.Was(other.Name)); o != nil && o.Lasting == s.Name && other.Name != s.Name && !slices.Contains(c.Drop, other.Name) {
				all = append(all, Change{Step: s.Name, Action: Refused,
					Detail: fmt.Sprintf("sink %q had this name, and still keeps its positions under it: give the new sink another name", other.Name)})
			}
		}
	}
	return all
}

// StuckError is the error of a step with Step.Stuck.
func StuckError(step, why string) error {
	return fmt.Errorf("its state cannot move, since %s: if the sink can begin afresh, give --drop-state %s", why, step)
}
