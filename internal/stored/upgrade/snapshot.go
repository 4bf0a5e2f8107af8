package upgrade

// The versions of the task's own part of a snapshot in formats 0 and 1.
const (
	core0 = 1
	// FirstCore is the oldest version that Core returns.
	FirstCore = 3
)

// Core converts the task's own part of a snapshot of format 0, and returns any other as it is. Format 0 had no counts
// of dead and dropped tuples and no event time, so each becomes a zero.
func Core(own []byte) []byte {
	if len(own) == 0 || own[0] != core0 {
		return own
	}
	return append([]byte{FirstCore, 0, 0, 0}, own[1:]...)
}
