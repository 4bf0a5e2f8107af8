//go:build unix

package kafka_test

import (
	"testing"

	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The tests mostly wait, so more of them run at once than there are cores. Those that kill or freeze
// the shared broker, or measure the process, are not parallel, and so run before all others.
func TestMain(m *testing.M) {
	suite.Parallel(12)
	kafkatest.Main(m)
}
