package jobs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// A browser reaches all parts of the page, and asks for nothing outside of its prefix.
func TestPageBelowAPrefix(t *testing.T) {
	suite.System(t)
	var health askback.Health
	startGuest(t, guestCounting("service", "k", 1), askback.WithHealth(&health)).counts("k", 0)
	behind := httptest.NewServer(health.Page())
	defer behind.Close()
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(behind.URL)))
	browser, root := browsertest.Start(t), "/debug/job/"+health.PageKey()

	for _, c := range []struct {
		name, pattern, open string
		handler             http.Handler
	}{
		{"no slash", "/debug/job", root, http.StripPrefix("/debug/job", health.Page())},
		{"slash", "/debug/job/", root + "/", http.StripPrefix("/debug/job/", health.Page())},
		{"proxy", "/debug/job/", root + "/", http.StripPrefix("/debug/job", proxy)},
		{"unclean path", "/debug/job/", root + "//", http.StripPrefix("/debug/job", health.Page())},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasPrefix(r.URL.Path, c.pattern) {
				t.Errorf("%s: the browser asks for %s", c.name, r.URL)
			}
			c.handler.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		tab := browser.Open(server.URL + c.open)
		works := func(path string) {
			t.Helper()
			tab.Until(fmt.Sprintf(`location.pathname === %q`, root+path))
			tab.Until(`document.styleSheets[0].cssRules.length > 0 && document.images[0].naturalWidth > 0`)
			var links []string
			tab.Eval(`[...document.querySelectorAll("a")].map(a => new URL(a.getAttribute("href"), location).pathname)`, &links)
			if slices.ContainsFunc(links, func(to string) bool { return !strings.HasPrefix(to, "/debug/job/") }) {
				t.Errorf("%s: %s links to %v", c.name, path, links)
			}
		}
		works("/")
		tab.Follow("h2 a", "service")
		works("/topology/service")
		tab.Until(`document.getElementById("live").textContent === "live"`)
		tab.Follow("tbody a", "count")
		works("/topology/service/count")
		tab.Follow("header a", "service")
		tab.Follow("#tab-state", "")
		tab.Follow("#lookup-form button", "Show")
		works("/topology/service")
		tab.Follow("#actions a", "Savepoint")
		works("/do/savepoint/service")
		var disposition string
		tab.Eval(`fetch(document.forms[0].action, {method: "POST"}).then(
			async answer => (await answer.blob(), answer.headers.get("Content-Disposition")))`, &disposition)
		if !strings.Contains(disposition, ".savepoint") {
			t.Errorf("%s: the download is %q", c.name, disposition)
		}
		if complaints := tab.Complaints(); len(complaints) > 0 {
			t.Errorf("%s: %v", c.name, complaints)
		}
		tab.Go("about:blank")
	}
}

func TestPageNeedsItsKey(t *testing.T) {
	var health askback.Health
	for _, page := range []http.Handler{health.Page(), health.PageFor(nil)} {
		server := httptest.NewServer(page)
		t.Cleanup(server.Close)
		for path, want := range map[string]int{
			"/": http.StatusForbidden, "/state/job": http.StatusForbidden, "/" + health.PageKey() + "/": http.StatusOK,
		} {
			answer := must.Get(server.Client().Get(server.URL + path))
			must.Do(t, answer.Body.Close())
			if answer.StatusCode != want {
				t.Errorf("%s: status %d, want %d", path, answer.StatusCode, want)
			}
		}
	}
}

func TestWhoSeesThePage(t *testing.T) {
	var health askback.Health
	admins := health.PageFor(func(r *http.Request) bool { return r.Header.Get("Role") == "admin" })
	for _, c := range []struct {
		name       string
		page       http.Handler
		role, site string
		want       int
	}{
		{"Page", health.Page(), "admin", "same-origin", http.StatusForbidden},
		{"no rule", health.PageFor(nil), "admin", "same-origin", http.StatusForbidden},
		{"allowed", admins, "admin", "same-origin", http.StatusOK},
		{"not allowed", admins, "guest", "same-origin", http.StatusForbidden},
		{"from another site", admins, "admin", "cross-site", http.StatusForbidden},
	} {
		r := httptest.NewRequest(http.MethodGet, "https://service.example/", nil)
		r.Header.Set("Role", c.role)
		r.Header.Set("Sec-Fetch-Site", c.site)
		w := httptest.NewRecorder()
		c.page.ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%s: status %d, want %d", c.name, w.Code, c.want)
		}
	}
}
