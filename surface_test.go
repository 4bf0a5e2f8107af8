package askback

import (
	"flag"
	"testing"

	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

func TestSurface(t *testing.T) {
	l := surface.New(t)
	l.JSON("/readyz of a topology program", healthAnswer{})
	l.Check()
}
