package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/web"
)

// staged returns the page of a cluster that is played, with a key.
func staged(t *testing.T, edits ...func(*cluster.Description)) (c *standin.Cluster, page string) {
	t.Helper()
	c = standin.Start(t)
	d := standin.Description()
	d.Record.Submitted = time.Now().Add(-time.Hour)
	d.Workers[0].Heartbeat.Tasks[1].Emitted = 3_600_000
	for _, edit := range edits {
		edit(&d)
	}
	c.Answer("askback.api.view.describe", d)
	c.Answer("askback.api.view.explain", cluster.ExplainReply{})
	c.Answer("askback.api.view.list", cluster.ListReply{Leader: "m"})
	connect := func() (*client.Client, error) {
		return client.Dial(client.Options{Connection: natscluster.Connection{Servers: c.URL()}, Timeout: 30 * time.Second})
	}
	s, err := connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	pages := web.NewOperable(s, connect, "secret")
	t.Cleanup(pages.Close)
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)
	return c, server.URL + "/secret"
}

// A user kills, deactivates and rebalances a topology and restarts a task by clicks, after a question that names it. A refusal is shown with its
// reason, and the form stays.
func TestOperations(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	c, page := staged(t)
	tab := browser.Open(page)
	for _, o := range []struct{ verb, from, link, asks, fill, sent string }{
		{"deactivate", "", "Deactivate", "deactivate words?", "", `{"name":"words"}`},
		{"rebalance", "", "Rebalance", "rebalance words?", `document.querySelector("[name=workers]").value = 3`, `{"name":"words","workers":3}`},
		{"rebalance", "", "Rebalance", "rebalance words?", `document.querySelector("[name='tasks of count']").value = 4`, `{"name":"words","parallel":{"count":4},"nonce"`},
		{"restart", "/count", "Restart", "restart count.0 of words?", "", `{"name":"words","task":"count.0"`},
		{"kill", "", "Kill", "kill words?", `document.querySelector("[name=wait]").value = 7`, `{"name":"words","wait":7000000000}`},
	} {
		sent, answers := make(chan string, 2), make(chan any, 2)
		answers <- &cluster.RequestError{Code: cluster.CodeConflict, Text: "not <b>now</b>"}
		answers <- standin.Description().Record
		stop := c.Handle("askback.api.operate."+o.verb, func(m *nats.Msg) {
			sent <- string(m.Data)
			_ = m.RespondMsg(standin.Reply(m, <-answers))
		})
		tab.Go(page + "/topology/words" + o.from)
		tab.Eval(fmt.Sprintf(`[...document.querySelectorAll("main a")].find(a => a.textContent === %q).click()`, o.link), nil)
		tab.Until(fmt.Sprintf(`document.readyState === "complete" && document.querySelector("form") && document.querySelector("h1").textContent === %q`, o.asks))
		tab.Shoot(o.verb)
		if o.verb == "rebalance" && o.fill != "" { // it has the most fields
			tab.Audit()
		}
		tab.Eval(`document.querySelector("form button").click()`, nil)
		tab.Until(`document.querySelector("[role=alert]")?.textContent.includes("not <b>now</b>")`)
		<-sent
		tab.Eval(o.fill, nil)
		tab.Eval(`document.querySelector("form button").click()`, nil)
		tab.Until(`location.pathname === "/secret/topology/words" && document.readyState === "complete"`)
		if got := <-sent; !strings.HasPrefix(got, o.sent) { // each restart and rescale has a nonce
			t.Errorf("%s: the request is %s, want %s", o.verb, got, o.sent)
		}
		stop()
	}
	if all := tab.Complaints(); len(all) != 5 || strings.Contains(strings.Join(all, ""), "Security") { // the statuses of the refusals
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
}

// Another site, also one on another port of this machine, cannot have a browser send an operation, not even with the key. Nor does a request
// without the key reach a page.
func TestFromAnotherSite(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	c, page := staged(t)
	var mu sync.Mutex
	killed := 0
	c.AnswerEach("askback.api.operate.kill", func() any {
		mu.Lock()
		defer mu.Unlock()
		killed++
		return standin.Description().Record
	})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `<!DOCTYPE html><form method="post" action="%s/do/kill/words"><input name="wait" value="5"></form>`, page)
	}))
	defer other.Close()
	kill := page + "/do/kill/words"
	tab := browser.Open(other.URL)
	tab.Eval(fmt.Sprintf(`fetch(%q, {method: "POST", mode: "no-cors", body: new URLSearchParams({wait: "5"})}).then(() => 1, () => 1)`, kill), nil)
	tab.Eval(`document.forms[0].submit()`, nil)
	tab.Until(`document.body.innerText.includes("Another site has sent this request")`)
	for url, want := range map[string]int{strings.Replace(kill, "secret", "guess", 1): 403, strings.Replace(kill, "/secret", "", 1): 403, kill: 200} {
		r, err := http.PostForm(url, map[string][]string{"wait": {"5"}})
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("%s: status %d, want %d", url, r.StatusCode, want)
		}
	}
	http.DefaultClient.CloseIdleConnections()
	mu.Lock()
	defer mu.Unlock()
	if killed != 1 {
		t.Errorf("the topology was killed %d times, want once, by the user", killed)
	}
}

// Operations that come too fast, or make no sense, are refused before the cluster is asked.
func TestRefused(t *testing.T) {
	_, page := staged(t)
	post := func(verb string, form url.Values) int {
		t.Helper()
		r, err := http.PostForm(page+"/do/"+verb+"/words", form)
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		return r.StatusCode
	}
	for _, o := range []struct {
		verb string
		form url.Values
		want int
	}{
		{"kill", url.Values{"wait": {"-1"}}, 400}, {"kill", nil, 400}, {"restart", url.Values{"task": {"?"}}, 400}, {"rebalance", url.Values{"workers": {"many"}}, 400},
		{"rebalance", url.Values{"workers": {"7"}, "tasks of count": {"9"}}, 400}, {"explode", nil, 404},
	} {
		if status := post(o.verb, o.form); status != o.want {
			t.Errorf("%s %v: status %d, want %d", o.verb, o.form, status, o.want)
		}
	}
	status := 0
	for range 30 {
		status = post("kill", nil)
	}
	if status != http.StatusTooManyRequests {
		t.Errorf("the 36th operation has status %d", status)
	}
	http.DefaultClient.CloseIdleConnections()
}
