// Package bench is askback bench: one runner, and the suites that it runs. docs/benchmarks.md has
// the method of each figure.
//
//   - A suite is a command: compare (askback bench itself), strategies, scores, jobs, connectors, life,
//     state or tables. It has flags, a list of measurements, and its promised form of JSON. Most have a
//     list of targets.
//   - The runner takes a suite's measurements in rounds, saves the results after each, and prints
//     them. A measurement that fails is not tried again, and does not stop the others.
//   - A trial is one measurement under way. Its script reads as a test does: the first failure
//     ends it, and the trial then stops the processes that it started and removes its directory.
//   - A target is a row of the table: a figure, or a ratio of figures of one round. A score is its
//     median over the rounds. Only the JSON has its must and its goal, the project's own aims.
//
// To add a row, add a target. To add a load, add a line to the suite's list of measurements.
//
// # Processes
//
// What is measured runs in child processes, so that memory and CPU time are its own and it can be
// killed. Askback's children are this executable with a hidden command: a job, or a role of a
// cluster. A layout lists the roles of a cluster as command lines. Each child ends with its
// standard input.
//
// The topologies that measure themselves are in the public package bench, and the other systems in
// bench/peers. Package rig has what those share with this one.
//
// # The observer
//
// The suites life and state measure a job from outside, in Askback or in Flink. An observer in this
// process serves its input and takes its output, which an oracle provides and checks.
//
// Both systems speak one protocol with the observer, over TCP. Numbers are big-endian, and a text is
// its length in 4 bytes and then its bytes.
//
//	input    job: 'i', an offset (8 bytes)      observer: the keys from there on (4 bytes each)
//	output   job: 'o', its name (text)          observer: the position of that name (text)
//	         job: a position, results (texts)   observer: one byte; and so on
//
// A result is three numbers of 4 bytes each.
package bench
