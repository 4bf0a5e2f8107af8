package cli

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/askback/askback/internal/web"
)

func TestServeHealth(t *testing.T) {
	all, printed := new(servers), new(strings.Builder)
	for _, address := range []string{"8080", "0.0.0.0:0", "example.com:80", "[::]:0"} {
		if _, err := serveHealth(address, all, printed); err == nil || !strings.Contains(err.Error(), "--http") {
			t.Errorf("%s: %v", address, err)
		}
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	if _, err := serveHealth(address, all, printed); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("an address in use: %v", err)
	}
	_ = free.Close()
	_, err = serveHealth(address, all, printed)
	if err != nil {
		t.Fatal(err)
	}
	_, page, _ := strings.Cut(strings.TrimSpace(printed.String()), address)
	for path, want := range map[string]int{
		"/livez": http.StatusOK, "/metrics": http.StatusOK, "/readyz": http.StatusServiceUnavailable,
		page: http.StatusOK, page + "nothing": http.StatusNotFound,
		"/": http.StatusForbidden, "/state/job": http.StatusForbidden, "/do/savepoint/job": http.StatusForbidden,
	} {
		r, err := http.Get("http://" + address + path)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		_ = r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("%s: status %d, want %d", path, r.StatusCode, want)
		}
	}
	all.close()
	if _, err := http.Get("http://" + address + "/livez"); err == nil {
		t.Error("it answers after the end")
	}
}

// uiKey sets the key of the web UI, and returns the path of its pages.
func uiKey(t *testing.T) string {
	const key = "0123456789abcdef"
	t.Setenv(web.KeyVariable, key)
	return "/" + key
}

func TestGivenKeyIsNotPrinted(t *testing.T) {
	key, all, printed := uiKey(t), new(servers), new(strings.Builder)
	defer all.close()
	if _, err := serveHealth("127.0.0.1:0", all, printed); err != nil || strings.Contains(printed.String(), key) {
		t.Errorf("%v: %s", err, printed)
	}
	t.Setenv(web.KeyVariable, "short")
	if _, err := serveHealth("127.0.0.1:0", all, printed); err == nil {
		t.Error("a short key is taken")
	}
}
