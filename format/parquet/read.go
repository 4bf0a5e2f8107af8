package parquet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format/internal/folders"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
)

// A decoder reads the rows of one file into values.
type decoder struct {
	rowFile
	of    *field
	read  reader // nil before the header
	row   stored.Reader
	lost  error          // why the type is refused
	units *reading.Units // of the format

	assumesCalendar bool

	folders []*folders.Column // see folder.go
	entries map[string]any    // likewise, for a row that is a map

	root      *node
	leaves    []*node // nil once the first row of the file is decoded
	dated     []*node // those of another calendar
	allowance sizes.Allowance
}

// A reader sets a value, which is zero and addressable.
type reader func(r *stored.Reader, v reflect.Value) error

var errWhole = errors.New("the format Parquet reads only complete files, as files.Read and files.Watch give them: for messages choose another")

// Header implements format.FileDecoder. It compares the file's schema with the Go type.
func (d *decoder) Header(text []byte, atEnd bool) (int, error) {
	h, size, err := parseHeader(text, atEnd)
	if err == errNoHeader { // the source has not unpacked it
		return 0, errWhole
	} else if err != nil || size < 0 {
		return size, err
	}
	d.root, d.leaves = h.root, h.root.number(nil, "", 0, 0)
	d.dated = slices.DeleteFunc(slices.Clone(d.leaves), func(n *node) bool { return n.calendar == gregorian })
	h.root.share(&d.allowance)
	d.preferColumns(h.root)
	if d.read, err = planReader(h.root, d.of); err != nil {
		return 0, fmt.Errorf("it cannot be read as %v: %w", d.of.t, err)
	}
	return size, nil
}

func (d *decoder) decode(ctx context.Context, record []byte, v reflect.Value) error {
	if d.read == nil {
		return bolt.Permanent(errWhole)
	}
	if d.leaves != nil {
		if err := d.begin(ctx); err != nil {
			return bolt.Permanent(err)
		}
	}
	d.row = stored.Reader{B: record}
	d.allowance = sizes.AllowanceFor(len(record))
	v.SetZero()
	err := d.read(&d.row, v)
	if err == nil {
		err = d.fillFromFolders(ctx, v)
	}
	if err = cmp.Or(err, row.Refuse(ctx, d.checkDates())); err != nil || d.row.Done() {
		return err
	}
	return errRow
}

// begin precedes the first row. Only now the task is known, and its rules.
func (d *decoder) begin(ctx context.Context) error {
	if err := cmp.Or(row.Refuse(ctx, d.lost), d.noteUnits(ctx, d.root, "")); err != nil {
		return err
	}
	leaves := d.leaves
	d.leaves = nil
	if rules.FromContext(ctx).ParquetTagsGiveUnits() {
		for _, n := range leaves {
			n.count = count{}
		}
		read, err := planReader(d.root, d.of)
		if err == nil { // else the field has no unit in its tag, and that release has not read the file
			d.read = read
		}
	}
	return nil
}

// noteUnits tells the units of the columns below a node whose times or durations are read as bare numbers. The path has
// the names of the fields, since files may spell a column in several ways.
func (d *decoder) noteUnits(ctx context.Context, n *node, path string) (err error) {
	if n.bare && (n.count.measure == ofSpan || n.count.measure == ofInstant) {
		unit := [...]string{"seconds", "milliseconds", "microseconds", "nanoseconds"}[n.count.digits/3]
		bare := reading.Bare{Type: d.of.t.Name(), Path: path, Name: n.path, Unit: unit}
		err = d.units.Note(ctx, bare, "read it into a field of type "+n.advice()+", which converts each")
	}
	for _, part := range n.fields {
		if n.physical == physList {
			err = cmp.Or(err, d.noteUnits(ctx, part, path))
		} else {
			err = cmp.Or(err, d.noteUnits(ctx, part, path+"."+cmp.Or(part.field, part.name)))
		}
	}
	return err
}

func (n *node) errorf(format string, args ...any) error {
	return fmt.Errorf("column %s: %w", n.path, fmt.Errorf(format, args...))
}

func planReader(n *node, f *field) (reader, error) {
	read, err := planPresent(n, f)
	if !n.optional {
		return read, err
	}
	nillable := f.omits || slices.Contains([]class{isPointer, isList, isMap, isAny, isBytes}, f.class)
	remedy := fmt.Sprintf("make the field %s a pointer", f.path)
	if f.isKey {
		remedy = "read the map into a slice of structs, with a pointer for the key"
	} else if f.index == nil {
		remedy = fmt.Sprintf("give the field %s elements of type *%v", f.path, f.t)
	}
	return func(r *stored.Reader, v reflect.Value) error {
		if r.Byte() != 0 {
			return read(r, v)
		} else if !nillable {
			return n.errorf("it is NULL, which %v cannot hold: %s", f.t, remedy)
		}
		return nil
	}, err
}

