// Package filelock lets one owner at a time hold a file, until it lets go or its process ends.
//
// The system ties the lock to the open file, and a forked child shares all open files until it
// executes its program. So closing the file does not free the lock, and neither does the owner's
// death, while any goroutine is starting a process. Close therefore unlocks, and Take waits.
//
// Locks of fcntl are not inherited, but they would not exclude earlier releases, which use flock.
package filelock

import (
	"errors"
	"os"
	"time"
)

// Take counts its tries and not the time: a machine that stalls also stalls whoever is about to
// let go.
const (
	tries = 100
	pause = 20 * time.Millisecond
)

// A Lock is a file that is held.
type Lock struct{ *os.File }

// Try makes the file if need be, and locks it. It returns held if the file has another owner.
func Try(path string, held error) (*Lock, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := lock(f, held); err != nil {
		_ = f.Close()
		return nil, err
	}
	return &Lock{f}, nil
}

// Take is Try, repeated for two seconds: an owner that was killed a moment ago may not have ended
// yet, or may have left a child that has not executed.
func Take(path string, held error) (*Lock, error) {
	for try := 1; ; try++ {
		l, err := Try(path, held)
		if !errors.Is(err, held) || try == tries {
			return l, err
		}
		time.Sleep(pause)
	}
}

// Close frees the lock, if l is not nil. The file stays: removing it would let two owners lock two
// files of one name.
func (l *Lock) Close() error {
	if l == nil {
		return nil
	}
	return errors.Join(unlock(l.File), l.File.Close())
}
