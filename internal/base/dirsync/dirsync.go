// Package dirsync opens directories whose names are to be made durable.
package dirsync

import (
	"errors"
	"os"
	"runtime"
)

// backupSemantics is FILE_FLAG_BACKUP_SEMANTICS, without which Windows opens no directory.
const backupSemantics = 0x02000000

// Open opens a directory for its method Sync. Windows syncs only what is open for writing, and Unix
// opens no directory for that.
func Open(dir string) (*os.File, error) {
	if runtime.GOOS == "windows" {
		return os.OpenFile(dir, os.O_WRONLY|backupSemantics, 0)
	}
	return os.Open(dir)
}

// Sync makes the names in a directory durable.
func Sync(dir string) error {
	file, err := Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
