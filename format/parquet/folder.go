package parquet

import (
	"context"
	"reflect"
	"slices"

	"github.com/askback/askback/format/internal/folders"
	"github.com/askback/askback/internal/row"
)

// InFolders is called by a source of files before any other method. The file may then lack the folders' columns.
func (d *decoder) InFolders(path string) {
	if d.of.class == isMap {
		d.entries = map[string]any{}
		for name, value := range row.FolderColumns(path) {
			d.entries[name] = value
		}
		return
	}
	d.folders = folders.Of(d.of.t, "parquet", path)
	for _, c := range d.folders {
		for _, f := range d.of.parts {
			f.optional = f.optional || f.name == c.Name && c.Fits()
		}
	}
}

// preferColumns forgets the folders whose columns the file has.
func (d *decoder) preferColumns(root *node) {
	for _, n := range root.fields {
		delete(d.entries, n.name)
		d.folders = slices.DeleteFunc(d.folders, func(c *folders.Column) bool { return row.Alike(c.Name, n.name) })
	}
}

func (d *decoder) fillFromFolders(ctx context.Context, v reflect.Value) error {
	for _, c := range d.folders {
		if err := c.Set(ctx, v); err != nil {
			return err
		}
	}
	for name, value := range d.entries {
		v.Interface().(map[string]any)[name] = value
	}
	return nil
}
