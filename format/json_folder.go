package format

import (
	"bytes"
	"context"
	"reflect"

	"github.com/askback/askback/format/internal/folders"
)

// A jsonFolder is a field that takes the value of a folder in the records that lack it.
type jsonFolder struct {
	*folders.Column
	key []byte // in quotes
}

// InFolders is called by a source of files before any other method.
func (d *jsonReader) InFolders(path string) {
	for _, c := range folders.Of(d.of, "json", path) {
		d.folders = append(d.folders, jsonFolder{c, []byte(`"` + c.Name + `"`)})
	}
}

// decodeInFolders is decode, after which the fields that the record lacks take the values of their folders.
func (d *jsonReader) decodeInFolders(ctx context.Context, record []byte, v any) error {
	if err := d.decode(ctx, record, v); err != nil || d.folders == nil {
		return err
	}
	into := reflect.ValueOf(v).Elem()
	for _, c := range d.folders {
		if !c.IsZeroIn(into) || jsonHasKey(record, c.key, d.wrappers) {
			continue
		}
		if err := c.Set(ctx, into); err != nil {
			return err
		}
	}
	return nil
}

// jsonHasKey reports whether a valid record has a member with a key, in any case, at the depth of its wrappers.
func jsonHasKey(record, key []byte, wrappers []string) bool {
	depth := 0
	for i := 0; i < len(record); i++ {
		switch record[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			start := i
			for i++; i < len(record) && record[i] != '"'; i++ {
				if record[i] == '\\' {
					i++
				}
			}
			end := min(i+1, len(record))
			isKey := bytes.HasPrefix(bytes.TrimLeft(record[end:], " \t\r\n"), []byte(":"))
			if isKey && depth == 1+len(wrappers) && bytes.EqualFold(record[start:end], key) {
				return true
			}
		}
	}
	return false
}
