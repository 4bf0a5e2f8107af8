// Package linger decides how long a frame that is not full waits for more tuples.
//
// A frame costs its two tasks 3 to 6 µs however many tuples it has, most of that spent waiting for memory. Few tasks fill their frames, or are idle
// between them, and then a frame goes at once. With 250 tasks that each send to 250 others, a tuple would have a frame of its own,
// and frames would take all the processors' time. So frames wait, and only as long as both hold: goroutines wait for a processor, and tasks
// seal more frames that are not full than the budget has. At twice the budget they wait in any case.
//
//	wait := l.Wait(sealed) // about once a millisecond, by each task of the process
//
// The rule is that of Nagle's algorithm (RFC 896), with the load of the process in place of the acknowledgement.
package linger
