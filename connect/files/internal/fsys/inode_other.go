//go:build !unix && !windows

package fsys

import (
	"io/fs"
	"os"
)

func InodeOf(string, fs.FileInfo) Inode { return Inode{} }

func HasName(fs.FileInfo) bool { return false }

func changeTime(*os.File) int64 { return 0 }

// othersCanWrite does not know, so it assumes that they can.
func othersCanWrite(fs.FileInfo) bool { return true }
