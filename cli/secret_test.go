package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/suite"
)

// Secrets of a local run come from files, and of a cluster by descriptor; --secret-env sets a variable to one. None is in the
// arguments.
func TestSecrets(t *testing.T) {
	suite.System(t)
	file := filepath.Join(t.TempDir(), "zone")
	if err := os.WriteFile(file, []byte("hush\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := program(t, "own", "--plan", "--secret-file", "TEST_ZONE="+file, "--secret-env", "TEST_ZONE").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "of-eu-hush") {
		t.Errorf("a local run: %v\n%s", err, out)
	}
	describe := func(launch string, args ...string) (string, error) {
		c := program(t, "own", args...)
		c.Env = append(c.Env, cluster.RoleVariable+"=describe")
		in, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = in.Close() }()
		_, _ = w.WriteString(launch)
		_ = w.Close()
		c.ExtraFiles = []*os.File{in}
		out, err := c.CombinedOutput()
		return string(out), err
	}
	if out, err := describe(`{"secrets": {"TEST_ZONE": "aHVzaA=="}}`, "--secret-env", "TEST_ZONE"); err != nil || !strings.Contains(out, `"of-eu-hush"`) {
		t.Errorf("in a cluster: %v\n%s", err, out)
	}
	if out, err := describe(`{}`, "--secret-env", "TEST_ZONE"); err == nil || !strings.Contains(out, "--secret-file TEST_ZONE=PATH") {
		t.Errorf("in a cluster, without the secret: %v\n%s", err, out)
	}
	if out, err := describe(`{}`, "--secret-file", "TEST_ZONE="+file); err == nil || !strings.Contains(out, "does not count in a cluster") {
		t.Errorf("a file's name among the arguments of workers: %v\n%s", err, out)
	}
	for flag, want := range map[string]string{"--secret-file=x": "NAME=PATH", "--secret-env=a.b": "a.b", "--secret-env=ASKBACK_ROLE": "ASKBACK_ROLE", "--secret-env=NOT": "--secret-file NOT=PATH"} {
		if out, err := program(t, "own", "--plan", flag).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", flag, err, out)
		}
	}
}
