//go:build !unix

package connectbench

import "time"

// This system has no figure.
func cpuTime() time.Duration { return 0 }
func peakResident() int64    { return 0 }
