//go:build linux

// Package disktest gives tests a small file system that they can fill and empty, and whose changes they can forbid.
//
//	disk := disktest.Mount(t, 8<<20)
//	free := disk.Fill(0)   // no byte is left
//	free()                 // there is room again
//	disk.Forbid(true)      // no file can be made, renamed or removed
//
// It is for system tests (package suite), and needs root, for it mounts a tmpfs.
package disktest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// A Disk is a file system of its own. Its methods belong to the test's goroutine.
type Disk struct {
	Dir string

	t testing.TB
}

// Mount makes a file system of so many bytes that ends with the test.
func Mount(t testing.TB, bytes int64) *Disk {
	t.Helper()
	suite.Uses(t, "a file system of its own")
	if os.Getuid() != 0 {
		suite.Lacks(t, "only root can mount a small file system: run this test as root")
	}
	d := &Disk{Dir: janitor.Dir(t, "askback-disk-"), t: t}
	if err := syscall.Mount("tmpfs", d.Dir, "tmpfs", 0, fmt.Sprint("size=", bytes)); err != nil {
		t.Fatalf("disktest: mount a tmpfs: %v", err)
	}
	janitor.After(t, `umount --lazy "$1"`, d.Dir)
	return d
}

// filler is the file that takes the room.
const filler = ".filler"

// Fill takes all room but leave bytes, and returns a function that gives it back. That may be repeated.
func (d *Disk) Fill(leave int64) (release func()) {
	d.t.Helper()
	name := filepath.Join(d.Dir, filler)
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must.Do(d.t, err)
	defer func() { _ = f.Close() }()
	page := make([]byte, 4096)
	// Most of it at once. If others write meanwhile and this fails, the loop takes what is left.
	if taken, err := f.Stat(); err == nil {
		_ = unix.Fallocate(int(f.Fd()), 0, taken.Size(), (d.Free()-leave-1<<20)&^4095)
	}
	for d.Free() > leave {
		if _, err := f.Write(page); errors.Is(err, syscall.ENOSPC) {
			break
		} else if err != nil {
			d.t.Fatalf("disktest: fill: %v", err)
		}
	}
	return func() {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			d.t.Errorf("disktest: %v", err)
		}
	}
}

// Shrink gives back so many bytes of those that Fill took.
func (d *Disk) Shrink(bytes int64) {
	d.t.Helper()
	name := filepath.Join(d.Dir, filler)
	taken, err := os.Stat(name)
	if err == nil {
		err = os.Truncate(name, taken.Size()-bytes)
	}
	must.Do(d.t, err)
}

// Free returns how many bytes are left.
func (d *Disk) Free() int64 {
	d.t.Helper()
	var s syscall.Statfs_t
	must.Do(d.t, syscall.Statfs(d.Dir, &s))
	return int64(s.Bavail) * s.Bsize
}

const immutable = 0x10 // FS_IMMUTABLE_FL of linux/fs.h

// Forbid keeps the directory from being changed, for root too: no file is made, renamed or removed in it. False allows it
// again.
func (d *Disk) Forbid(on bool) {
	d.t.Helper()
	f, err := os.Open(d.Dir)
	must.Do(d.t, err)
	defer func() { _ = f.Close() }()
	flags := 0
	if on {
		flags = immutable
	}
	if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flags); err != nil {
		d.t.Fatalf("disktest: forbid changes of %s: %v", d.Dir, err)
	}
}
