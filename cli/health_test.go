package cli

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

func TestServeHealth(t *testing.T) {
	all := new(servers)
	for _, address := range []string{"8080", "0.0.0.0:0", "example.com:80", "[::]:0"} {
		if _, err := serveHealth(address, all); err == nil || !strings.Contains(err.Error(), "--http") {
			t.Errorf("%s: %v", address, err)
		}
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	if _, err := serveHealth(address, all); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("an address in use: %v", err)
	}
	_ = free.Close()
	_, err = serveHealth(address, all)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{"/livez": http.StatusOK, "/metrics": http.StatusOK, "/readyz": http.StatusServiceUnavailable, "/": http.StatusOK, "/nothing": http.StatusNotFound} {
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
