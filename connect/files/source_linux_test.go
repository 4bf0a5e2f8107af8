package files

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/testkit/must"
)

func TestFilesUnreadable(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "secret.txt")
	write(t, path, []byte("x\n"))
	must.Do(t, errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o755), os.Chmod(path, 0)))

	runtime.LockOSThread() // for good, so that the thread ends with the test
	if os.Geteuid() == 0 {
		_ = unix.Setfsuid(65534)
		defer func() { _ = unix.Setfsuid(0) }()
	}
	if _, err := os.ReadFile(path); err == nil {
		t.Skip("the user may read any file")
	}
	_, err := next(t, opened(t, Spout(path), 0, 1))
	if !errors.Is(err, os.ErrPermission) || !strings.Contains(err.Error(), path) {
		t.Fatalf("error %v, want one that names %s", err, path)
	}
}
