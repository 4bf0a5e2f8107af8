package client

import (
	"flag"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

func TestSurface(t *testing.T) {
	route, err := ParseRoute("split>count")
	if err != nil {
		t.Fatal(err)
	}
	record := standin.Description().Record
	tap, err := newTap(TapQuery{Route: route}, &record)
	if err != nil {
		t.Fatal(err)
	}
	tap.take(&nats.Msg{Data: standin.Frame(t, record.Spec.Plan, 3, 1)})
	if len(tap.lines) == 0 {
		t.Fatal("the tap has printed nothing for a frame of its channel")
	}
	l := surface.New(t)
	l.Sample("askback tap", <-tap.lines)
	l.Check()
}
