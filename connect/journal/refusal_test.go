package journal_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A watched is a hook with its metrics.
type watched struct {
	*hook
	health *askback.Health
}

func watch[T any](t *testing.T, source *journal.WebhookSource[T], options ...askback.Option) watched {
	health := new(askback.Health)
	return watched{startHook(t, source, append(options, askback.WithHealth(health))...), health}
}

func (w watched) metrics() string {
	page := httptest.NewRecorder()
	w.health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	return page.Body.String()
}

func (w watched) counts(reason string, n int) {
	w.t.Helper()
	want := fmt.Sprintf(`askback_task_refused_requests_total{operator="in",reason=%q,task="in.0",topology="hooks",worker=""} %d`+"\n", reason, n)
	w.until(want, func() bool { return strings.Contains(w.metrics(), want) })
}

func (w watched) warns(want bool) {
	w.t.Helper()
	w.until(fmt.Sprint("the warning is ", want), func() bool { return strings.Contains(w.metrics(), `kind="refused"`) == want })
}

// ask sends a request without a body, and returns its status.
func ask(t *testing.T, method, url string, headers ...string) int {
	t.Helper()
	r := must.Get(http.NewRequest(method, url, nil))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	answer, err := http.DefaultClient.Do(r)
	must.Do(t, err)
	must.Do(t, answer.Body.Close())
	return answer.StatusCode
}

func TestRefusedDeliveriesAreReported(t *testing.T) {
	t.Parallel()
	h := watch(t, events().GitHub([]byte("sample")))
	h.counts("unauthorized", 0) // so that the first one is an increase
	for range 50 {
		h.post(401, "", `{"N":1}`)
	}
	h.counts("anonymous", 50)
	h.warns(true)
	h.until("it is logged", func() bool { return strings.Contains(h.log, "Signature") })
	if h.finish(); strings.Count(h.log, "is refused") > 20 {
		t.Errorf("the log has no limit:\n%s", h.log)
	}
}

func TestScannerIsNoProblem(t *testing.T) {
	t.Parallel()
	const token = "Authorization: Bearer the-token-of-a-test"
	h := watch(t, events().Token("the-token-of-a-test"), askback.WithMaxRecord(1<<20))
	for i := range 30 {
		post(t, fmt.Sprint(h.url(), "/secret-path-", i), "a=1", "Authorization: Basic YTpi")
		ask(t, "PROPFIND", fmt.Sprint(h.url(), "/", i), token[:15]+"x")
	}
	h.counts("anonymous", 60)
	h.warns(false)
	h.post(401, "", "1", token+"-not")
	h.post(400, "", "{", token)
	h.post(413, "", gzipped(pushOf(2<<20).body()), token, "Content-Encoding: gzip")
	for _, reason := range []string{"unauthorized", "malformed", "too_large"} {
		h.counts(reason, 1)
	}
	h.warns(true)
	h.kill()
	h.post(200, "", `{"N":1}`, token)
	h.warns(false)
	h.counts("malformed", 1)
	if h.finish("{1 }"); strings.Contains(h.log, "secret-path") || strings.Contains(h.log, "the-token") {
		t.Errorf("the log has a secret:\n%s", h.log)
	}
}

func TestTextOfAuthenticateIsNotLogged(t *testing.T) {
	t.Parallel()
	h := watch(t, events().Authenticate(func(r *http.Request, _ []byte) error { return errors.New("not " + r.Header.Get("X-Signature")) }))
	h.post(401, "not hunter2", "1", "X-Signature: hunter2")
	h.counts("unauthorized", 1)
	if h.finish(); strings.Contains(h.log, "hunter2") || !strings.Contains(h.log, "Authenticate") {
		t.Errorf("the log is:\n%s", h.log)
	}
}

func TestUntrustedCertificateIsReported(t *testing.T) {
	t.Parallel()
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	h := watch(t, events().TLS(&tls.Config{Certificates: lender.TLS.Certificates}))
	addr := strings.TrimPrefix(h.url(), "http://")
	for range 3 {
		must.Do(t, must.Get(net.Dial("tcp", addr)).Close()) // a health check
		if _, err := tls.Dial("tcp", addr, nil); err == nil {
			t.Fatal("the certificate is trusted")
		}
	}
	h.counts("tls", 3)
	h.warns(true)
}

