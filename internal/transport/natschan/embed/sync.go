package embed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/askback/askback/internal/base/dirsync"
)

// ErrDisk occurs when the disk has failed a sync. The system may have dropped what it could not write, so that a
// later sync would succeed and prove nothing. Therefore all later ones fail too.
var ErrDisk = errors.New("the disk has failed to store what was written: repair or replace it, and start again")

// Sync returns when all that the server has acknowledged is on the disk. The server has no request for that.
func (s *Server) Sync() error {
	if s.temp {
		return nil
	}
	s.syncReplacedFiles() // of the streams that were made since the last call
	err := filepath.WalkDir(filepath.Join(s.dir, "jetstream"), func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return s.syncFile(nil, err)
		case d.Type().IsRegular():
			return s.syncFile(os.OpenFile(path, os.O_WRONLY, 0))
		case d.IsDir():
			return s.syncFile(dirsync.Open(path))
		}
		return nil
	})
	if err == nil {
		err = s.syncFile(dirsync.Open(s.dir))
	}
	return s.syncError(err)
}

// syncFile syncs and closes the result of an Open. It is no error if the server has removed the file meanwhile.
func (s *Server) syncFile(f *os.File, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		s.diskFailure.CompareAndSwap(nil, new(fmt.Errorf("%w: %w", err, ErrDisk)))
	}
	return f.Close()
}

// syncError returns the outcome of a sync.
func (s *Server) syncError(err error) error {
	if failure := s.diskFailure.Load(); failure != nil {
		err = *failure
	}
	if err != nil {
		return fmt.Errorf("sync the store %s: %w", s.dir, err)
	}
	return nil
}
