// Package lifebench measures upgrades, rescales and lookups of a job with large state, for askback
// bench life. docs/benchmarks.md has the method.
//
// The job counts keys, and runs on a cluster of processes or in Flink. An observer in this process
// serves its input, takes its output, notes when that arrives, and checks it; see package benchrig.
//
// A result is a key, its count and the version of the program, 4 bytes each.
package lifebench
