package connecttest

import (
	"cmp"
	"runtime"
	"runtime/pprof"
	"slices"
	"testing"
	"time"
)

// Verdict runs one case, and returns why it fails; "" if it passes. Case goroutines follows a plain
// run. A wait of 0 is the usual one.
func Verdict(t *testing.T, of interface{ connector() *connector }, name string, seed uint64, wait time.Duration) (verdict string) {
	k := of.connector()
	c := k.trial(t, seed)
	c.labels = pprof.Labels(t.Name(), name)
	c.fail = func(text string) { verdict = text; runtime.Goexit() }
	c.sub = func(_ string, part func(*trial)) { part(c) }
	done := make(chan struct{})
	go func() {
		defer close(done)
		if name == "goroutines" {
			plain(c)
			c.wait = wait
			goroutines(c, t.Name())
			return
		}
		c.wait = cmp.Or(wait, c.wait)
		k.cases[slices.IndexFunc(k.cases, func(x testCase) bool { return x.name == name })].run(c)
	}()
	<-done
	return verdict
}
