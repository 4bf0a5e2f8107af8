package web

import (
	"context"
	"mime"
	"net/http"
	"time"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/savepoint"
)

// save answers with a savepoint as a download. A form with a path would let whoever reaches the
// page write files as the process that serves it.
func (h *Page) save(ctx context.Context, w http.ResponseWriter, name string) error {
	d := &download{w: w, name: name + time.Now().UTC().Format("-20060102T150405Z") + ".savepoint"}
	limits := http.NewResponseController(w) // those of the server are for pages
	_, _ = limits.SetReadDeadline(time.Time{}), limits.SetWriteDeadline(time.Time{})
	err := h.saveTo(ctx, d, name)
	if err != nil && d.begun {
		panic(http.ErrAbortHandler) // so the browser does not take the file for whole
	}
	return err
}

func (h *Page) saveTo(ctx context.Context, d *download, name string) error {
	if local := h.states.local; local != nil {
		blocks, err := local.LocalSavepoint(name)
		if err == nil {
			_, err = savepoint.WriteTo(ctx, d, blocks)
		}
		return err
	}
	c, err := h.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	_, _, err = c.Savepoint(ctx, client.Saving{Name: name, File: savepoint.File("the download " + d.name), To: d})
	return err
}

// A download sends its header with its first bytes, so that an earlier error can be a page.
type download struct {
	w     http.ResponseWriter
	name  string
	begun bool
}

func (d *download) Write(b []byte) (int, error) {
	if !d.begun {
		d.begun = true
		d.w.Header().Set("Content-Type", "application/octet-stream")
		d.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": d.name}))
	}
	limits := http.NewResponseController(d.w)
	_ = limits.SetWriteDeadline(time.Now().Add(operationLimit)) // a local job may stand still meanwhile
	defer func() { _ = limits.SetWriteDeadline(time.Time{}) }()
	return d.w.Write(b)
}
