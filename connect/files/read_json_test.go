package files_test

import (
	"path/filepath"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

func TestReadRefusesMisspelledTag(t *testing.T) {
	type sale struct {
		ID     int `json:"id"`
		Amount int `json:"amuont"`
	}
	dir, top := t.TempDir(), stream.New("sales")
	drop(t, dir, "a", `{"id":1,"amount":2}`)
	sales := stream.From(top, "in", files.Read(format.JSON[sale](), dir))
	stream.To(sales, "out", files.Sink[sale](filepath.Join(t.TempDir(), "out")))
	_, err := askback.Run(t.Context(), top)
	says(t, err, "a:1", "`json:\"amount\"`")
}
