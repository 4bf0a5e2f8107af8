package web_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/web"
)

func TestVersions(t *testing.T) {
	suite.System(t)
	s, now := big(1), time.Now()
	r := &s.topo.Record
	r.Artefact.SHA256, r.Artefact.Size, r.Args = strings.Repeat("b2", 32), 31<<20, []string{"--rate", "100"}
	r.Previous = new(cluster.Previous)
	r.Previous.Artefact.SHA256, r.Previous.Artefact.Size = strings.Repeat("a1", 32), 30<<20
	r.Handover = &cluster.Handover{Kind: cluster.ForRescale, Since: now, Doing: "the new tasks load the state"}
	r.Handovers = []cluster.HandoverResult{
		{Kind: cluster.ForUpgrade, At: now.Add(-time.Hour), Program: strings.Repeat("c3", 32), Failed: hostile},
		{Kind: cluster.ForSavepoint, At: now.Add(-time.Minute), By: "ada", Detail: "words.savepoint", Pause: 20 * time.Millisecond},
		{Kind: cluster.ForUpgrade, At: now, By: "ada", Program: r.Artefact.SHA256, Detail: "kept count", Pause: 80 * time.Millisecond},
	}
	server := httptest.NewServer(web.New(s))
	defer server.Close()
	tab := browsertest.Start(t).Open(server.URL + "/topology/words?tab=versions")
	for selector, want := range map[string]string{
		".problems.back":             "rescale under way.*the new tasks load the state",
		"[aria-labelledby=programs]": "present.*b2b2.*--rate 100.*rollback.*a1a1", "[aria-labelledby=savepoints]": "20 ms.*ada.*words.savepoint",
		"[aria-labelledby=changes]": "upgrade.*b2b2.*kept count.*c3c3.*failed.*<img src=x",
	} {
		tab.Until(`/` + want + `/s.test(document.querySelector("` + selector + `").textContent) && !window.ran`)
	}
	tab.Shoot("versions")
}

// State is read with the role operate, and only for who knows the key of the page.
func TestStateNeedsKeyAndRole(t *testing.T) {
	c, page := staged(t)
	c.Answer("askback.api.operate.state", inspect.Answer{Steps: []savepoint.Step{{Name: "count", Tasks: 3}}})
	for url, want := range map[string]string{
		page + "/state/words": `{"steps":[{"name":"count"`, strings.TrimSuffix(page, "secret") + "other/state/words": "Open the whole address",
	} {
		answer := must.Get(http.Get(url))
		if got := string(must.Get(io.ReadAll(answer.Body))); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", url, got)
		}
		must.Do(t, answer.Body.Close())
	}
	http.DefaultClient.CloseIdleConnections()
	shown := httptest.NewServer(web.New(big(1)))
	defer shown.Close()
	answer := must.Get(shown.Client().Get(shown.URL + "/state/words"))
	if must.Do(t, answer.Body.Close()); answer.StatusCode != http.StatusNotFound {
		t.Errorf("a page that only shows answers %s", answer.Status)
	}
}
