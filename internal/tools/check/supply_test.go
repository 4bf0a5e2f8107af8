package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A database that cannot be read is reported, with the remedy.
func TestUnreadable(t *testing.T) {
	serve := func(status int) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/index/db.json" {
				status = http.StatusTeapot
			}
			w.WriteHeader(status)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	there, gone := t.TempDir(), httptest.NewServer(nil)
	gone.Close()
	for _, dir := range []string{"index", "index/modules.json"} {
		if err := os.Mkdir(filepath.Join(there, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for database, want := range map[string]string{
		serve(200): "", "file://" + there: "",
		serve(403): "403", gone.URL: "refused", "file:///nowhere": "not there", "https://\x00": "GOVULNDB",
	} {
		got := unreadable(t.Context(), database)
		if (got == "") != (want == "") || !strings.Contains(got, want) || got != "" && !strings.Contains(got, "GOVULNDB") {
			t.Errorf("%s: %q, want %q", database, got, want)
		}
	}
}
