package main

import (
	"bytes"
	"crypto/sha256"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// Two builds with -trimpath from two directories are the same, byte for byte.
func TestReproducible(t *testing.T) {
	suite.System(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("it builds the program twice")
	}
	root, err := filepath.Abs("../..")
	must.Do(t, err)
	var sums [][]byte
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "else", "where")} {
		copySource(t, root, dir)
		program := filepath.Join(t.TempDir(), "askback")
		cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", program, "./cmd/askback")
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		text, err := os.ReadFile(program)
		must.Do(t, err)
		if bytes.Contains(text, []byte(dir)) {
			t.Errorf("the program has its directory %s in it", dir)
		}
		sum := sha256.Sum256(text)
		sums = append(sums, sum[:])
	}
	if !bytes.Equal(sums[0], sums[1]) {
		t.Errorf("two builds differ: %x and %x", sums[0], sums[1])
	}
}

// copySource copies what a build reads.
func copySource(t *testing.T, from, to string) {
	t.Helper()
	must.Do(t, filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		at, err := filepath.Rel(from, path)
		switch {
		case err != nil:
			return err
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") && at != "." || d.Name() == "testdata"):
			return filepath.SkipDir
		case d.IsDir():
			return os.MkdirAll(filepath.Join(to, at), 0o755)
		case !d.Type().IsRegular() || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, at), text, 0o644)
	}))
}
