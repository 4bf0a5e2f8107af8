package files_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestReadsPaddedCellsAndEmptyRows(t *testing.T) {
	type row struct {
		Name *string
		N    *int
	}
	dir, top := t.TempDir(), stream.New("export")
	drop(t, dir, "in", "name,n\n a,1\n,\n\" b\", 2\n")
	out := filepath.Join(t.TempDir(), "out")
	rows := stream.From(top, "in", files.Read(format.CSV[row](), dir))
	stream.To(rows, "out", files.Sink[row](out, files.JSON(), files.Single()))
	must.Get(askback.Run(t.Context(), top))
	if got := string(must.Get(os.ReadFile(out))); got != `{"Name":"a","N":1}`+"\n"+`{"Name":" b","N":2}`+"\n" {
		t.Errorf("got %s", got)
	}
}
