package csv

import (
	"context"
	"slices"

	"github.com/askback/askback/format/internal/folders"
)

// InFolders is called by a source of files before any other method. The header may then lack the folders' columns.
func (d *Decoder) InFolders(path string) {
	d.folders = folders.Of(d.value.Type(), "csv", path)
	for _, c := range d.folders {
		key := keyOf([]byte(c.Name))
		for _, f := range d.fields {
			if f.key == key {
				f.inFolder = c.Fits()
			} else if f.whole != nil && f.whole.key == key {
				f.whole.inFolder = c.Fits()
			}
		}
	}
}

// fillFromFolders sets the fields for which the table has no column.
func (d *Decoder) fillFromFolders(ctx context.Context) error {
	if !d.foldersChosen {
		d.foldersChosen = true
		d.folders = slices.DeleteFunc(d.folders, func(c *folders.Column) bool {
			key := keyOf([]byte(c.Name))
			isIt := func(f *field) bool { return f != nil && (f.key == key || f.whole != nil && f.whole.key == key) }
			return slices.ContainsFunc(d.columns, isIt)
		})
	}
	for _, c := range d.folders {
		if err := c.Set(ctx, d.value); err != nil {
			return err
		}
	}
	return nil
}
