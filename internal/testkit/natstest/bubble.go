package natstest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server/ats"
	"go.uber.org/goleak"
)

// Bubble runs a test on the clock of testing/synctest, which moves only when all goroutines wait.
// So a lease of ten seconds ends at once, and no stall of the machine ends it early.
//
// Servers must not listen, and clients connect in process: the clock does not move while a
// goroutine waits for a socket. No other test may use NATS meanwhile, so t must not be parallel.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	// The first store of a process starts a goroutine that waits on a global channel. Inside the
	// bubble it would hold the clock.
	ats.Register()
	defer ats.Unregister()
	dropTimers()
	defer dropTimers()
	before := goleak.IgnoreCurrent()
	defer func() {
		// Package synctest panics if goroutines are left, also for UploadLeak.
		if p := recover(); p != nil {
			if !strings.Contains(fmt.Sprint(p), "main bubble goroutine has exited") {
				panic(p)
			}
			goleak.VerifyNone(t, before, UploadLeak)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		// The clock stops with the test, and a server that has shut down still has timers.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}

// dropTimers empties the client library's sync.Pool of timers, which takes two collections. A
// timer must not pass into or out of a bubble.
func dropTimers() {
	runtime.GC()
	runtime.GC()
}
