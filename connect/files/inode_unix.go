//go:build unix

package files

import (
	"io/fs"
	"syscall"
)

func inodeOf(info fs.FileInfo) inode {
	if s, ok := info.Sys().(*syscall.Stat_t); ok && s.Ino != 0 {
		return inode{uint64(s.Dev), uint64(s.Ino)}
	}
	return inode{}
}
