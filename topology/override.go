package topology

import (
	"maps"
	"slices"
)

// Override returns a copy of the topology in which some operators have another number of tasks, by their names, than was
// declared. Nothing else changes; see Rescale. Build checks it as it checks Parallel.
func (b *Builder) Override(parallel map[string]int) *Builder {
	if len(parallel) == 0 {
		return b
	}
	other := *b
	other.override = map[string]int{}
	maps.Copy(other.override, b.override)
	maps.Copy(other.override, parallel)
	return &other
}

// Rescale returns a copy of the topology as if Parallel had been called for some steps, by their names. In a topology of
// package stream, steps may then be fused otherwise, and those that take their number from their input follow.
// The numbers of an earlier Rescale or Override count as such calls too. It may be called from several goroutines at once.
func (b *Builder) Rescale(parallel map[string]int) *Builder {
	s := b.steps
	if s == nil || len(parallel) == 0 {
		return b.Override(parallel)
	}
	all, own, added := map[string]int{}, map[string]int{}, b.nodes[s.nodes:]
	maps.Copy(all, s.parallel)
	maps.Copy(all, b.override)
	maps.Copy(all, parallel)
	for _, n := range added {
		if tasks, other := all[n.op.Name]; other {
			own[n.op.Name] = tasks
			delete(all, n.op.Name)
		}
	}
	other := s.declare(all)
	other.OnRescale(s.declare)
	other.steps.parallel, other.override, other.restart, other.maxDrift = all, own, b.restart, b.maxDrift
	other.maxLinger, other.keeping.standby = b.maxLinger, b.keeping.standby
	other.nodes, other.problems = append(other.nodes, added...), append(other.problems, b.problems[s.problems:]...)
	return other
}

// OnRescale gives Rescale the function that declares the present operators anew, in a new Builder, with other numbers of
// tasks for some steps. It is for packages that declare operators on behalf of their users.
func (b *Builder) OnRescale(declare func(parallel map[string]int) *Builder) {
	b.steps = &steps{declare: declare, nodes: len(b.nodes), problems: len(b.problems)}
}

// steps are what the first operators of a builder were made of.
type steps struct {
	declare         func(map[string]int) *Builder
	parallel        map[string]int // that it was given
	nodes, problems int            // how many it has added
}

// overrides fails for names that no operator has.
func (c *compiler) overrides(b *Builder) {
	for _, name := range slices.Sorted(maps.Keys(b.override)) {
		if c.byName[name] == nil {
			c.fail(Error{}, "there is no operator %.80q whose number of tasks could be another: %s", name, c.known())
		}
	}
}
