// Package replaytest judges the counts of a recovery.
package replaytest

// Exact reports whether a task was resent exactly what it had missed, in a run on a real clock.
// Slow tells that the recovery has lasted recovery.Config.RetryEvery. Only then may the task have asked again:
// it cannot tell a late answer from a lost one. It must have dropped the surplus.
func Exact(missed, resent, duplicates uint64, slow bool) bool {
	return resent == missed || slow && missed < resent && resent <= missed+duplicates
}
