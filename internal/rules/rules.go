// Package rules holds the behaviour of earlier releases that a log may still need.
//
// A restored task must emit what it emitted before. A correction that changes what a step or a
// connector emits would therefore lock users out of the logs of an earlier release. So a log records
// the rules under which it was written, and is replayed under those until its topology has been
// drained once. Then nothing is left to replay, and the latest rules hold.
//
// Each correction is one method of Rules, in the file of its subject, and its comment says what the
// earlier rules did. No other package compares rules. Under earlier rules an operator also stores
// what that release stored, so that the release can still go on from the log.
package rules

// Rules names the rules under which a task works. An operator finds them in bolt.Task.Rules.
type Rules int

const (
	// Latest are the rules of this release.
	Latest Rules = 0
	// First are those of release 0.1 and of format 0.
	First Rules = 1
)
