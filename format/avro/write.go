package avro

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/row"
)

// We write records ourselves, since the library's encoder writes the entries of a map in random order: see mapWriter.

// A writer appends a value. Ctx has the rules of the task.
type writer func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error)

// writer plans a node and a type once. One that contains itself calls what it will become.
func (p *planner) writer(n *node, t reflect.Type) (writer, error) {
	key := step{nil, n, t}
	if later := p.writers[key]; later != nil {
		return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
			return (*later)(ctx, dst, v, depth)
		}, p.errs[key]
	}
	p.writers[key] = new(writer)
	write, err := p.nullable(n, t)
	if p.errs[key] = err; err != nil {
		write = func(context.Context, []byte, reflect.Value, int) ([]byte, error) { return nil, err }
	}
	*p.writers[key] = write
	return write, err
}

// nullable writes nil as null, and else what a pointer or an interface holds.
func (p *planner) nullable(n *node, t reflect.Type) (_ writer, err error) {
	var write writer
	kind, null, indirect := t.Kind(), n.null(), t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface
	switch {
	case null >= 0 && len(n.all()) == 1 && nillable(t):
		write = func(context.Context, []byte, reflect.Value, int) ([]byte, error) {
			return nil, errors.New("it is not nil, and the schema has only null")
		}
	case t.Kind() == reflect.Pointer:
		write, err = p.writer(n, t.Elem())
	case t.Kind() == reflect.Interface:
		write = p.dynamic(n)
	default:
		write, err = p.valueWriter(n, t)
	}
	if !indirect && (null < 0 || !nillable(t)) {
		return write, err
	}
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		switch {
		case v.Kind() != kind || !indirect && !v.IsNil(): // entry has opened the interface already
			return write(ctx, dst, v, depth)
		case !v.IsNil():
			return write(ctx, dst, v.Elem(), depth)
		case null < 0:
			return nil, fmt.Errorf("it is nil, and the schema has %v without null", n)
		case n.kind == "union":
			return binary.AppendVarint(dst, int64(null)), nil
		}
		return dst, nil
	}, err
}

// dynamic returns a writer that plans for each type that it meets.
func (p *planner) dynamic(n *node) writer {
	type plan struct {
		t     reflect.Type
		write writer
		next  *plan
	}
	var known atomic.Pointer[plan]
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		for k := known.Load(); k != nil; k = k.next {
			if k.t == v.Type() {
				return k.write(ctx, dst, v, depth)
			}
		}
		p.mu.Lock()
		write, _ := p.writer(n, v.Type()) // it repeats the error
		known.Store(&plan{v.Type(), write, known.Load()})
		p.mu.Unlock()
		return write(ctx, dst, v, depth)
	}
}

func (p *planner) valueWriter(n *node, t reflect.Type) (writer, error) {
	if write, err := p.proxyWriter(n, t); write != nil {
		return write, err
	}
	switch k := t.Kind(); {
	case n.kind == "union":
		return p.unionWriter(n, t)
	case n.kind == "record" && isRecord(t):
		write, err := p.structWriter(n, t)
		return p.refusingLoss(write, t), err
	case n.kind == "record" && isMap(t):
		return p.objectWriter(n, t)
	case n.kind == "array" && (k == reflect.Slice || k == reflect.Array):
		write, err := p.writer(n.elem, t.Elem())
		return arrayWriter(write), err
	case n.kind == "map" && isMap(t):
		write, err := p.writer(n.elem, t.Elem())
		return mapWriter(write, t), err
	case n.elem != nil || n.kind == "null":
		return nil, cannotHold(t, n)
	}
	return p.scalarWriter(n, t)
}

// defaultOf returns the default of a field as it is written, or null if it has none and allows that.
func (p *planner) defaultOf(f field) (value []byte, err error) {
	v, given := reflect.ValueOf(&f.value).Elem(), newPlanner(false) // p may be locked
	if f.typ.kind == "union" && len(f.typ.branches) > 0 {
		write, _ := given.writer(f.typ.branches[0], v.Type())
		if value, err = write(quiet, []byte{0}, v, 0); err == nil {
			return value, nil
		}
	}
	write, _ := given.writer(f.typ, v.Type())
	return write(quiet, []byte{}, v, 0)
}

