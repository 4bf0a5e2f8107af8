package results

import (
	"testing"

	"github.com/askback/askback/internal/suite"
)

func TestMain(m *testing.M) { suite.Simulations(m) }
