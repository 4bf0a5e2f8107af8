package manual_test

import (
	"flag"
	"testing"
)

// The parallel tests mostly wait for the end of a probation, so more of them run at once than there are cores.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // package testing declares it
	m.Run()
}
