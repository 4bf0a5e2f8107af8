// Package benchrig measures a job from outside, for askback bench life, state and scores.
//
// The job runs in a Child, in Askback or in Flink. An Observer in this process serves its input and
// takes its output. The benchmark's Script decides what the input is, and checks the output.
//
// Both systems speak one protocol with the observer, over TCP. Numbers are big-endian, and a text is
// its length in 4 bytes and then its bytes.
//
//	input    job: 'i', an offset (8 bytes)      observer: the keys from there on (4 bytes each)
//	output   job: 'o', its name (text)          observer: the position of that name (text)
//	         job: a position, results (texts)   observer: one byte; and so on
//
// A result is three numbers of 4 bytes each.
package benchrig
