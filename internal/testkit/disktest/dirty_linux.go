package disktest

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Unsynced reports whether a file has pages that are only in memory, which a power cut loses.
func Unsynced(t testing.TB, path string) bool {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	var stat unix.Cachestat_t
	if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &stat, 0); err != nil {
		t.Skipf("there is no cachestat, which Linux has since 6.5: %v", err)
	}
	return stat.Dirty+stat.Writeback > 0
}

// NeedsDirtyPages skips a test unless Unsynced works in a directory.
func NeedsDirtyPages(t testing.TB, dir string) {
	t.Helper()
	probe := filepath.Join(dir, "probe")
	if err := os.WriteFile(probe, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Remove(probe) }()
	if !Unsynced(t, probe) {
		t.Skip("this file system shows no dirty pages")
	}
}
