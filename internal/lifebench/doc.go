// Package lifebench measures upgrades, rescales and lookups of a job with large state, for askback
// bench life. docs/benchmarks.md has the method.
//
// The job counts keys, and runs on a cluster of processes or in Flink. An observer in this process
// serves its input, takes its output, notes when that arrives, and checks it.
//
// Both systems speak one protocol with the observer, over TCP. Numbers are big-endian, and a text is
// its length in 4 bytes and then its bytes.
//
//	input    job: 'i', an offset (8 bytes)      observer: the keys from there on (4 bytes each)
//	output   job: 'o', its name (text)          observer: the position of that name (text)
//	         job: a position, results (texts)   observer: one byte; and so on
//
// A result is a key, its count and the version of the program, 4 bytes each.
package lifebench