// refusingLoss makes the writer of a struct fail if its data, or that of a struct that it embeds, is unexported.
func (p *planner) refusingLoss(write writer, t reflect.Type) writer {
	lost := p.lossOf(t, "written as Avro")
	if lost == nil {
		return write
	}
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		if err := row.Refuse(ctx, lost); err != nil {
			return nil, err
		}
		return write(ctx, dst, v, depth)
	}
}

func (p *planner) structWriter(n *node, t reflect.Type) (writer, error) {
	members, err := membersOf(t)
	if err != nil {
		return nil, err
	}
	ofField := make([]*member, len(n.fields))
	for k, m := range members {
		i := n.placeOf(m, members)
		if i < 0 || ofField[i] != nil {
			return nil, errNoField(t, n, m.name)
		}
		ofField[i] = &members[k]
	}
	defer func(outer member) { p.member = outer }(p.member)
	parts := make([]struct {
		*member
		write  writer
		ifZero []byte
	}, len(n.fields))
	for i, f := range n.fields {
		m := ofField[i]
		if m == nil {
			return nil, fmt.Errorf("%v has nothing to write for the field %q of the record %s: add a field", t, f.name, short(n.name))
		}
		p.member, parts[i].member = *m, m
		if parts[i].write, err = p.writer(f.typ, m.typ); err != nil {
			return nil, inField(f.name, err)
		}
		if slices.Contains(m.options, "omitzero") {
			parts[i].ifZero, _ = p.defaultOf(f) // without one the zero is written
		}
	}
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
		if depth >= maxDepth {
			return nil, errDeep
		}
		for i := range parts {
			f := &parts[i]
			value := v.Field(f.index[0])
			if len(f.index) > 1 { // the call costs a third of a record
				value = f.of(v)
			}
			if f.ifZero != nil && isZero(value) {
				dst = append(dst, f.ifZero...)
			} else if dst, err = f.write(ctx, dst, value, depth+1); err != nil {
				return nil, inField(f.name, err)
			}
		}
		return dst, nil
	}, nil
}

// of returns a member of a struct. It is zero behind an embedded pointer that is nil.
func (m *member) of(v reflect.Value) reflect.Value {
	for _, i := range m.index {
		if v = reflect.Indirect(v); !v.IsValid() {
			return reflect.Zero(m.typ)
		}
		v = v.Field(i)
	}
	return v
}

func isZero(v reflect.Value) bool {
	receiver := v
	if k := v.Kind(); v.CanAddr() && k != reflect.Pointer && k != reflect.Interface {
		receiver = v.Addr()
	}
	if z, ok := receiver.Interface().(interface{ IsZero() bool }); ok && !(nillable(v.Type()) && v.IsNil()) {
		return z.IsZero()
	}
	return v.IsZero()
}

// objectWriter writes a map as a record.
func (p *planner) objectWriter(n *node, t reflect.Type) (writer, error) {
	writers, defaults := make([]writer, len(n.fields)), make([]func() ([]byte, error), len(n.fields))
	for i, f := range n.fields {
		writers[i], _ = p.writer(f.typ, t.Elem()) // it repeats the error, if the map has that key
		defaults[i] = sync.OnceValues(func() ([]byte, error) {
			if !f.hasDefault && f.typ.null() != 0 {
				return nil, errors.New("the map lacks it, and it has no default")
			}
			return p.defaultOf(f)
		})
	}
	errExtra := fmt.Errorf("the map has keys that are no fields of %v: delete them, or add them to the schema", n)
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
		if depth >= maxDepth {
			return nil, errDeep
		}
		left := v.Len()
		for i, write := range writers {
			var absent []byte
			if value := entry(v, n.fields[i].name); value.IsValid() {
				dst, err = write(ctx, dst, value, depth+1)
				left--
			} else {
				absent, err = defaults[i]()
			}
			if dst = append(dst, absent...); err != nil {
				return nil, inField(n.fields[i].name, err)
			}
		}
		if left > 0 {
			return dst, row.Refuse(ctx, errExtra)
		}
		return dst, nil
	}, nil
}

var nilAny = reflect.Zero(objectType.Elem())

// entry is MapIndex, but of the usual map it returns what the interface holds, and so copies nothing.
func entry(v reflect.Value, key string) reflect.Value {
	if object, ok := reflect.TypeAssert[map[string]any](v); !ok {
		return v.MapIndex(reflect.ValueOf(key).Convert(v.Type().Key()))
	} else if held, ok := object[key]; held != nil || !ok {
		return reflect.ValueOf(held)
	}
	return nilAny
}

