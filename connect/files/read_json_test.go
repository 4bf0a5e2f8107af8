package files_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestReadWarnsOfMisspelledTag(t *testing.T) {
	type sale struct {
		ID     int `json:"id"`
		Amount int `json:"amuont"`
	}
	for _, records := range []int{1, 3, 1000} {
		dir, top := t.TempDir(), stream.New("sales")
		drop(t, dir, "a", strings.Repeat(`{"id":1,"amount":2}`+"\n", records))
		stream.To(stream.From(top, "in", files.Read(format.JSON[sale](), dir)), "out", files.Sink[sale](filepath.Join(t.TempDir(), "out")))
		var warned atomic.Int32
		must.Get(askback.Run(t.Context(), top, askback.OnEvent(func(e askback.Event) {
			if strings.Contains(fmt.Sprint(e), "`json:\"amount\"`") {
				warned.Add(1)
			}
		})))
		if warned.Load() != 1 {
			t.Errorf("%d records: %d warnings", records, warned.Load())
		}
	}
}
