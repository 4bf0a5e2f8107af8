// Package operator executes what package stream declares and compiles. It runs the fused steps of
// one task, and each kind of step has a package of its own below it:
//
//	watermark  AssignTime: when a watermark follows a value
//	window     tumbling, hopping, calendar and count windows; results and revisions of all windows
//	session    session windows, and how they merge
//	join       Join and Enrich
//	fold       Count, Reduce and Aggregate by key
//	combine    Combine: partial results before they travel
//	order      values that wait for event time; Sort and Deduplicate
//	process    Process: the order of its values, timers and expiring keys
//	expiry     which keys have expired
//	lookup     Lookup: outside calls, many at a time
//	timeline   event time as a number, and the indexes over it
//
// The nouns:
//
//   - An Operator describes the fused Steps and their wiring.
//   - An Instance is one task of it. The runtime sees it as a bolt, or within a spout.
//   - A Part is the code of one step in that task: all that the instance calls.
//   - A Host is all that a step may call: outputs, failure, event time and the export of its state.
//   - A Push takes the values of a port, each as a Ref: the address of a value of some Type.
//   - An Entry is one item of a step's exported state.
//   - A Copy writes the entries of an Instance while it works, and revises those that change.
//
// One goroutine owns an instance. Code that does not look into values is not generic (docs/design/code.md).
// A function that returns the closure for a value is marked go:noinline: inlining copies the closure,
// and nothing is inlined in the copy. All conversions between a Ref and a typed pointer are in ref.go.
package operator
