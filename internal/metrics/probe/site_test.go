package probe_test

import (
	"net/http"
	"testing"

	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/testkit/must"
)

func TestProfilesRefuseOtherSites(t *testing.T) {
	nothing := http.NotFoundHandler()
	at, stop, err := probe.Serve(probe.Address{Listen: "127.0.0.1:0"}, probe.Handlers{Ready: nothing, Metrics: nothing})
	must.Do(t, err)
	defer stop()
	defer http.DefaultClient.CloseIdleConnections()
	for _, c := range []struct {
		header http.Header
		status int
	}{
		{http.Header{"Sec-Fetch-Site": {"cross-site"}}, http.StatusForbidden},
		{http.Header{"Sec-Fetch-Site": {"same-site"}}, http.StatusForbidden},
		{http.Header{"Sec-Fetch-Site": {"cross-site"}, "Sec-Fetch-Mode": {"navigate"}}, http.StatusForbidden},
		{http.Header{"Origin": {"https://other.example"}}, http.StatusForbidden},
		{http.Header{"Origin": {"null"}}, http.StatusForbidden},
		{http.Header{"Origin": {"http://" + at}}, http.StatusOK},
		{http.Header{"Sec-Fetch-Site": {"none"}}, http.StatusOK},
	} {
		r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at+probe.Profiles+"heap", nil))
		r.Header = c.header
		answer := must.Get(http.DefaultClient.Do(r))
		must.Do(t, answer.Body.Close())
		if answer.StatusCode != c.status {
			t.Errorf("%v: status %d, want %d", c.header, answer.StatusCode, c.status)
		}
	}
}