// planPresent returns the reader of a value that is not NULL.
func planPresent(n *node, f *field) (reader, error) {
	switch {
	case n.logical == asNull:
		return func(*stored.Reader, reflect.Value) error {
			return n.errorf("it has a value, and its type allows only NULL")
		}, nil
	case f.class == isPointer && row.KindOf(f.t) == row.Null && n.spellsOutNull():
		group := &field{path: f.path, t: f.t, class: isStruct}
		if err := group.addMembers(false, nil); err != nil {
			return nil, err
		}
		return planStruct(n, group)
	case f.class == isPointer:
		read, err := planPresent(n, f.parts[0])
		size := int(f.parts[0].t.Size())
		return func(r *stored.Reader, v reflect.Value) error {
			if err := n.spend(size); err != nil {
				return err
			}
			return read(r, row.Fill(v))
		}, err
	case f.class == isAny:
		own := &field{path: f.path, t: n.goType()}
		_ = own.classify(false, nil) // each of these types fits
		read, err := planPresent(n, own)
		size := int(own.t.Size())
		return func(r *stored.Reader, v reflect.Value) error {
			if err := n.spend(size); err != nil {
				return err
			}
			x := reflect.New(own.t).Elem()
			err := read(r, x)
			v.Set(x)
			return err
		}, err
	case n.physical == physGroup && f.class == isStruct:
		return planStruct(n, f)
	case n.physical == physGroup && f.class == isMap && f.parts[0].class == isString:
		return planColumns(n, f)
	case n.physical == physList && f.class == isList:
		read, err := planReader(n.fields[0], f.parts[0])
		empty, size := reflect.MakeSlice(f.t, 0, 0), int(f.t.Elem().Size())
		return func(r *stored.Reader, v reflect.Value) (err error) {
			v.Set(empty)
			for i := 0; err == nil && r.Byte() != 0; i++ {
				if err := n.spend(size); err != nil {
					return err
				}
				v.Grow(1)
				v.SetLen(i + 1)
				err = read(r, v.Index(i))
			}
			return err
		}, err
	case n.logical == asMap && f.class == isMap:
		return planMap(n.fields[0], f)
	}
	if read := planLeaf(n, f); read != nil {
		return read, nil
	}
	return nil, n.errorf("it is %v, which the field %s of type %v cannot hold: make that %v", n, f.path, f.t, n.advice())
}

func planStruct(n *node, f *field) (_ reader, err error) {
	readers, members := make([]reader, len(n.fields)), make([]*field, len(n.fields))
	for _, m := range f.parts {
		i, err := n.match(m, f.parts)
		if err != nil {
			return nil, err
		} else if i < 0 {
			continue
		} else if members[i] != nil {
			return nil, n.fields[i].errorf("it matches the fields %s and %s: give one of them the exact name in its tag", members[i].path, m.path)
		}
		members[i], n.fields[i].field = m, m.name
		if readers[i], err = planReader(n.fields[i], m); err != nil {
			return nil, err
		}
	}
	return func(r *stored.Reader, v reflect.Value) (err error) {
		for i := 0; i < len(readers) && err == nil; i++ {
			if readers[i] == nil {
				n.fields[i].skip(r)
			} else {
				err = readers[i](r, members[i].in(v))
			}
		}
		return err
	}, nil
}

// spellsOutNull reports whether a node is a group of the two fields of an sql.Null type, as release 0.3 wrote it.
func (n *node) spellsOutNull() bool {
	isValid := func(c *node) bool { return row.Alike(c.name, "Valid") }
	return n.physical == physGroup && len(n.fields) == 2 && slices.ContainsFunc(n.fields, isValid)
}

// match returns the index of a field's column; -1 if it is optional and has none. The exact name goes before one
// that is alike, also if it is that of another field.
func (n *node) match(m *field, all []*field) (int, error) {
	var names []string
	for _, c := range n.fields {
		names = append(names, c.name)
	}
	alike := row.Match(m.name, names, func(name string) bool {
		return slices.ContainsFunc(all, func(o *field) bool { return o.name == name })
	})
	switch {
	case len(alike) == 1:
		return alike[0], nil
	case len(alike) > 1 && names[alike[0]] == m.name:
		return 0, n.fields[alike[0]].errorf("two columns have this name")
	case len(alike) > 1:
		return 0, m.errorf("it matches the columns %q and %q: name one in its tag", names[alike[0]], names[alike[1]])
	case m.optional:
		return -1, nil
	}
	return 0, m.errorf("there is no column %q, only %.300s: name one in its tag, or add the option optional", joinPath(n.path, m.name), strings.Join(names, ", "))
}

