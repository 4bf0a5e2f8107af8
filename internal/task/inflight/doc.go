// Package inflight moves the tuples that wait for a parked operator through a savepoint (docs/design/savepoints.md).
//
// The parked tasks write what they have received and not consumed, channel by channel. In the next
// plan the *senders* read that, and emit it again before anything else. From there on these are
// tuples like any others: routed, numbered, retained, and subject to the reader's policy.
//
// The nouns:
//
//   - A Graph is the links between all steps of a plan, fused or not.
//   - A Route takes the flights of a savepoint to a link of the next plan.
//   - A Piece is a frame that has waited. A Cargo is the pieces of one savepoint.
//
// The sources of the next plan wait until these tuples are processed (lifecycle.State.Flush), so
// that no newer tuple of a key overtakes them through another task.
package inflight
