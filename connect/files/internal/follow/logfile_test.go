//go:build unix

package follow

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/testkit/must"
)

// A later archive may get both the name and the inode of a deleted one. Overwriting a file has the same effect.
func TestArchiveWithAReusedInode(t *testing.T) {
	for _, later := range []string{"2\n", "a longer text\n"} {
		path := filepath.Join(t.TempDir(), "a.log.2.gz")
		must.Do(t, os.WriteFile(path, savedtest.Gzip([]byte("1\n")), 0o666))
		must.Do(t, os.Chtimes(path, time.Time{}, time.Unix(1_700_000_000, 0)))
		f := &LogFile{Stat: must.Get(fsys.StatFile(path)), path: path, real: path, of: new(fsys.Selection)}
		must.Do(t, f.probe(t.Context(), func([]byte) (string, bool) { return "", false }))
		must.Do(t, must.Get(f.openToRead()).Close())

		must.Do(t, os.WriteFile(path, savedtest.Gzip([]byte(later)), 0o666))
		if file, err := f.openToRead(); err != errMoved {
			file.Close()
			t.Errorf("the archive of %q is opened in place of the first, with the error %v", later, err)
		}
	}
}

// A later plain file may get the name and the inode too. It may grow, so only its time of birth tells it apart.
func TestPlainFileWithAReusedInode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.log")
	must.Do(t, os.WriteFile(path, []byte("banner\n"), 0o666))
	f := &LogFile{Stat: must.Get(fsys.StatFile(path)), path: path, real: path, of: new(fsys.Selection)}
	must.Do(t, f.probe(t.Context(), func([]byte) (string, bool) { return "", false }))

	must.Do(t, os.WriteFile(path, []byte("banner\n1\n"), 0o666))
	must.Do(t, must.Get(f.openToRead()).Close())

	f.Born-- // the survey saw an earlier file
	if file, err := f.openToRead(); err != errMoved {
		file.Close()
		t.Errorf("a later file is opened in place of the first, with the error %v", err)
	}
}
