//go:build unix

package kafka_test

import (
	"flag"
	"testing"

	"github.com/askback/askback/internal/testkit/kafkatest"
)

// The tests mostly wait, so more of them run at once than there are cores. Those that kill or freeze
// the shared broker, or measure the process, are not parallel, and so run before all others.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "12") // the command line is parsed later
	kafkatest.Main(m)
}
