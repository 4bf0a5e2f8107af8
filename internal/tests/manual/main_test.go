package manual_test

import (
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// The parallel tests mostly wait for the end of a probation, so more of them run at once than there are cores.
func TestMain(m *testing.M) {
	suite.Parallel(6)
	m.Run()
}
