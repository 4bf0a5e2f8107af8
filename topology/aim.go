package topology

import (
	"cmp"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
)

// Aim returns the function by which the reader of the edge routes the tuples of one sending task, under the rules r
// (see bolt.Task.Rules). It is for the runtime, and nil unless the reader is a typed step behind a spout or a bolt, or
// a bolt that writes by key or lies on the way to a sink that does.
//
// The function takes an encoded tuple. It returns the hash that picks the target, or 0 to let the grouping pick.
func (e *Edge) Aim(sender msgid.Alias, r int) func(encoded []byte) (hash uint64) {
	if newAim := e.typed().NewAim; newAim != nil {
		return newAim(sender.Index, e.To.Parallel)
	}
	if !e.bySinkKey() && !e.forward || !rules.Rules(r).RoutesTuplesBySinkKey() {
		return nil
	}
	own := lane.TaskKey(sender.Index, e.From.Parallel)
	if e.forward {
		return func([]byte) uint64 { return uint64(own) }
	}
	var keyless lane.Key // as for a typed sink, such tuples keep their order if no task is left without work
	if e.To.Parallel <= e.From.Parallel {
		keyless = own
	}
	hash := e.To.keys.Hasher(msgid.Channel{Source: sender, Stream: e.Stream.Name}, e.Stream.Fields)
	return func(encoded []byte) uint64 { return uint64(cmp.Or(hash(encoded), keyless)) }
}

// bySinkKey reports whether the reader is a bolt that writes by key, and the grouping would send one key to several of
// its tasks.
func (e *Edge) bySinkKey() bool {
	return e.spreads() && !e.rebalances && e.To.keys != nil && e.To.Parallel > 1
}

// spreads reports whether the grouping may send equal tuples to different tasks.
func (e *Edge) spreads() bool {
	return e.Grouping == Shuffle || e.Grouping == LocalOrShuffle || e.Grouping == PartialKey
}
