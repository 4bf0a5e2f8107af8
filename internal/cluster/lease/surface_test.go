package lease

import (
	"testing"

	"github.com/askback/askback/internal/testkit/surface"
)

func TestSurface(t *testing.T) {
	l := surface.New(t)
	l.JSON("claim of the lease", Claim{})
	l.Covers(".")
	l.Check()
}
