package connecttest

import (
	"runtime/pprof"
	"strconv"
	"strings"
	"time"
)

// goroutines finds those that the runs of earlier cases have left. A goroutine inherits the profile
// labels of the one that starts it, so those of other tests and of the Outside do not count.
func goroutines(c *trial, mark string) {
	wait := c.wait / 4
	for deadline := time.Now().Add(wait); ; time.Sleep(10 * poll) {
		var profile strings.Builder
		c.must(pprof.Lookup("goroutine").WriteTo(&profile, 1))
		var left []string
		for stack := range strings.SplitSeq(profile.String(), "\n\n") {
			// The embedded servers of a process share a goroutine, which the first one starts.
			if strings.Contains(stack, strconv.Quote(mark)) && !strings.Contains(stack, "/nats-server/") {
				left = append(left, stack)
			}
		}
		if len(left) == 0 {
			return
		}
		if time.Now().After(deadline) {
			c.failf("goroutines are left %v after their runs and their Outside have ended: close in Close what the connector has opened, "+
				"and with t.Cleanup what Open has. Their labels name the case:\n%s", wait, strings.Join(left[:min(len(left), 5)], "\n\n"))
		}
	}
}
