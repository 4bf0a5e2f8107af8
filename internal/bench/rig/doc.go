// Package rig holds the parts of the benchmark runner that the public packages bench and peers
// need too: the order of rounds, the median, the table, child processes, and what a process uses.
// It imports nothing of ours. Package internal/bench describes the whole.
package rig