func TestHealthChecks(t *testing.T) {
	t.Parallel()
	server := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0", SyncAlways: true}))
	t.Cleanup(func() { _ = server.Stop() })
	const token = "the-token-of-a-test"
	h := watch(t, events().Token(token).Journal(journal.Options{MaxBytes: 4000, Window: time.Second}),
		askback.WithServer(server.URL()), askback.WithDurability(askback.Power))
	url := h.url()
	for _, request := range []string{"GET /healthz", "HEAD /healthz", "GET /healthz?from=monitor"} {
		if method, path, _ := strings.Cut(request, " "); ask(t, method, url+path, "Referer: http://monitor") != 200 {
			t.Errorf("%s fails", request)
		}
	}
	h.counts("anonymous", 0)
	// These may be deliveries, so their senders must not be told that all is well.
	others := []string{"GET /", "GET /readyz", "GET /hooks/healthz", "HEAD /hook", "OPTIONS /", "OPTIONS /healthz"}
	for _, request := range others {
		method, path, _ := strings.Cut(request, " ")
		if got := ask(t, method, url+path, "User-Agent: kube-probe/1.31", "Authorization: Bearer "+token); got != 405 {
			t.Errorf("%s: %d", request, got)
		}
	}
	if got := ask(t, "GET", url+"/healthz", "X-GitHub-Delivery: 1", "Authorization: Bearer "+token); got != 405 {
		t.Errorf("a redirected delivery: %d", got)
	}
	h.counts("stray", len(others)+1)
	for status := 200; status == 200; {
		answer, _ := post(t, url, `{"Kind":"`+strings.Repeat("x", 900)+`"}`, "Authorization: Bearer "+token)
		status = answer.StatusCode
	}
	h.counts("unavailable", 1)
	becomes := func(status int) {
		t.Helper()
		end := time.Now().Add(time.Minute)
		for ; ask(t, "GET", url+"/healthz") != status; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the check never gets %d", status)
			}
		}
	}
	becomes(503)
	becomes(200) // without a delivery: a load balancer would send none
	must.Do(t, server.Stop())
	becomes(503)
	all := must.Get(http.NewRequest("OPTIONS", url, nil)) // as HAProxy may ask
	all.URL.Opaque = "*"
	answer := must.Get(http.DefaultClient.Do(all))
	if must.Do(t, answer.Body.Close()); answer.StatusCode != 401 {
		t.Errorf("OPTIONS *: %s", answer.Status)
	}
}

// OpenSSL's alert about a certificate is not encrypted, so the server cannot read it.
func TestCertificateThatCurlRejects(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		suite.Lacks(t, "there is no curl on this machine: install Debian's package curl")
	}
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	h := watch(t, events().TLS(&tls.Config{Certificates: lender.TLS.Certificates}))
	for range 3 {
		if exec.Command("curl", "--noproxy", "*", "-d", "1", "https"+strings.TrimPrefix(h.url(), "http")).Run() == nil {
			t.Fatal("the certificate is trusted")
		}
	}
	h.counts("tls", 3)
	h.warns(true)
}

func TestLargeHeadersAreReported(t *testing.T) {
	t.Parallel()
	h := watch(t, events())
	h.post(200, "", `{"N":1}`, "X-Long: "+strings.Repeat("x", 17<<10))
	h.post(431, "20 KiB", `{"N":2}`, "X-Long: "+strings.Repeat("x", 30<<10))
	h.counts("too_large", 1)
	for _, request := range []string{"", "no request\r\n\r\n", "POST / HTTP/1.1\r\nX-Long: " + strings.Repeat("x", 200<<10)} {
		c := must.Get(net.Dial("tcp", strings.TrimPrefix(h.url(), "http://")))
		_, _ = c.Write([]byte(request)) // the server may have closed it
		must.Do(t, c.Close())
	}
	h.counts("stray", 2)
	if h.finish("{1 }"); !strings.Contains(h.log, "status 431") || strings.Count(h.log, "128 KiB") != 2 {
		t.Errorf("the log is:\n%s", h.log)
	}
}
