package auth_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
)

// Each step can be repeated, none can be left out, and Kubernetes takes the Secrets for those of the same cluster.
func TestRotationSteps(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "keys")
	var o auth.Options
	must.Do(t, auth.Release{Namespace: "streams", Name: "askback"}.Fit(&o, 1, 1))
	must.Get(auth.Init(dir, o))
	secretTypes := func() []string {
		return regexp.MustCompile(`"type":"[^"]+"`).FindAllString(string(must.Get(auth.Secrets(dir))), -1)
	}
	first := secretTypes()
	count := func(file, text string) int {
		return strings.Count(string(must.Get(os.ReadFile(filepath.Join(dir, file)))), text)
	}
	for _, key := range []auth.Key{auth.CA, auth.IssuerKey, auth.SecretsKey, auth.CA} {
		for _, step := range []struct {
			auth.Step
			refused bool
			keys    int
		}{
			{auth.Use, true, 1}, {auth.Add, false, 2}, {auth.Add, false, 2}, {auth.Retire, true, 2},
			{auth.Use, false, 2}, {auth.Use, false, 2}, {auth.Add, true, 2}, {auth.Retire, false, 1},
			{auth.Retire, false, 1},
		} {
			_, err := auth.Rotate(dir, key, step.Step)
			if errors.Is(err, auth.ErrStep) != step.refused || err != nil && !step.refused {
				t.Fatalf("%s %s: %v", key, step.Step, err)
			}
			keys := map[auth.Key]int{auth.CA: count("ca.pem", "BEGIN"), auth.SecretsKey: count("secrets.seed", "\n")}
			if got, ok := keys[key]; ok && got != step.keys {
				t.Errorf("%s %s: %d keys are accepted, want %d", key, step.Step, got, step.keys)
			}
			must.Get(auth.Renew(dir, auth.CertificateValidity))
			if now := secretTypes(); len(now) != 3 || !slices.Equal(now, first) {
				t.Fatalf("%s %s: the Secrets have the types %v, and had %v", key, step.Step, now, first)
			}
		}
	}
}

// An editor or a checkout may have changed the ends of the lines.
func TestOldAuthorityIsRetiredInAnyLayout(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "keys")
	var o auth.Options
	must.Do(t, auth.Release{Namespace: "streams", Name: "askback"}.Fit(&o, 1, 1))
	must.Get(auth.Init(dir, o))
	path := filepath.Join(dir, "ca.pem")
	read := func() string { return string(must.Get(os.ReadFile(path))) }
	must.Do(t, os.WriteFile(path, []byte(strings.ReplaceAll(read(), "\n", "\r\n")), 0o600))
	for _, step := range []auth.Step{auth.Add, auth.Use, auth.Retire} {
		must.Get(auth.Rotate(dir, auth.CA, step))
	}
	if n := strings.Count(read(), "BEGIN"); n != 1 {
		t.Errorf("%d authorities are accepted", n)
	}
	must.Get(auth.Renew(dir, auth.CertificateValidity))
}
