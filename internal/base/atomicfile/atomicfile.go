// Package atomicfile replaces files so that readers see the old content or the new, also after a power cut.
//
// The content is staged in PATH.new, so a path has one writer at a time. The next write removes what a kill left there.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/askback/askback/internal/base/dirsync"
)

// Write replaces a file by one with the given content. The umask applies to mode.
func Write(path string, content []byte, mode fs.FileMode) error {
	return Fill(path, mode, func(file *os.File) error {
		_, err := file.Write(content)
		return err
	})
}

// Fill is Write for a content that a function writes.
func Fill(path string, mode fs.FileMode, fill func(*os.File) error) error {
	staged := path + ".new"
	_ = os.Remove(staged) // if it stays, OpenFile fails
	file, err := os.OpenFile(staged, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = errors.Join(fill(file), file.Sync(), file.Close())
	if err == nil {
		err = os.Rename(staged, path)
	}
	if err != nil {
		_ = os.Remove(staged)
		return err
	}
	err = dirsync.Sync(filepath.Dir(path))
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // some network and FUSE file systems cannot sync a directory
	}
	return err
}
