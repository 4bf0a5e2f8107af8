//go:build unix

package fsys

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// InodeOf returns a file's inode, or the zero value.
func InodeOf(_ string, info fs.FileInfo) Inode {
	if s, ok := info.Sys().(*syscall.Stat_t); ok && s.Ino != 0 {
		return Inode{uint64(s.Dev), uint64(s.Ino)}
	}
	return Inode{}
}

// HasName reports whether an open file has not been deleted.
func HasName(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink > 0
}

// changeTime returns when a file's inode was last changed, in Unix ns; 0 if that is unknown.
func changeTime(f *os.File) int64 {
	var s unix.Stat_t
	if unix.Fstat(int(f.Fd()), &s) != nil {
		return 0
	}
	return s.Ctim.Nano()
}

// othersCanWrite reports whether another user than this one and root can make names in a directory. The group of root,
// and one that has the number of this user, count as having no other members.
func othersCanWrite(dir fs.FileInfo) bool {
	s, ok := dir.Sys().(*syscall.Stat_t)
	if !ok {
		return true
	}
	trusted := func(id uint32) bool { return id == 0 || int(id) == os.Geteuid() }
	mode := dir.Mode().Perm()
	return !trusted(s.Uid) || mode&0o002 != 0 || mode&0o020 != 0 && !trusted(s.Gid)
}
