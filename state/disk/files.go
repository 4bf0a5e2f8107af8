package disk

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/askback/askback/internal/keyed/changelog"
)

// files is the file system that pebble sees. Only tables are on the disk. All else is in memory,
// with an empty file for each table: pebble cannot go on after a failed write of its manifest, and
// no directory is ever opened again. For that reason nothing is synced either.
type files struct {
	vfs.FS
	home *home
	wake func() // may be nil

	tables sync.Map // by the last part of their names
	naming sync.Mutex

	err            atomic.Pointer[error]
	failed, closed chan struct{}
}

// liveDir is pebble's directory among the files.
const liveDir = "live"

func newFiles(h *home, wake func()) *files {
	return &files{FS: vfs.NewMem(), home: h, wake: wake, failed: make(chan struct{}), closed: make(chan struct{})}
}

// local returns the error for a fault in a task's directory.
func local(dir string, err error) error {
	return fmt.Errorf("%w: %w: see that %s can be written, and that its disk is sound and has room", changelog.ErrLocal, err, cmp.Or(dir, os.TempDir()))
}

// fail ends the use of the engine by a fault of the disk, unless err is nil.
func (f *files) fail(err error) {
	if err != nil && f.fault() == nil {
		f.home.pool.distrust()
		f.end(local(f.home.dir, err))
	}
}

// end ends it for any reason.
func (f *files) end(err error) {
	if err != nil && f.err.CompareAndSwap(nil, new(err)) {
		if close(f.failed); f.wake != nil {
			f.wake()
		}
	}
}

// check is fail, and returns the first fault if err is one.
func (f *files) check(err error) error {
	if err == nil {
		return nil
	}
	f.fail(err)
	return f.fault()
}

func (f *files) fault() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (f *files) close() {
	f.end(local(f.home.dir, os.ErrClosed))
	close(f.closed)
}

// put makes a file in memory.
func (f *files) put(name string, data []byte) error {
	file, err := f.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// refuse returns the fault, if there is one, after a pause: pebble would try again at once.
func (f *files) refuse() error {
	err := f.fault()
	if err != nil {
		select {
		case <-f.closed:
		case <-time.After(100 * time.Millisecond):
		}
	}
	return err
}

func (f *files) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !isTable(name) {
		return f.FS.Create(name, category)
	}
	if err := f.refuse(); err != nil {
		return nil, err
	}
	if err := f.put(name, nil); err != nil {
		return nil, err
	}
	t := &table{names: 1}
	f.tables.Store(path.Base(name), t)
	file, err := vfs.Default.Create(f.onDisk(name), category)
	if err != nil {
		return nil, f.check(err)
	}
	return &newTable{File: file, fs: f, of: t, name: name, sum: xxhash.New(), out: bufio.NewWriterSize(file, 128<<10)}, nil
}

func (f *files) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if !isTable(name) {
		return f.FS.Open(name, opts...)
	}
	if err := f.refuse(); err != nil {
		return nil, err
	}
	if err := f.table(name).await(); err != nil {
		return nil, err
	}
	file, err := vfs.Default.Open(f.onDisk(name), opts...)
	return file, f.check(err)
}

func (f *files) Stat(name string) (vfs.FileInfo, error) {
	if !isTable(name) {
		return f.FS.Stat(name)
	}
	return vfs.Default.Stat(f.onDisk(name)) // pebble also asks for tables that it is removing
}

func (f *files) Link(from, to string) error {
	err := f.FS.Link(from, to)
	if err == nil && isTable(from) {
		f.hold(f.table(from))
	}
	return err
}

func (f *files) Remove(name string) error {
	err := f.FS.Remove(name)
	if err == nil && isTable(name) {
		f.release(name)
	}
	return err
}

func (f *files) RemoveAll(dir string) error {
	names, err := f.List(dir)
	for _, name := range names {
		err = errors.Join(err, f.Remove(path.Join(dir, name)))
	}
	return errors.Join(err, f.FS.RemoveAll(dir))
}

// A newTable is one that pebble writes, from front to back.
type newTable struct {
	vfs.File
	fs   *files
	of   *table
	name string
	size int64
	out  *bufio.Writer // pebble alone would call the system for each block
	sum  *xxhash.Digest
}

func (t *newTable) Write(p []byte) (int, error) {
	if err := t.fs.fault(); err != nil {
		return 0, err
	}
	_, _ = t.sum.Write(p) // it never fails
	n, err := t.out.Write(p)
	t.size += int64(n)
	return n, t.fs.check(err)
}

func (t *newTable) Close() error {
	t.of.content = changelog.Content{Name: path.Base(t.name), Size: t.size, Sum: t.sum.Sum64()}
	return t.fs.check(cmp.Or(t.out.Flush(), t.File.Close()))
}

func (*newTable) Sync() error                { return nil }
func (*newTable) SyncData() error            { return nil }
func (*newTable) SyncTo(int64) (bool, error) { return true, nil }
