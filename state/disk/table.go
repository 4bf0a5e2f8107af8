package disk

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A table is one file on the disk, however many of pebble's directories have it.
type table struct {
	// It is taken from the bytes on their way to the disk, so that a table which is damaged there
	// never becomes part of a base.
	content changelog.Content
	names   int // guarded by files.naming

	download func() error // nil unless the host lacked it; it waits for the first call
	local    atomic.Bool  // that has succeeded
}

// await returns when the table is on the disk, or cannot get there.
func (t *table) await() error {
	if t == nil || t.download == nil {
		return nil
	}
	return t.download()
}

func (t *table) onHost() bool { return t.download == nil || t.local.Load() }

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// onDisk returns where a table is.
func (f *files) onDisk(name string) string { return filepath.Join(f.home.own, path.Base(name)) }

// table returns nil for a name that is none.
func (f *files) table(name string) *table {
	known, _ := f.tables.Load(path.Base(name))
	t, _ := known.(*table)
	return t
}

// hold counts one more name of a table, and reports whether it still had one.
func (f *files) hold(t *table) bool {
	f.naming.Lock()
	defer f.naming.Unlock()
	if t == nil || t.names == 0 {
		return false
	}
	t.names++
	return true
}

// release counts one name less, and reports whether the table has another. If not, it is removed.
func (f *files) release(name string) (used bool) {
	t := f.table(name)
	if t == nil {
		return false
	}
	f.naming.Lock()
	t.names--
	used = t.names > 0
	if f.naming.Unlock(); !used {
		f.tables.Delete(path.Base(name))
		_ = os.Remove(f.onDisk(name)) // else it goes with its directory
	}
	return used
}
