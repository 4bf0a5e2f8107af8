package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// database returns where the vulnerabilities are listed.
func database() string { return cmp.Or(os.Getenv("GOVULNDB"), "https://vuln.go.dev") }

// vulnerabilities returns why the database cannot be read, or "".
func vulnerabilities(ctx context.Context) string { return unreadable(ctx, database()) }

func unreadable(ctx context.Context, database string) string {
	remedy := "set GOVULNDB to a mirror or to a copy, file:///path, of " + database
	at, err := url.Parse(database)
	if err != nil {
		return fmt.Sprintf("GOVULNDB: %v", err)
	}
	if at.Scheme == "file" {
		if _, err := os.Stat(filepath.Join(filepath.FromSlash(at.Path), "index", "modules.json")); err != nil {
			return fmt.Sprintf("the database of vulnerabilities is not there (%v): %s", err, remedy)
		}
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, at.JoinPath("index", "db.json").String(), nil)
	if err != nil {
		return fmt.Sprintf("GOVULNDB: %v", err)
	}
	answer, err := http.DefaultClient.Do(ask)
	if err == nil {
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s", answer.Status)
		}
	}
	if err != nil {
		return fmt.Sprintf("the database of vulnerabilities is not reachable (%v): %s", err, remedy)
	}
	return ""
}
