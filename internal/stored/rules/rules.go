// Package rules holds the behaviour of earlier releases that a log may still need.
//
// A restored task must emit what it emitted before. A correction that changes what a step or a
// connector emits would therefore lock users out of the logs of an earlier release. So a log records
// the rules under which it was written, and is replayed under those until its topology has been
// drained once. Then nothing is left to replay, and the latest rules hold.
//
// Each correction is one method of Rules, in the file of its subject, and its comment says what the
// earlier rules did. No other package compares rules. Rules decide only what a replay emits and
// records: under any of them a task writes the newest format.
package rules

import "github.com/askback/askback/internal/stored"

// Rules names the rules under which a task works. An operator finds them in bolt.Task.Rules. Earlier ones
// have the number of their stored format.
type Rules int

const (
	// Latest are the rules of this release.
	Latest Rules = 0
	// First are those of release 0.1 and of format 0.
	First Rules = 1
	// Second are those of format 2.
	Second Rules = 2
	// Third are those of format 3. Format 4 only adds sources with partitions, and their sinks.
	Third Rules = 3
	// Fourth are those of format 4. Format 5 only adds savepoints, and what goes on from them.
	Fourth Rules = 4
	// Fifth are those of format 5. Format 6 adds keyed state in files, and stored indexes of time.
	Fifth Rules = 5
	// Sixth are those of release 0.2. Format 7 keeps the order of a key between operators.
	Sixth Rules = 6
	// Seventh are those of release 0.3. Format 8 adds dormant state to savepoints.
	Seventh Rules = 7
	// Eighth are those of release 0.4. Format 9 records the reasons of a source's dead letters.
	Eighth Rules = 8
)

// upTo reports whether these are the rules last, or earlier ones.
func (r Rules) upTo(last Rules) bool { return r != Latest && r <= last }

// OfFormat returns the rules of a log of a stored format.
func OfFormat(format int) Rules {
	if format < stored.Format {
		return max(First, Rules(format))
	}
	return Latest
}

// Format returns the stored format whose rules these are.
func (r Rules) Format() int {
	if r == Latest {
		return stored.Format
	}
	return int(r)
}

// Formats lists a stored format for each of the rules, the newest first.
func Formats() []int { return []int{stored.Format, 8, 7, 6, 5, 4, 3, 2, 1} }
