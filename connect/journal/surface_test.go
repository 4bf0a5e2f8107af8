package journal_test

import (
	"flag"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

// The journal has no mux and no type for its answers, so the list holds what it does with requests.
func TestSurface(t *testing.T) {
	const token = "0123456789abcdef"
	const bearer, line = "Authorization: Bearer " + token, "{}\n"
	nc, _ := fixture(t)
	j := open(t, nc, journal.Options{MaxBody: 100, Timeout: time.Minute})
	url := serve(t, j, journal.ServerOptions{Token: token})
	l := surface.New(t)
	try := func(meaning, path, body string, headers ...string) {
		answer, text := post(t, url+path, body, headers...)
		l.Add("route POST %s: %s: %d", path, meaning, answer.StatusCode)
		if answer.StatusCode == http.StatusOK {
			l.Sample("journal, "+meaning, []byte(text))
		}
	}
	try("stored", "/", line, bearer)
	try("stored", "/TOPIC", line, bearer, "Idempotency-Key: k")
	try("the same Idempotency-Key again", "/TOPIC", line, bearer, "Idempotency-Key: k")
	try("no token", "/", line)
	try("from a web page", "/", line, bearer, "Origin: null")
	try("invalid topic", "/a.b", line, bearer)
	try("invalid line", "/", "{\n", bearer)
	try("too large", "/", strings.Repeat(line, 100), bearer)
	l.Check()
}
