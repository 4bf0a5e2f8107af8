package web_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/web"
	"github.com/askback/askback/msgid"
)

// A changing source answers with the one that was stored last.
type changing struct{ atomic.Pointer[source] }

func (c *changing) List(ctx context.Context) (*cluster.ListReply, error) { return c.Load().List(ctx) }

func (c *changing) Describe(ctx context.Context, name string) (*cluster.Description, error) {
	return c.Load().Describe(ctx, name)
}

func (c *changing) Explain(ctx context.Context, name string, limit int) (*cluster.ExplainReply, error) {
	return c.Load().Explain(ctx, name, limit)
}

func (c *changing) History(ctx context.Context, name string) (*cluster.History, error) {
	return c.Load().History(ctx, name)
}

// shaken returns a topology whose 30 tasks of count were all lost a number of times, once a minute.
func shaken(incidents int) *source {
	s := big(30)
	s.topo.Record.Epoch = uint64(incidents) // so the events are read anew
	for n := range incidents {
		for i := range 30 {
			took := 500 + 10*i
			s.events.Events = append(s.events.Events, cluster.Event{
				At: time.Unix(1_700_000_000+60*int64(n), 0).Add(time.Duration(took) * time.Millisecond),
				Recovery: &cluster.Recovery{
					Alias: msgid.Alias{Operator: "count", Index: i}, Incarnation: msgid.Incarnation(n + 2), Cause: "worker a/0: killed",
					Detect: 100, Start: 300, Replay: float64(took - 400), Took: float64(took),
				},
			})
		}
	}
	for i := range s.topo.Workers[0].Heartbeat.Tasks[1:] {
		t := &s.topo.Workers[0].Heartbeat.Tasks[1+i]
		t.Snapshot = time.Now().Add(-time.Duration(1+i) * time.Minute)
		t.Steps = []status.StepState{{Step: "seen", Keys: 2, Bytes: 1024}, {Step: "count", Keys: i, Bytes: 100}}
	}
	return s
}

// Tabs and incidents open by the keyboard, with and without script. A refresh leaves the tab, the
// focus and an open incident as they are, even when something comes or goes above them.
func TestTabs(t *testing.T) {
	suite.System(t)
	browser, s := browsertest.Start(t), &changing{}
	s.Store(big(1))
	server := httptest.NewServer(web.New(s))
	defer server.Close()
	tab := browser.Open(server.URL + "/topology/words/lines")
	for _, script := range []bool{false, true} {
		troubled := shaken(1)
		troubled.topo.Problems = []health.Problem{{Kind: health.Silent, Text: "a worker is silent"}}
		s.Store(troubled)
		tab.Script(script)
		tab.Go(server.URL + "/topology/words")
		tab.Eval(`document.querySelector(".tabs [aria-current]").focus()`, nil)
		tab.Press("Tab")
		tab.Press("Enter")
		tab.Until(`location.search === "?tab=recoveries" && document.readyState === "complete" && document.querySelector(".tabs [aria-current]").textContent === "Recoveries"`)
		tab.Until(`document.querySelectorAll("details").length === 1 && !document.querySelector("tr[data-task]").checkVisibility()`)
		tab.Until(`/count.29, count.28, count.27 and 27 more.*790 ms.*killed/.test(document.querySelector("summary").textContent)`)
		tab.Eval(`document.querySelector("summary").focus()`, nil)
		tab.Press("Enter")
		tab.Until(`document.querySelector("tr[data-task='count.29']").checkVisibility()`)
	}
	s.Store(shaken(2))
	tab.Until(`[...document.querySelectorAll("details")].map(d => d.open).join() === "false,true" && !document.querySelector(".problems")`)
	tab.Until(`document.activeElement.matches("[open] > summary") && document.querySelector(".tabs [aria-current]").textContent === "Recoveries"`)
	tab.Shoot("incidents")

	tab.Follow(".tabs a", "State")
	tab.Shoot("state")
	var rows []string
	tab.Eval(`[...document.querySelectorAll("tbody tr")].map(row => [...row.cells].map(c => c.querySelector("time")?.dateTime ?? c.textContent).join("|"))`, &rows)
	oldest := s.Load().topo.Workers[0].Heartbeat.Tasks[30].Snapshot.UTC().Format("2006-01-02T15:04:05.000Z")
	want := []string{"seen|60|30 KiB|" + oldest + "|30|1 KiB|count", "count|435|2.93 KiB|" + oldest + "|30|100 B|count"}
	if !slices.Equal(rows, want) {
		t.Errorf("the steps are %q, want %q", rows, want)
	}
	tab.Until(fmt.Sprintf(`[...document.querySelectorAll(".tabs a")].map(a => a.textContent).join() === %q`, "Overview,Recoveries,State,Versions,Workers,Events"))
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
}
