// Package connectbench measures the connectors, for askback bench connectors. docs/benchmarks.md has
// the method.
//
// All measurements share one input and one job: orders as JSON, summed by shop and minute. The job
// runs in a child process, which is Askback, a plain loop, Flink or Kafka Streams. The parent writes
// the input, reads the output as a consumer would, and compares it with sums that it makes in a loop.
package connectbench
