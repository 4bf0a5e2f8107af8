package wordcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A file that cannot be made is found before anything is counted, and one that can is not there yet.
func TestOutIsTriedFirst(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "nothing", "counts")
	if err := run(t.Context(), nil, &settings{out: path}); err == nil || !strings.Contains(err.Error(), "-out "+path+": no such file") {
		t.Errorf("no directory: %v", err)
	}
	if err := tryOut(dir); err == nil {
		t.Error("a directory is taken for a file")
	}
	if err := tryOut(filepath.Join(dir, "counts")); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
