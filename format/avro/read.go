package avro

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
)

// A reader sets v, which is zero, to the next value of a record.
type reader func(in *input, v reflect.Value) error

// An unreadable is the error of a value that is the fault of its schema.
type unreadable struct{ error }

// A planner compares schemas with a Go type, and makes the functions that read and write it. Each step has the
// writer's node w, the node r of the format's own schema, and the type t.
//
// The library's Resolve sees no Go type, and takes or refuses a schema as a whole. So it cannot keep the branch of a
// union, convert a unit, or refuse only the values that do not fit. It converts single values for us.
type planner struct {
	// The program gave no schema, so t alone says what fits. Then r only holds what tags say, and is w if none
	// can be derived.
	derived bool
	member  member // the field of a struct that is being planned
	readers map[step]*reader
	tags    []any          // of the writer's fields that are read
	lacks   bool           // the writer lacks a field
	path    string         // that leads to member
	depth   int            // of the records around it
	bare    []reading.Bare // see noteBare

	mu      sync.Mutex // writers are also planned later, for what an interface holds
	writers map[step]*writer
	errs    map[step]error
}

type step struct {
	w, r *node
	t    reflect.Type
}

func newPlanner(derived bool) *planner {
	return &planner{derived: derived, readers: map[step]*reader{}, writers: map[step]*writer{}, errs: map[step]error{}}
}

// reader plans a step once. One that contains itself calls what it will become.
func (p *planner) reader(w, r *node, t reflect.Type) (reader, error) {
	key := step{w, r, t}
	if later := p.readers[key]; later != nil {
		return func(in *input, v reflect.Value) error { return (*later)(in, v) }, p.errs[key]
	}
	p.readers[key] = new(reader)
	read, err := p.union(w, r, t)
	if p.errs[key] = err; err != nil {
		read = refuse(unreadable{err})
	}
	*p.readers[key] = read
	return read, err
}

func refuse(err error) reader { return func(*input, reflect.Value) error { return err } }

// union plans each branch that the writer may choose; any other type is a union of one. By the specification a branch
// that does not fit is an error only for the values that have it.
func (p *planner) union(w, r *node, t reflect.Type) (reader, error) {
	own := r // the union that t stands for
	if p.derived {
		own = w
	}
	choice := choiceOf(baseOf(t), own)
	if !p.derived && r.kind != "union" {
		choice = nil
	} else if err := checkChoice(baseOf(t), choice, own, !p.derived); err != nil {
		return nil, err
	}
	var branches []reader
	var first error
	fitting := 0
	for _, b := range w.all() {
		read, err := p.branch(b, r, own, choice, t)
		_, foreign := err.(misfit)
		switch {
		case err == nil && (b.kind != "null" || len(w.all()) == 1):
			fitting++
		case err == nil:
		case w.kind != "union", w == r && (!foreign || choice != nil && memberFor(choice, b) != nil):
			return nil, err
		case foreign:
			read = refuse(err)
		default:
			read = refuse(unreadable{err})
		}
		if branches = append(branches, read); b.kind != "null" || len(w.all()) == 1 {
			first = cmp.Or(first, err)
		}
	}
	switch {
	case fitting == 0 && first != nil:
		return nil, first
	case w.kind != "union":
		return branches[0], nil
	}
	return func(in *input, v reflect.Value) error {
		if i, ok := in.index(len(branches)); ok {
			return branches[i](in, v)
		}
		return in.err
	}, nil
}

func (p *planner) branch(w, r, own *node, choice []member, t reflect.Type) (_ reader, err error) {
	if w.kind == "null" {
		return p.null(r, t, choice != nil || slices.ContainsFunc(p.member.options, row.IsOmit))
	}
	mine := own.branchFor(w)
	if mine == nil {
		return nil, misfit{fmt.Errorf("it was written as %v, and the schema has %v: add that type to the schema, or an alias", w, own.options())}
	}
	if !p.derived {
		r = mine
	} else if options := r.options(); r != own && len(options) == 1 {
		r = options[0]
	} else {
		r = w
	}
	var read reader
	switch base, m := baseOf(t), memberFor(choice, mine); {
	case choice != nil && m == nil:
		err = misfit{fmt.Errorf("it was written as %v, for which %v has no field: add one", w, base)}
	case choice != nil:
		if i := r.index(m.name); p.derived && r != w && i >= 0 {
			r = r.fields[i].typ
		}
		read, err = p.inMember(w, r, *m)
	case w.kind == "record" && len(own.records()) > 1:
		read, err = p.oneOfRecords(w, r, mine, own, base)
	default:
		read, err = p.value(w, r, base)
	}
	if t.Kind() != reflect.Pointer {
		return read, err
	}
	return spending(int(baseOf(t).Size()), func(in *input, v reflect.Value) error {
		for ; v.Kind() == reflect.Pointer; v = v.Elem() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		return read(in, v)
	}), err
}

