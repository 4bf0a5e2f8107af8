package format

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// The shapes of what an any gets.
var (
	plainAny     = &plainShape{kind: reflect.Interface, size: unsafe.Sizeof(any(nil))}
	plainAnyList = &plainShape{kind: reflect.Slice, typ: reflect.TypeFor[[]any](), elem: plainAny}
	plainFloat   = &plainShape{kind: reflect.Float64}
)

// any reads a value as encoding/json reads it into an any. A number that may be rounded is not plain.
func (d *plainReader) any(i int) (v any, end int) {
	switch c, i := d.next(i); {
	case c == '"':
		var text string
		end = d.string(i, &text)
		return text, end
	case c == '{' && d.depth < d.maxDepth:
		d.depth++
		v, end = d.anyEntries(i + 1)
		d.depth--
		return v, end
	case c == '[':
		var list []any
		end = d.value(i, plainAnyList, unsafe.Pointer(&list))
		return list, end
	case c > '9' && d.has(i, "null"):
		return nil, i + len("null")
	case c > '9': // true, false, or not plain
		return c == 't', d.value(i, nil, nil)
	default:
		var x float64
		if end = d.number(i, plainFloat, unsafe.Pointer(&x)); math.Abs(x) >= 1<<53 {
			return nil, 0
		}
		return x, end
	}
}

func (d *plainReader) anyEntries(i int) (entries map[string]any, end int) {
	entries = map[string]any{}
	return entries, d.members(i, func(name string, i int) int {
		entries[name], i = d.any(i)
		return i
	})
}

// entries reads the members of an object into a new map.
func (d *plainReader) entries(i int, s *plainShape, p unsafe.Pointer) int {
	if s.typ == reflect.TypeFor[map[string]any]() {
		*(*map[string]any)(p), i = d.anyEntries(i)
		return i
	}
	to := reflect.NewAt(s.typ, p).Elem()
	to.Set(reflect.MakeMap(s.typ))
	key, value := reflect.New(s.typ.Key()).Elem(), reflect.New(s.elem.typ).Elem()
	return d.members(i, func(name string, i int) int {
		key.SetString(name)
		value.SetZero()
		i = d.value(i, s.elem, value.Addr().UnsafePointer())
		to.SetMapIndex(key, value)
		return i
	})
}

// members calls read with the name of each member of an object, and the index of its value.
func (d *plainReader) members(i int, read func(name string, i int) int) int {
	c, i := d.next(i)
	if c == '}' {
		return i + 1
	}
	for c == '"' {
		var name string
		end := d.string(i, &name)
		if c, i = d.next(end); end == 0 || c != ':' {
			return 0
		}
		end = read(name, i+1)
		c, i = d.next(end)
		switch {
		case end == 0 || c != '}' && c != ',':
			return 0
		case c == '}':
			return i + 1
		}
		c, i = d.next(i + 1)
	}
	return 0
}

// writeEntries appends a map that is not nil, in the order of its keys.
func (s *plainShape) writeEntries(dst []byte, p unsafe.Pointer, depth int) []byte {
	if s.typ == reflect.TypeFor[map[string]string]() {
		return plainTexts(dst, *(*map[string]string)(p))
	}
	type entry struct {
		key      string
		from, to int // of its text in dst
	}
	entries, start := make([]entry, 0, 16), len(dst)
	key, value := reflect.New(s.typ.Key()).Elem(), reflect.New(s.elem.typ).Elem()
	for it := reflect.NewAt(s.typ, p).Elem().MapRange(); it.Next(); {
		key.SetIterKey(it)
		value.SetIterValue(it)
		from := len(dst)
		if dst = plainQuote(append(dst, ','), key.String()); dst == nil {
			return nil
		}
		if dst = s.elem.write(append(dst, ':'), value.Addr().UnsafePointer(), depth); dst == nil {
			return nil
		}
		entries = append(entries, entry{key.String(), from, len(dst)})
	}
	if len(entries) == 0 {
		return append(dst, "{}"...)
	}
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	unsorted := len(dst)
	for _, e := range entries {
		dst = append(dst, dst[e.from:e.to]...)
	}
	dst = append(dst[:start], dst[unsorted:]...)
	dst[start] = '{' // in place of the first comma
	return append(dst, '}')
}

// plainTexts is writeEntries for the commonest type of map, without reflection.
func plainTexts(dst []byte, entries map[string]string) []byte {
	sorted := make([][2]string, 0, 16)
	for key, value := range entries {
		sorted = append(sorted, [2]string{key, value})
	}
	slices.SortFunc(sorted, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	dst = append(dst, '{')
	for i, e := range sorted {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst = plainQuote(dst, e[0]); dst == nil {
			return nil
		}
		if dst = plainQuote(append(dst, ':'), e[1]); dst == nil {
			return nil
		}
	}
	return append(dst, '}')
}
