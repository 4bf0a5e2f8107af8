package web

import (
	"flag"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

func TestSurface(t *testing.T) {
	l := surface.New(t)
	for pattern := range new(Page).routes() {
		l.Add("route of every page: %s", pattern)
	}
	operable := &Page{connect: func() (*client.Client, error) { return nil, nil }}
	for pattern := range operable.routes() {
		for verb := range operations {
			l.Add("route of a cluster's page: %s", strings.Replace(pattern, "{verb}", verb, 1))
		}
	}
	l.Check()
}
