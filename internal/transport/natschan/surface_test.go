package natschan

import (
	"flag"
	"testing"

	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

func TestSurface(t *testing.T) {
	l := surface.New(t)
	l.JSON("claim of a name", claimMessage{})
	l.Covers(".")
	l.Check()
}
