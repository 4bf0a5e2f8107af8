package backtrack_test

import (
	"testing"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/recoverytest"
)

func TestConformance(t *testing.T) {
	recoverytest.Run(t, recovery.Backtrack.New, recoverytest.Features{ExactlyOnce: true})
}
