// Package contract declares what a task and our own operators know of each other beyond the public
// interfaces of packages bolt and spout.
//
//	the task offers     Task as the context of Prepare and Open, Output as the emitter
//	an operator may be  Typed, Declarer, Composed, Chain, Through
//
// Protocols with a package of their own are declared there: gather for sinks, reading for sources,
// lookup for outside calls, eventtime.
//
// Both sides travel as public interfaces, so each must assert the other's type. An assertion that
// fails turns a feature off without a word. Therefore each implementation states its interfaces in
// a declaration "var _", and a changed signature does not compile.
//
// The package lies below all who implement it. Type parameters stand for their types.
package contract
