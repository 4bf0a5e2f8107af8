package fields

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored"
)

// A call may make a value from a setting: a ring with as many slots as the setting says, or a struct with a copy of it.
// Restored under another setting, such a value would bring the old one back. Save therefore notes the settings that
// saved values seem to be made from, and Restore refuses those values if the setting has changed.

// A setting is a field of the baseline that holds a boolean, a number or a string, outside of any list or map.
type setting struct {
	name string
	leaf []byte
	size int // its value, if it is an integer above 1
}

func newSetting(name string, v reflect.Value, leaf []byte) setting {
	s := setting{name: name, leaf: leaf}
	switch {
	case v.CanInt() && v.Int() > 1:
		s.size = int(v.Int())
	case v.CanUint() && v.Uint() > 1:
		s.size = int(v.Uint())
	}
	return s
}

// A kind is all saved values of one type in fields of one name.
type kind struct {
	field string
	*info
}

// common is what all values of a kind have in common.
type common struct {
	size int    // of slices without spare room; 0 if they differ
	leaf []byte // of scalars; nil if they differ
}

// kind returns that of the value which is being written.
func (e *encoder) kind(t *info) kind {
	if len(e.at) == 0 {
		return kind{"", t}
	}
	return kind{e.at[len(e.at)-1], t}
}

// noteSize notes a slice that a call has made. One that grows by append has spare room, and fits any setting.
func (e *encoder) noteSize(v reflect.Value, t *info) {
	k, size := e.kind(t), v.Len()
	if was, known := e.kinds[k]; size != v.Cap() || known && was.size != size {
		size = 0
	}
	e.kinds[k] = common{size: size}
}

// noteCopy notes a regular expression, or a field that has the name of one of the factory's settings.
func (e *encoder) noteCopy(t *info, leaf []byte) {
	k := e.kind(t)
	if was, known := e.kinds[k]; !known {
		e.kinds[k] = common{leaf: bytes.Clone(leaf)}
	} else if !bytes.Equal(was.leaf, leaf) {
		e.kinds[k] = common{}
	}
}

// madeFrom reports whether the values of a kind seem to be made from the setting.
func (c common) madeFrom(s setting, k kind) bool {
	mayCopy := k.Type == regexpType || strings.EqualFold(k.field, s.name)
	return s.size > 0 && c.size == s.size || mayCopy && bytes.Equal(c.leaf, s.leaf)
}

// appendSettings appends the settings that the written values seem to be made from.
func (e *encoder) appendSettings(data []byte) []byte {
	found := map[string]bool{}
	for k, c := range e.kinds {
		for path, s := range e.settings {
			if c.madeFrom(s, k) {
				found[string(stored.AppendText(stored.AppendText(stored.AppendText(nil, k.field), path), s.leaf))] = true
			}
		}
	}
	data = binary.AppendUvarint(data, uint64(len(found)))
	for _, entry := range slices.Sorted(maps.Keys(found)) {
		data = append(data, entry...)
	}
	return data
}

// readSettings reverses appendSettings. It notes the fields whose settings have changed.
func (d *decoder) readSettings(r *stored.Reader) {
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		field, path, leaf := string(r.Text()), r.Text(), r.Text()
		if now, ok := d.settings[string(path)]; ok && !bytes.Equal(now.leaf, leaf) {
			d.outdated[field] = now.name
		}
	}
}

// checkSetting refuses the saved values of a field that were made from a setting which has changed.
func (d *decoder) checkSetting(field string) {
	if name, changed := d.outdated[field]; changed {
		d.fail(fmt.Errorf("holds values that have the size or the value of the setting %s, and that has changed "+
			"(if your code copes with the old ones, tag %[1]s `askback:\"transient\"`)", name))
	}
}
