package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/spout"
)

var (
	// ErrNoFiles is returned by Open and Total when a pattern names no regular file.
	ErrNoFiles = failure.New(failure.Setting, "no files")
	// ErrChanged is returned by Seek and by Next when a file that is still to be read is gone, has become shorter, or has
	// other content than when it was listed. Such input cannot be replayed. Read fails with it likewise, and
	// Follow when a file with unread records is gone.
	ErrChanged = failure.New(failure.InputGone, "input files have changed")
	// ErrContent is returned by Next for an archive of a format that is not supported, and for compressed or encoded text
	// that is damaged or cut short.
	ErrContent = failure.New(failure.Unknown, "file cannot be read as text")
	// ErrLongLine is returned by Next for a line longer than MaxLine, when Cut is not given. For Read and Follow it
	// is the cause of a record longer than MaxRecord.
	ErrLongLine = scan.ErrLongLine
	// ErrLongPiece is returned by Next when a line cannot be cut within MaxPiece bytes.
	ErrLongPiece = errors.New("line cannot be cut")
	// ErrLost is returned by a sink when a staged file that the snapshot counts on is missing, or is shorter: it was
	// deleted, or the task was moved to a machine that does not share the directory.
	ErrLost = errors.New("staged output is lost")
)

// The remedies for input that is gone. None gives up the state of another step.
const (
	ifReplayed = "; if a replay needs its records, also " + reading.Restore
	putBack    = "put it back, or leave it out with Exclude" + ifReplayed
	listAnew   = reading.Restore + " with --drop-state and the source's name: it then reads all its files from their start, so Exclude those that have counted"
)

// outage marks an error of the file system as the outside's fault, unless it is of a kind that does not pass by itself: a
// file that does not exist or is of the wrong kind. Errors that no system call returned stay as they are.
func outage(err error) error {
	var number syscall.Errno
	if !errors.As(err, &number) {
		return err
	}
	switch number {
	case syscall.ENOENT, syscall.ENOTDIR, syscall.EISDIR, syscall.EEXIST, syscall.ENAMETOOLONG, syscall.EINVAL, syscall.ELOOP:
		return err
	}
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w for the user %s, as whom this process runs", err, userName())
	}
	return bolt.Outage(err)
}

// absent reports whether an error says that a path leads to no file.
func absent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP)
}

// userName returns the name of the user of this process, or its number.
func userName() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return strconv.Itoa(os.Geteuid())
}

// final marks an error of a source that no restart cures, which is any but an outage: a file that is not there does not come by
// itself, and a line that is too long stays so.
func final(err error) error {
	if err == nil || err == io.EOF || errors.Is(err, spout.ErrIdle) || bolt.IsOutage(err) {
		return err
	}
	return bolt.Permanent(err)
}
