// Package statebench measures recovery, throughput and memory over the size of keyed state, for
// askback bench state. docs/benchmarks.md has the method.
//
// A series is one way to run the job, such as on disk with a standby. One job of each series grows
// through all sizes, and yields a Measurement at each. An observer of package benchrig serves its
// input and takes its output.
//
// The job keeps a digest of all values that it has read, and reports it where the input asks for
// that. The observer computes the same digest afterwards, when nothing is being measured.
package statebench