// null leaves a value zero. Declared says that this stands for null, though the type has no nil.
func (p *planner) null(r *node, t reflect.Type, declared bool) (reader, error) {
	switch {
	case !p.derived && r.null() < 0:
		return nil, misfit{errors.New(`it is null, which the schema does not allow: make it a union with "null", and the field a pointer`)}
	case nillable(t) || declared || row.KindOf(t) == row.Null:
		return refuse(nil), nil
	case p.derived:
		return nil, misfit{fmt.Errorf("it is null, which a %v cannot hold: make it a pointer, or give it the tag option omitzero", t)}
	case row.KindOf(t) == row.Text:
		return refuse(nil), nil
	}
	return refusing(row.NullError(t), refuse(nil)), nil
}

// oneOfRecords reads a branch of a union of several records into a type that has no field for each.
func (p *planner) oneOfRecords(w, r, mine, own *node, t reflect.Type) (reader, error) {
	others := slices.DeleteFunc(own.records(), func(b *node) bool { return b == mine })
	if !isRecord(t) {
		twin := slices.IndexFunc(others, func(b *node) bool {
			return len(b.fields) == len(mine.fields) && !slices.ContainsFunc(b.fields, func(f field) bool {
				i := mine.index(f.name)
				return i < 0 || mine.fields[i].typ.kind != f.typ.kind
			})
		})
		read, err := p.value(w, r, t)
		if twin < 0 || err != nil {
			return read, err
		}
		if !objectType.AssignableTo(t) {
			return nil, errWhichBranch(t, mine, others[twin])
		}
		return func(in *input, v reflect.Value) error { // its fields do not tell its branch, so it comes under its name
			value := reflect.New(t).Elem()
			err := read(in, value)
			v.Set(reflect.ValueOf(map[string]any{mine.name: value.Interface()}))
			return err
		}, nil
	}
	switch named, err := namesake(t, own); {
	case err != nil:
		return nil, err
	case named == mine:
		return p.value(w, r, t)
	case named != nil:
		return nil, misfit{errWhichBranch(t, mine, named)}
	}
	// The struct merges the branches. It tells them apart if each sets a field that no other does.
	members, err := membersOf(t)
	var set []member
	shared, distinct := -1, false
	for _, m := range members {
		other := slices.IndexFunc(others, func(b *node) bool { return b.placeOf(m, members) >= 0 })
		if mine.placeOf(m, members) >= 0 {
			set, shared, distinct = append(set, m), max(shared, other), distinct || other < 0
		} else if other < 0 && !p.derived {
			return nil, errNoField(t, mine, m.name)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case set == nil:
		return nil, cannotHold(t, w)
	case !distinct:
		return nil, errWhichBranch(t, mine, others[shared])
	}
	return p.record(w, r, t, set)
}

var objectType, listType = reflect.TypeFor[map[string]any](), reflect.TypeFor[[]any]()

// value plans a step whose nodes are no unions, and whose type is no pointer.
func (p *planner) value(w, r *node, t reflect.Type) (reader, error) {
	if read, err := p.proxyReader(w, r, t); read != nil {
		return read, err
	}
	whole := w.kind == "record" && !converts(t, w) || w.elem != nil
	if whole && p.derived && r.kind != w.kind {
		r = w
	}
	switch k := t.Kind(); {
	case !whole && w.measures() == number:
		read, err := p.scalar(w, r, t)
		return spendingDigits(w, read), err
	case !whole:
		return p.scalar(w, r, t)
	case r.kind != w.kind:
	case isAny(t) && w.kind == "array":
		return p.boxed(w, r, listType)
	case isAny(t):
		return p.boxed(w, r, objectType)
	case w.kind == "record" && isMap(t):
		return p.record(w, r, t, nil)
	case w.kind == "record" && isRecord(t):
		members, err := membersOf(t)
		if err != nil || len(members) == 0 && len(r.fields)+len(w.fields) > 0 {
			return nil, cmp.Or(err, fmt.Errorf("%v has no exported field: begin their names with capital letters", t))
		}
		return p.record(w, r, t, members)
	case w.kind == "array" && (k == reflect.Slice || k == reflect.Array):
		read, err := p.reader(w.elem, r.elem, t.Elem())
		return arrayReader(read, t), err
	case w.kind == "map" && isMap(t):
		read, err := p.reader(w.elem, r.elem, t.Elem())
		return mapReader(read, t), err
	}
	return nil, cannotHold(t, w)
}

// boxed reads a value of some type into an interface.
func (p *planner) boxed(w, r *node, t reflect.Type) (reader, error) {
	read, err := p.value(w, r, baseOf(t))
	return spending(int(baseOf(t).Size()), func(in *input, v reflect.Value) error {
		value := reflect.New(baseOf(t))
		err := read(in, value.Elem())
		if t.Kind() != reflect.Pointer {
			value = value.Elem()
		}
		v.Set(value)
		return err
	}), err
}

// record reads into the members of a struct, or into a map.
func (p *planner) record(w, r *node, t reflect.Type, members []member) (_ reader, err error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > maxDepth {
		return nil, errDeep
	}
	if isMap(t) {
		defer func(outer string) { p.path = outer }(p.path)
		p.descend(" ", w.name) // a map takes records of any type
		for _, f := range r.fields {
			members = append(members, member{name: f.name, typ: t.Elem()})
		}
	}
	names, steps := make([]string, len(w.fields)), make([]reader, len(w.fields))
	var absent []func(unread []string) (reader, error)
	for _, m := range members {
		own := field{name: m.name}
		if i := r.placeOf(m, members); i >= 0 {
			own = r.fields[i]
		} else if !p.derived {
			return nil, errNoField(t, r, m.name)
		}
		if r == w && own.typ == nil && strings.Contains(strings.Join(m.options, ","), "=") {
			return nil, fmt.Errorf("field %s has an alias or a default, which needs a schema, and none can be derived: give one", m.name)
		}
		i := w.index(append([]string{own.name}, own.aliases...)...)
		if i < 0 && p.derived {
			i = w.placeOf(m, members)
		}
		if i < 0 {
			names, absent = append(names, m.name), append(absent, func(unread []string) (reader, error) { return p.absent(own, m, unread) })
			continue
		}
		if steps[i] != nil {
			return nil, fmt.Errorf("field %s of the writer would be read twice: remove an alias", w.fields[i].name)
		}
		p.tags = append(p.tags, w.fields[i].tags...)
		if steps[i], err = p.inMember(w.fields[i].typ, cmp.Or(own.typ, w.fields[i].typ), m); err != nil {
			return nil, inField(m.name, err)
		}
	}
	var unread []string
	for i, f := range w.fields {
		if names[i] = f.name; steps[i] == nil {
			unread = append(unread, f.name)
			steps[i] = func(in *input, _ reflect.Value) error { return in.skip(f.typ, in.depth) }
		}
	}
	for _, plan := range absent {
		fill, err := plan(unread)
		if err != nil {
			return nil, inField(names[len(steps)], err)
		}
		steps = append(steps, fill)
	}
	object, size := isMap(t), len(steps) // a step that takes no memory still takes time
	if object {
		size += sizes.MapBytes(len(members), int(t.Key().Size()+t.Elem().Size()))
	}
	lost := p.lossOf(t, "read from Avro")
	return func(in *input, v reflect.Value) error {
		if err := row.Refuse(in.ctx, lost); err != nil {
			return err
		}
		if in.depth++; in.depth > maxDepth {
			return errDeep
		}
		if err := in.allowance.Take(size); err != nil {
			return err
		}
		if object {
			v.Set(reflect.MakeMapWithSize(t, len(members)))
		}
		for i, read := range steps {
			if err := read(in, v); err != nil {
				return inField(names[i], err)
			}
		}
		in.depth--
		return nil
	}, nil
}

// descend adds a name to the path.
func (p *planner) descend(separator, name string) {
	if len(p.path)+len(name) < maxPath {
		p.path += separator + name
	}
}

// inMember returns the reader of a field, which is given the struct or the map.
func (p *planner) inMember(w, r *node, m member) (reader, error) {
	defer func(outer member, path string) { p.member, p.path = outer, path }(p.member, p.path)
	p.member = m
	p.descend(".", m.name)
	read, err := p.reader(w, r, m.typ)
	switch {
	case len(m.index) == 1:
		i := m.index[0]
		return func(in *input, v reflect.Value) error { return read(in, v.Field(i)) }, err
	case m.index == nil:
		key := reflect.ValueOf(m.name)
		return func(in *input, v reflect.Value) error {
			if object, ok := reflect.TypeAssert[map[string]any](v); ok { // a reader sets an interface last, so one slot does
				err := read(in, reflect.ValueOf(&in.slot).Elem())
				object[m.name], in.slot = in.slot, nil
				return err
			}
			value := reflect.New(m.typ).Elem()
			err := read(in, value)
			v.SetMapIndex(key.Convert(v.Type().Key()), value)
			return err
		}, err
	}
	return func(in *input, v reflect.Value) error {
		for _, i := range m.index {
			if v.Kind() == reflect.Pointer && v.IsNil() {
				if !v.CanSet() {
					return unreadable{fmt.Errorf("it is embedded through %v, which is not exported: embed the struct itself", v.Type())}
				}
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = reflect.Indirect(v).Field(i)
		}
		return read(in, v)
	}, err
}

// absent returns the reader of a field that the writer lacks. Unread are the writer's fields that nothing takes.
func (p *planner) absent(own field, m member, unread []string) (reader, error) {
	p.lacks = true
	if i := slices.IndexFunc(unread, func(name string) bool { return row.Alike(name, m.name) }); p.derived && i >= 0 {
		return nil, fmt.Errorf("the writer calls it %s: give it the tag `avro:%[1]q`", unread[i])
	}
	if p.derived && own.value == nil && (m.typ.Kind() == reflect.Pointer || isAny(m.typ)) { // each pointer has the default nil
		spelling := row.SpellingOf(m.name, slices.ContainsFunc(m.options, row.IsOmit), row.NeedsValue(baseOf(m.typ)))
		for _, name := range unread {
			if spelling.Misspelt([]byte(name), row.LettersOf([]byte(name))) {
				const text = "the writer lacks it, and has %s: give it the tag `avro:%[1]q`, or give a schema"
				return refusing(unreadable{fmt.Errorf(text, name)}, refuse(nil)), nil
			}
		}
		return refuse(nil), nil
	}
	if !own.hasDefault {
		return nil, errors.New("the writer lacks it, and it has no default: give it one, or an alias")
	}
	value, bad := p.defaultOf(own)
	read, err := p.inMember(own.typ, own.typ, m)
	return func(in *input, v reflect.Value) error {
		rest := in.b
		in.b = value
		err := read(in, v)
		in.b = rest
		return err
	}, cmp.Or(bad, err)
}

func arrayReader(read reader, t reflect.Type) reader {
	var empty reflect.Value // nil would be written as null
	if t.Kind() == reflect.Slice {
		empty = reflect.MakeSlice(t, 0, 0)
	}
	size := max(1, int(t.Elem().Size()))
	return func(in *input, v reflect.Value) error {
		if empty.IsValid() {
			v.Set(empty)
		}
		n := 0
		err := in.items(func(left int) error {
			if err := in.allowance.Take(size); err != nil {
				return err
			}
			if n++; empty.IsValid() {
				v.Grow(min(left, 64)) // the count is not to be trusted
				v.SetLen(n)
			} else if n > v.Len() {
				return fmt.Errorf("it has more items than a %v", t)
			}
			return read(in, v.Index(n-1))
		})
		if err == nil && n < v.Len() {
			return fmt.Errorf("it has fewer items than a %v", t)
		}
		return err
	}
}

func mapReader(read reader, t reflect.Type) reader {
	size := int(t.Key().Size() + t.Elem().Size())
	read = spending(2*size, read)
	return spending(sizes.MapBytes(0, size), func(in *input, v reflect.Value) error {
		v.Set(reflect.MakeMap(t))
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		return in.items(func(int) error {
			key.SetString(in.keep(in.bytes()))
			value.SetZero()
			err := read(in, value)
			v.SetMapIndex(key, value)
			return cmp.Or(in.err, err)
		})
	})
}
