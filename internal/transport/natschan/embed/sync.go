package embed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/askback/askback/internal/base/dirsync"
)

// Sync returns when all that the server has acknowledged is on the disk. The server has no request for that.
func (s *Server) Sync() error {
	if s.temp {
		return nil
	}
	err := filepath.WalkDir(filepath.Join(s.dir, "jetstream"), func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.Type().IsRegular():
			err = syncOpened(os.OpenFile(path, os.O_WRONLY, 0))
		case d.IsDir():
			err = dirsync.Sync(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the server has removed it meanwhile
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("sync the store %s: %w", s.dir, err)
	}
	return nil
}

func syncOpened(f *os.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
