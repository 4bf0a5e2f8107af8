//go:build !linux

package executor

import "time"

// An alarm does nothing here: timers are as punctual as the runtime makes them.
type alarm struct{}

func (*alarm) set(time.Duration) {}
func (*alarm) close()            {}
