package askback_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// shopping is a topology whose graph forks and joins.
func shopping() *topology.Builder {
	pass := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Int(t.Int(0)).Emit() })
	b := topology.New("shop")
	for _, name := range []string{"orders", "payments"} {
		b.Spout(name, spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(20_000)).Parallel(2).Fields("n")
	}
	b.Bolt("parse", pass).Parallel(3).Shuffle("orders").Fields("n")
	b.Bolt("match", pass).Parallel(4).GroupBy("parse", "n").GroupBy("payments", "n").Fields("n")
	b.Bolt("bill", pass).Parallel(2).Shuffle("match").Fields("n")
	b.Bolt("totals", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("bill")
	b.Bolt("audit", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Parallel(2).Shuffle("match").Shuffle("orders")
	return b
}

// A running topology is seen in a browser; when a task is killed its recovery appears, with the figures of the report.
func TestPage(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	var h askback.Health
	server := httptest.NewServer(h.Page())
	defer server.Close()
	ctx, stop := context.WithCancel(t.Context())
	running := make(chan *faults.Controller, 1)
	ended := make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, shopping(), askback.WithHealth(&h), faults.Control(func(c *faults.Controller) { running <- c }))
		ended <- err
	}()
	var run *faults.Controller
	select {
	case run = <-running:
	case err := <-ended:
		t.Fatal(err)
	}
	tab := browser.Open(server.URL)
	tab.Until(`document.querySelector("article a")?.textContent === "shop"`)
	tab.Go(server.URL + "/topology/shop")
	tab.Until(`document.querySelectorAll(".wide .node").length === 7 && /\/s/.test(document.querySelector("#operator-match").textContent)`)
	if !run.Kill(msgid.Alias{Operator: "match", Index: 2}) {
		t.Fatal("match.2 is not there to be killed")
	}
	tab.Until(`document.querySelector("tr[data-task='match.2']")`)
	tab.Shoot("topology")
	tab.Audit()
	tab.Go(server.URL + "/topology/shop/match")
	tab.Until(`document.querySelectorAll("tr[data-of]").length === 4`)
	tab.Shoot("operator")
	tab.Audit()
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
	stop()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
