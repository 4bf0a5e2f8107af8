package files

import (
	"errors"
	"os"
	"testing"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

// The file is a sparse tebibyte without a line end, so a source that looks for one to its end is not done in time.
func TestFormOfALongLineIsNotSoughtToItsEnd(t *testing.T) {
	for _, head := range []string{mebibyte, "a\r" + mebibyte} {
		path := put(t, t.TempDir(), "in", head)
		must.Do(t, os.Truncate(path, 1<<40))
		if _, err := runRead(t, Read(format.Text(), path)); !errors.Is(err, ErrLongLine) {
			t.Errorf("Read: %.300v", err)
		}
		if _, err := next(t, opened(t, Spout(path), 0, 1)); !errors.Is(err, ErrLongLine) {
			t.Errorf("Spout: %.300v", err)
		}
		nowhere := func([]byte) int { return 0 }
		if _, err := next(t, opened(t, Spout(path).Cut(4, nowhere), 0, 1)); !errors.Is(err, ErrLongPiece) {
			t.Errorf("Cut: %.300v", err)
		}
	}
}