// planColumns reads a group into a map by the names of its fields.
func planColumns(n *node, f *field) (_ reader, err error) {
	readers, keys := make([]reader, len(n.fields)), make([]reflect.Value, len(n.fields))
	seen := map[string]bool{}
	for i, c := range n.fields {
		keys[i] = reflect.ValueOf(c.name).Convert(f.t.Key())
		if readers[i], err = planReader(c, f.parts[1]); err != nil {
			return nil, err
		} else if seen[c.name] {
			return nil, c.errorf("two columns have this name")
		}
		seen[c.name] = true
	}
	x := reflect.New(f.t.Elem()).Elem()
	size := sizes.MapBytes(len(keys), int(f.t.Key().Size()+f.t.Elem().Size()))
	return func(r *stored.Reader, v reflect.Value) (err error) {
		if err := n.spend(size); err != nil {
			return err
		}
		v.Set(reflect.MakeMapWithSize(f.t, len(keys)))
		for i := 0; i < len(keys) && err == nil; i++ {
			x.SetZero()
			err = readers[i](r, x)
			v.SetMapIndex(keys[i], x)
		}
		return err
	}, nil
}

// planMap keeps the last value of a key that occurs twice, as the specification says.
func planMap(entry *node, f *field) (reader, error) {
	readKey, errKey := planReader(entry.fields[0], f.parts[0])
	readValue, err := planReader(entry.fields[1], f.parts[1])
	key, x := reflect.New(f.t.Key()).Elem(), reflect.New(f.t.Elem()).Elem()
	size := int(f.t.Key().Size() + f.t.Elem().Size())
	return func(r *stored.Reader, v reflect.Value) (err error) {
		err = entry.spend(sizes.MapBytes(0, size))
		for v.Set(reflect.MakeMap(f.t)); err == nil && r.Byte() != 0; v.SetMapIndex(key, x) {
			if err := entry.spend(2 * size); err != nil {
				return err
			}
			key.SetZero()
			x.SetZero()
			if err = readKey(r, key); err == nil {
				err = readValue(r, x)
			}
		}
		return err
	}, errors.Join(errKey, err)
}

// skip passes over a value that no field takes.
func (n *node) skip(r *stored.Reader) {
	switch {
	case n.optional && r.Byte() == 0:
	case n.physical == physGroup:
		for _, f := range n.fields {
			f.skip(r)
		}
	case n.physical == physList:
		for r.Byte() != 0 {
			n.fields[0].skip(r)
		}
	case n.isInteger():
		r.Varint()
	default:
		n.bytes(r)
	}
}

// goType returns the type that an any gets.
func (n *node) goType() reflect.Type {
	var v any
	switch {
	case n.logical == asMap:
		switch key := n.fields[0].fields[0].goType(); {
		case key == reflect.TypeFor[[]byte]():
			v = map[string]any{}
		case key.Comparable():
			return reflect.MapOf(key, reflect.TypeFor[any]())
		default:
			v = []any{}
		}
	case n.physical == physList:
		v = []any{}
	case n.physical == physGroup:
		v = map[string]any{}
	case n.logical == asText || n.logical == asDecimal || n.logical == asUUID:
		v = ""
	case n.logical == asDate || n.logical == asTimestamp || n.physical == physInt96:
		v = time.Time{}
	case n.logical == asTimeOfDay:
		v = time.Duration(0)
	case n.logical == asUnsigned:
		v = uint64(0)
	case n.isInteger():
		v = int64(0)
	case n.physical == physFloat || n.physical == physDouble || n.logical == asFloat16:
		v = 0.0
	case n.physical == physBool:
		v = false
	default:
		v = []byte{}
	}
	return reflect.TypeOf(v)
}

// advice names a Go type that can hold the values.
func (n *node) advice() string {
	switch t := n.goType(); {
	case n.physical == physGroup:
		return "a struct"
	case t.Kind() == reflect.Map:
		return "a map"
	case n.physical == physList:
		return "a slice"
	case n.count.measure == ofSpan:
		return "time.Duration"
	case n.count.measure == ofInstant:
		return "time.Time"
	case t == reflect.TypeFor[int64]():
		return "int64; for a time or a duration, give the unit in the tag, such as timestamp-millis or duration-micros"
	default:
		return strings.Replace(t.String(), "uint8", "byte", 1)
	}
}

// String names the type as Parquet does.
func (n *node) String() string {
	name := map[logical]string{asText: "STRING", asUnsigned: "an unsigned integer", asDecimal: fmt.Sprintf("DECIMAL(%d,%d)", n.precision, n.scale),
		asDate: "DATE", asTimestamp: "TIMESTAMP", asTimeOfDay: "TIME", asUUID: "UUID", asFloat16: "FLOAT16", asMap: "MAP"}[n.logical]
	if name != "" {
		return name
	}
	return [...]string{"BOOLEAN", "INT32", "INT64", "INT96", "FLOAT", "DOUBLE", "BYTE_ARRAY", fmt.Sprintf("FIXED_LEN_BYTE_ARRAY(%d)", n.size), "a group", "LIST"}[n.physical]
}
