package stored

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/askback/askback/internal/base/atomicfile"
)

// Key names a stamp: in the metadata of a stream, as a file of a directory, and in the comment of
// a table. The stamp is the format in decimal; a later release may add text after a space.
const Key = "askback.format"

// unstamped is the newest format that a store without a stamp can have.
const unstamped = 1

// Metadata returns the metadata of a new stream: its stamp.
func Metadata() map[string]string { return map[string]string{Key: strconv.Itoa(Format)} }

// CheckStamp returns a NewerError if the stamp of what names a newer format. "" is no stamp.
func CheckStamp(what, stamp string) error {
	number := numberOf(stamp)
	if number == "" {
		return nil
	}
	format, err := strconv.Atoi(number)
	if err != nil || format < 0 {
		return fmt.Errorf("%s: its stamp %s is %.40q, want one number: the format that \"askback version\" "+
			"shows for the release that wrote the data, or 1 if it shows none", what, Key, stamp)
	}
	return Check(what, format)
}

// FormatOf returns the format of a stamp that CheckStamp has passed. That of format 0 is 1.
func FormatOf(stamp string) int {
	format, _ := strconv.Atoi(numberOf(stamp))
	return max(format, unstamped)
}

func numberOf(stamp string) string {
	number, _, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(stamp, "\ufeff")), " ")
	return number
}

// CheckDir returns a NewerError if a directory has a newer format. It writes nothing, and a
// directory that does not exist passes.
func CheckDir(dir string) error {
	_, err := readDir(dir)
	return err
}

func readDir(dir string) (stamp string, err error) {
	text, err := os.ReadFile(filepath.Join(dir, Key))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("read the format of directory %s: %w", dir, err)
	}
	err = CheckStamp("directory "+dir, string(text))
	if err != nil && !errors.As(err, new(*NewerError)) { // the log has a stamp of its own
		err = fmt.Errorf("%w; or delete %s, which the next start writes again", err, filepath.Join(dir, Key))
	}
	return strings.TrimSpace(string(text)), err
}

// HasStamp reports whether a directory has a stamp that this program accepts.
func HasStamp(dir string) bool {
	stamp, err := readDir(dir)
	return err == nil && stamp != ""
}

// StampDir checks a directory as CheckDir does, and stamps it. The caller holds the directory's
// lock, and calls CheckDir before it makes the lock's file.
func StampDir(dir string) error {
	stamp, err := readDir(dir)
	if err != nil || FormatOf(stamp) == Format {
		return err
	}
	if err := atomicfile.Write(filepath.Join(dir, Key), fmt.Appendln(nil, Format), 0o644); err != nil {
		return fmt.Errorf("note the format of directory %s: %w", dir, err)
	}
	return nil
}
