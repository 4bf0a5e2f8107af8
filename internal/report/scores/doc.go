// Package scores holds what Askback is to reach, row by row, and what was measured of it.
//
// The nouns:
//
//   - A Measurement is one program under one load, ours or a peer's: "relay backtrack", "relay flink chained".
//   - A Round is a few measurements, one right after the other. Only figures of one round are divided by each other, since the
//     speed of a machine changes from hour to hour.
//   - A Row is a value that is worked out from a round, with what it must reach and its goal.
//   - Results are the runs of all rounds. They can be written to a file, and more rounds added to them later.
//
// The package measures nothing itself: command askback bench scores does.
package scores
