package topology

import (
	"maps"
	"slices"
)

// Override returns a copy of the topology in which some operators have another number of tasks, by their names, than was
// declared. Only typed steps that take their number from such a spout or bolt follow; see Rescale. Build checks it as
// it checks Parallel.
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
	if !b.hasSteps() || len(parallel) == 0 {
		return b.Override(parallel)
	}
	other := *b
	other.rescaled, other.override = map[string]int{}, nil
	maps.Copy(other.rescaled, b.rescaled)
	maps.Copy(other.rescaled, b.override)
	maps.Copy(other.rescaled, parallel)
	return &other
}

// overrides fails for names that no operator has.
func (c *compiler) overrides(b *Builder) {
	for _, name := range slices.Sorted(maps.Keys(b.override)) {
		if c.byName[name] == nil {
			c.fail(Error{}, "there is no operator %.80q whose number of tasks could be another: %s", name, c.known())
		}
	}
}
