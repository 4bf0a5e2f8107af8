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
	path := put(t, t.TempDir(), "in", mebibyte)
	must.Do(t, os.Truncate(path, 1<<40))
	if _, err := runRead(t, Read(format.Text(), path)); !errors.Is(err, ErrLongLine) {
		t.Errorf("got %.300v", err)
	}
}
