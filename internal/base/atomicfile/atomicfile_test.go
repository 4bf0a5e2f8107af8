package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

func expectOnly(t *testing.T, path, want string) {
	t.Helper()
	if got := must.Get(os.ReadFile(path)); string(got) != want {
		t.Errorf("the file holds %q, want %q", got, want)
	}
	if entries := must.Get(os.ReadDir(filepath.Dir(path))); len(entries) != 1 {
		t.Errorf("the directory holds %v", entries)
	}
}

func TestWriteIgnoresWhatAKillLeft(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must.Do(t, os.WriteFile(path, []byte("old"), 0o644))
	must.Do(t, os.WriteFile(path+".new", []byte("left by a kill"), 0o644))
	must.Do(t, Write(path, []byte("new"), 0o600))
	expectOnly(t, path, "new")
	if mode := must.Get(os.Stat(path)).Mode(); mode != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the mode is %v", mode)
	}
}

func TestFailedFillKeepsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must.Do(t, Write(path, []byte("old"), 0o600))
	errFull := errors.New("full")
	err := Fill(path, 0o600, func(file *os.File) error {
		must.Get(file.WriteString("half"))
		return errFull
	})
	if !errors.Is(err, errFull) {
		t.Errorf("the error is %v", err)
	}
	expectOnly(t, path, "old")
}
