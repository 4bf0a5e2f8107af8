package jobs

import (
	"os"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// roles are the jobs that this test binary runs as a child process, by the environment variable that selects each.
var roles = map[string]func(){}

// runTests runs the tests. Where tests can start Kafka, it also ends their shared broker.
var runTests = (*testing.M).Run

func TestMain(m *testing.M) {
	for variable, role := range roles {
		if os.Getenv(variable) != "" {
			role()
			return
		}
	}
	suite.Parallel(4) // a job mostly waits
	os.Exit(runTests(m))
}