// keysIn counts the keys of a map that are fields of a record.
func keysIn(n *node, v reflect.Value) (count int) {
	for i := range n.fields {
		if entry(v, n.fields[i].name).IsValid() {
			count++
		}
	}
	return count
}

func arrayWriter(write writer) writer {
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
		if v.Len() > 0 {
			dst = binary.AppendVarint(dst, int64(v.Len()))
		}
		for i := range v.Len() {
			if dst, err = write(ctx, dst, v.Index(i), depth); err != nil {
				return nil, err
			}
		}
		return append(dst, 0), nil
	}
}

// mapWriter sorts the entries by their bytes: equal keys of a topic must have equal bytes, and so must the output of a replay.
func mapWriter(write writer, t reflect.Type) writer {
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
		if v.Len() == 0 {
			return append(dst, 0), nil
		}
		dst = binary.AppendVarint(dst, int64(v.Len()))
		start, entries := len(dst), make([][]byte, 0, 16)
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		for all := v.MapRange(); all.Next(); {
			key.SetIterKey(all)
			value.SetIterValue(all)
			if err := checkText(ctx, key.String()); err != nil {
				return nil, err
			}
			from := len(dst)
			if dst, err = write(ctx, appendString(dst, key.String()), value, depth); err != nil {
				return nil, err
			}
			entries = append(entries, dst[from:])
		}
		slices.SortFunc(entries, bytes.Compare)
		end := len(dst)
		for _, b := range entries {
			dst = append(dst, b...)
		}
		return append(append(dst[:start], dst[end:]...), 0), nil
	}
}

// An option is a branch of a union that can take a type.
type option struct {
	*node
	write writer // with the index of the branch
}

func indexed(union, branch *node, write writer) writer {
	index := int64(slices.Index(union.branches, branch))
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		return write(ctx, binary.AppendVarint(dst, index), v, depth)
	}
}

// preferred is the branch that a kind of value takes if it can.
var preferred = map[reflect.Kind]string{
	reflect.Int8: "int", reflect.Int16: "int", reflect.Int32: "int", reflect.Uint8: "int", reflect.Uint16: "int",
	reflect.Int: "long", reflect.Int64: "long", reflect.Uint: "long", reflect.Uint32: "long", reflect.Uint64: "long",
	reflect.Bool: "boolean", reflect.Float32: "float", reflect.Float64: "double", reflect.String: "string", reflect.Slice: "bytes", reflect.Array: "bytes",
}

// rank is lowest for the branch from which a type would have been read.
func rank(t reflect.Type, b *node) int {
	switch k := t.Kind(); {
	case (t == timeType || t == durationType || t == ratType) && converts(t, b):
		return -min(1, len(b.logical)) // a logical type goes before a connect.name
	case b.kind == preferred[k] && t != numberType && b.measures() != number:
		return 1
	case b.kind == "enum" && k == reflect.String, b.kind == "fixed" && k != reflect.String && b.unit != "decimal":
		return 2
	}
	return 3
}

// cuts reports whether a branch is too coarse for a time.
func cuts(b *node, v reflect.Value) bool {
	if v.Type() == timeType && b.unit == "date" {
		at := v.Interface().(time.Time)
		_, offset := at.Zone()
		return offset != 0 || !at.Truncate(24*time.Hour).Equal(at)
	}
	return v.Type() == durationType && b.unit == "time-millis" && v.Int()%1e6 != 0
}

func (p *planner) unionWriter(n *node, t reflect.Type) (writer, error) {
	if choice := choiceOf(t, n); choice != nil && !p.derived {
		return p.choiceWriter(n, t, choice)
	}
	branches := n.options()
	if named, err := namesake(t, n); err != nil {
		return nil, err
	} else if named != nil && isRecord(t) {
		branches = []*node{named}
	}
	var options []option
	misfit := cannotHold(t, n)
	for _, b := range branches {
		write, err := p.writer(b, t)
		switch {
		case err != nil && (len(branches) == 1 || b.kind == "record" && isRecord(t)):
			misfit = err
		case err != nil:
		case isRecord(t) && b.kind == "record" && len(options) > 0 && options[0].kind == "record":
			return nil, errWhichBranch(t, options[0].node, b)
		default:
			options = append(options, option{b, indexed(n, b, write)})
		}
	}
	slices.SortStableFunc(options, func(a, b option) int { return rank(t, a.node) - rank(t, b.node) })
	switch {
	case isMap(t):
		return p.mapInUnion(n, t, options), nil
	case options == nil:
		return nil, misfit
	case len(options) == 1:
		return options[0].write, nil
	}
	twins := newTwins(n, t, options)
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (out []byte, err error) {
		for i, o := range options {
			if i+1 < len(options) && converts(t, options[i+1].node) && cuts(o.node, v) {
				continue
			}
			out, err = o.write(ctx, dst, v, depth)
			if err == nil {
				return out, twins.check(ctx, o.node, out, v, depth)
			}
			if endsSearch(err) {
				break
			}
		}
		return out, err
	}, nil
}

