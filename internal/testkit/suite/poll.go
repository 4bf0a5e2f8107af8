package suite

import "time"

// Eventually polls a condition at an interval, and reports whether it holds within a minute.
func Eventually(every time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(every) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
