package recoverytest

// ExactReplay reports whether a task was resent exactly what it had missed, in a run on a real clock.
// Slow tells that the recovery has lasted Config.RetryEvery. Only then may the task have asked again:
// it cannot tell a late answer from a lost one. It must have dropped the surplus.
func ExactReplay(missed, replayed, duplicates uint64, slow bool) bool {
	return replayed == missed || slow && missed < replayed && replayed <= missed+duplicates
}