// endsSearch reports whether the error of one branch of a union rules out the others too.
func endsSearch(err error) bool { return errors.Is(err, errDeep) || errors.Is(err, errTwins) }

// choiceWriter writes the one field of a struct that is set, as its branch.
func (p *planner) choiceWriter(n *node, t reflect.Type, choice []member) (writer, error) {
	if err := checkChoice(t, choice, n, true); err != nil {
		return nil, err
	}
	writers := make([]writer, len(choice))
	for i, m := range choice {
		b := branchesOf(choice, i, n)[0]
		write, err := p.writer(b, m.typ)
		if writers[i] = indexed(n, b, write); err != nil {
			return nil, inField(m.name, err)
		}
	}
	set := func(v reflect.Value, from int) int {
		return from + slices.IndexFunc(choice[from:], func(m member) bool { return !m.of(v).IsNil() })
	}
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		switch i := set(v, 0); {
		case i >= 0 && set(v, i+1) > i:
			return nil, fmt.Errorf("both %s and %s are set, and a union has one value", choice[i].name, choice[set(v, i+1)].name)
		case i >= 0:
			return writers[i](ctx, dst, choice[i].of(v), depth)
		case n.null() < 0:
			return nil, fmt.Errorf("no field of %v is set, and the union has no null", t)
		}
		return binary.AppendVarint(dst, int64(n.null())), nil
	}, nil
}

// mapInUnion writes a map as the branch that its only key names, or else as the record that has its keys, or as a map.
func (p *planner) mapInUnion(n *node, t reflect.Type, options []option) writer {
	tagged := map[string]writer{}
	for _, b := range n.branches {
		write, _ := p.writer(b, t.Elem()) // it repeats the error
		write = indexed(n, b, write)
		if tagged[b.name], tagged[b.name+"."+b.logical] = write, write; !slices.ContainsFunc(n.branches, func(o *node) bool { return o != b && short(o.name) == short(b.name) }) {
			tagged[short(b.name)] = write
		}
	}
	twins := newTwins(n, t, options)
	fits := []func(o option, v reflect.Value) bool{
		func(o option, v reflect.Value) bool { // an empty map is a map, if the union has that first
			return o.kind == "record" && len(o.fields) == v.Len() && keysIn(o.node, v) == v.Len() && (v.Len() > 0 || options[0].kind != "map")
		},
		func(o option, v reflect.Value) bool {
			return o.kind == "record" && keysIn(o.node, v) == v.Len() && options[0].kind != "map"
		},
		func(o option, _ reflect.Value) bool { return o.kind == "map" || len(options) == 1 },
	}
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) (out []byte, err error) {
		err = fmt.Errorf("no branch of %v has the keys of the map", n.branches)
		if only := v.MapRange(); v.Len() == 1 && only.Next() && tagged[only.Key().String()] != nil {
			out, err = tagged[only.Key().String()](ctx, dst, only.Value(), depth)
			if err == nil || endsSearch(err) {
				return out, err
			}
		}
		for _, fit := range fits {
			var taken *node
			for _, o := range options {
				if !fit(o, v) {
					continue
				}
				switch more, failed := o.write(ctx, dst, v, depth); {
				case endsSearch(failed):
					return nil, failed
				case failed == nil && taken != nil:
					return nil, fmt.Errorf("the map fits both %s and %s: put it into a map whose only key is the name of its branch", taken.name, o.name)
				case failed == nil:
					taken, out, dst = o.node, more, more // the next attempt must not write over it
				default:
					err = failed
				}
			}
			if taken != nil {
				return out, twins.check(ctx, taken, out, v, depth)
			}
		}
		return nil, err
	}
}
