package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

func TestReliancesExist(t *testing.T) {
	const root = "../../.."
	required := string(must.Get(os.ReadFile(filepath.Join(root, "go.mod"))))
	for _, r := range reliances {
		for _, module := range r.modules {
			if !strings.Contains(required, "\t"+module+" v") {
				t.Errorf("go.mod does not require %s", module)
			}
		}
		for _, pattern := range r.packages {
			_, err := os.Stat(filepath.Join(root, strings.TrimSuffix(pattern, "/...")))
			must.Do(t, err)
		}
	}
}

func TestRaisePassesOverWhatNeedsANewerGo(t *testing.T) {
	refusals := map[string]string{
		"a.invalid/m@upgrade": "go: a.invalid/m@v1.3.0 requires go >= 9.0 (running go 1.26.8; GOTOOLCHAIN=local)",
		"a.invalid/x@upgrade": "go: module a.invalid/x: not found",
	}
	var asked []string
	get := func(query string) (string, error) {
		asked = append(asked, query)
		if out, refused := refusals[query]; refused {
			return out, errors.New("exit status 1")
		}
		return "", nil
	}
	must.Do(t, raise("a.invalid/m", get))
	if want := []string{"a.invalid/m@upgrade", "a.invalid/m@<v1.3.0"}; !slices.Equal(asked, want) {
		t.Errorf("asked for %q, want %q", asked, want)
	}
	if raise("a.invalid/x", get) == nil {
		t.Error("a module that is not found is no error")
	}
}
