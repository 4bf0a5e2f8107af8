package web_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/web"
)

func TestPagesShowWhereOrderEnds(t *testing.T) {
	s := big(2)
	spec := &s.topo.Record.Spec
	spec.Edges[0].Grouping, spec.Edges[0].EndsOrder, spec.Warnings = "shuffle", true, []string{"leave <Rebalance> out"}
	server := httptest.NewServer(web.New(s))
	defer server.Close()
	for want, path := range map[string]string{
		">order ends</text>":           "/topology/words",
		"leave &lt;Rebalance&gt; out":  "/topology/words",
		"<td>shuffle, order ends</td>": "/topology/words/count",
	} {
		answer := must.Get(http.Get(server.URL + path))
		page := string(must.Get(io.ReadAll(answer.Body)))
		if answer.Body.Close(); !strings.Contains(page, want) {
			t.Errorf("%s lacks %q", path, want)
		}
	}
}
