package supervisor

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/secret"
	"github.com/askback/askback/internal/testkit/suite"
)

// keys makes the keys of the cluster's secrets.
func keys(t *testing.T) (seedFile, public string) {
	t.Helper()
	seed, public, err := secret.NewKeys()
	if err != nil {
		t.Fatal(err)
	}
	seedFile = filepath.Join(t.TempDir(), "secrets.seed")
	if err := os.WriteFile(seedFile, []byte(seed), 0o600); err != nil {
		t.Fatal(err)
	}
	return seedFile, public
}

// seal gives a record a secret, sealed for it.
func (s *site) seal(r *cluster.Record, public, value string) {
	s.Helper()
	var err error
	use := secret.Use{Topology: r.Instance.Name(), SHA256: r.Artefact.SHA256, Args: r.Args}
	if r.Sealed, err = secret.Seal(public, use, map[string][]byte{"db": []byte(value)}); err != nil {
		s.Fatal(err)
	}
}

// A worker gets the secrets of its topology by descriptor. They are in no file, argument, environment, event or heartbeat, and
// a record with a box that was copied from another one is not run.
func TestSecrets(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	seedFile, public := keys(t)
	stop := s.supervise(func(c *Config) { c.SecretsKey = seedFile })
	value := rand.Text() + "1" // no constant: the program itself is in the store
	r := s.record("words", "secretive", "db")
	s.seal(r, public, value)
	s.put(r)
	slot := slotOf(r)
	p := s.shows(slot, cluster.ProcessRunning, nil)
	got := s.testimony(slot, nil)
	if got.Secret != "27 bytes, the last of them 1" {
		t.Errorf("the worker has the secret %q", got.Secret)
	}
	for _, file := range []string{"cmdline", "environ"} {
		text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.PID), file))
		if err != nil || strings.Contains(string(text), value) {
			t.Errorf("%s holds the secret, or cannot be read: %v", file, err)
		}
	}

	t.Log("other secrets for the same program and arguments replace the process")
	s.seal(r, public, value+"2")
	s.put(r)
	s.testimony(slot, func(t *testimony) bool { return t.Secret == "28 bytes, the last of them 2" && t.PID != p.PID })

	stolen := s.record("thief", "secretive", "db")
	stolen.Placement[0].Slot, stolen.Sealed = 2, r.Sealed
	s.put(stolen)
	if p := s.shows(slotOf(stolen), cluster.ProcessFailed, nil); !strings.Contains(p.Error, "another topology") || p.PID != 0 {
		t.Errorf("a box that was copied from another record: %+v", p)
	}
	stop()
	s.within("nothing holds the secret", func() bool { return len(s.holding(value)) == 0 })
	for _, e := range s.published() {
		if strings.Contains(e.Text, value) {
			t.Errorf("an event shows the secret: %s", e.Text)
		}
	}

	t.Log("a supervisor without the key starts nothing that has secrets")
	s.supervise(nil)
	if p := s.shows(slot, cluster.ProcessWaiting, func(p cluster.Process) bool { return p.Error != "" }); !strings.Contains(p.Error, "--secrets-key") {
		t.Errorf("without the key: %+v", p)
	}
}

// holding returns the files of the site, the server's store among them, that hold a text.
func (s *site) holding(text string) (found []string) {
	for _, dir := range []string{s.dir, s.store} {
		_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return nil
			}
			if content, _ := os.ReadFile(path); strings.Contains(string(content), text) {
				found = append(found, path)
			}
			return nil
		})
	}
	return found
}
