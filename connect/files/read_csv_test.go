package files_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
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

// The first row of a file without a header is a record, which only a terminal may show.
func TestMissingHeaderQuotesNoRecord(t *testing.T) {
	type login struct{ User, Password string }
	dir, top := t.TempDir(), stream.New("logins")
	drop(t, dir, "in", "ada,hunter2\n")
	stream.From(top, "in", files.Read(format.CSV[login](), dir))
	_, err := askback.Run(t.Context(), top)
	says(t, err, "no header with")
	says(t, failure.Reveal(err), "hunter2")
	if strings.Contains(err.Error(), "hunter2") {
		t.Error(err)
	}
}

func TestFormatFunctionWritesOneLine(t *testing.T) {
	top, plain := stream.New("lines"), files.Format(func(dst []byte, s string) []byte { return append(dst, s...) })
	texts := stream.From(top, "in", stream.Slice("thanks\nbob"))
	stream.To(texts, "out", files.Sink[string](filepath.Join(t.TempDir(), "out"), plain))
	_, err := askback.Run(t.Context(), top)
	says(t, err, "line break")
}
