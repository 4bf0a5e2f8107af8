package files

import (
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

func TestMain(m *testing.M) {
	suite.Parallel(6)
	m.Run()
}
