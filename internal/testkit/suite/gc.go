package suite

import (
	"flag"
	"runtime/debug"
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// Simulations is the TestMain of a package whose tests build and drop thousands of small worlds.
// Their heap stays so small that the collector would take up to half of their time, so it runs
// less often. Benchmarks keep the collector that users have.
func Simulations(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
	if !nightly.Full() {
		_ = flag.Set("test.short", "true") // streamtest.KillEverywhere then takes a tenth of its points
	}
	m.Run()
}
