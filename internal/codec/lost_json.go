package codec

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
)

// jsonMethods are the interfaces by which a type converts itself for encoding/json, the preferred one first.
type jsonMethods []reflect.Type

var (
	jsonWriters = jsonMethods{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()}
	jsonReaders = jsonMethods{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}
)

// of returns the name of the method that converts a type, or "". Only an addressable value has its pointer's methods.
func (m jsonMethods) of(t reflect.Type, addressable bool) string {
	for _, method := range m {
		if t.Implements(method) || addressable && reflect.PointerTo(t).Implements(method) {
			return method.Method(0).Name
		}
	}
	return ""
}

// UnreadInJSON returns an error that names the parts of t that encoding/json cannot fill, or nil.
// Field is the name of the field that has the type t, or "".
func UnreadInJSON(t reflect.Type, field string) error {
	s := jsonSearch{methods: jsonReaders, reads: true, entered: map[jsonPlace]bool{}}
	s.visit(t, field, true)
	return s.err()
}

func unwrittenInJSON(t reflect.Type, field string) error {
	s := jsonSearch{methods: jsonWriters, entered: map[jsonPlace]bool{}}
	s.visit(t, field, false)
	return s.err()
}

// A jsonSearch follows the parts of a type that encoding/json follows.
type jsonSearch struct {
	losses
	methods jsonMethods
	reads   bool // so the values of maps are addressable too
	entered map[jsonPlace]bool
}

type jsonPlace struct {
	typ         reflect.Type
	addressable bool
}

func (s *jsonSearch) visit(t reflect.Type, path string, addressable bool) {
	called, declared := s.methods.of(t, addressable), s.methods.of(t, true)
	switch {
	case called != "" && Hides(pointee(t), called, "json"):
		s.add(path, "holds a %v, whose %s is that of an embedded field, and leaves out the others: "+
			"give that field a name", t, called)
	case called != "":
	case declared != "" && t.Kind() == reflect.Struct && slices.ContainsFunc(dataFields(t), isPrivate):
		s.add(path, "holds a %v, and only a pointer to it has the method %s: use *%[1]v", t, declared)
	case t == reflect.TypeFor[error]():
		s.add(path, "holds an error, and most errors have no exported fields: store its text in a string")
	default:
		s.enter(t, path, addressable)
	}
}

// enter visits the parts of a type. It enters a named type only once, since that may contain itself.
func (s *jsonSearch) enter(t reflect.Type, path string, addressable bool) {
	place := jsonPlace{t, addressable}
	if s.entered[place] {
		return
	}
	s.entered[place] = t.Name() != ""
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		s.visit(t.Elem(), path, true)
	case reflect.Array:
		s.visit(t.Elem(), path, addressable)
	case reflect.Map:
		s.visit(t.Elem(), path, s.reads)
	case reflect.Struct:
		isMember := func(_ reflect.Type, f reflect.StructField) bool { return isJSONMember(f) }
		embedded := Mapping{Tag: "json", Inlines: s.inlines, Whole: isMember}
		s.losses = append(s.losses, embedded.search(t, path)...)
		members, ambiguous := jsonMembers(t)
		for _, m := range ambiguous {
			s.add(joinPath(path, m.path), "shares the name %q with another field: give it its own in a tag", m.name)
		}
		for _, m := range members {
			s.visit(m.typ, joinPath(path, m.path), addressable || m.indirect)
		}
		if len(members) == 0 { // it has no cycle, and each field of this type is named
			delete(s.entered, place)
		}
	}
}

// inlines is jsonInlines, except that a reader cannot allocate what an unexported field points to.
func (s *jsonSearch) inlines(f reflect.StructField) bool {
	unreachable := s.reads && !f.IsExported() && f.Type.Kind() == reflect.Pointer
	return jsonInlines(f) && !unreachable
}

func jsonInlines(f reflect.StructField) bool { return embedsStruct(f) && tagName(f, "json") == "" }

func isJSONMember(f reflect.StructField) bool {
	return (f.IsExported() || embedsStruct(f)) && !jsonInlines(f)
}

func embedsStruct(f reflect.StructField) bool {
	return f.Anonymous && pointee(f.Type).Kind() == reflect.Struct
}

// A jsonMember is a field of a struct, or of a struct that it embeds, under its name in JSON.
type jsonMember struct {
	name, path string
	typ        reflect.Type
	index      []int
	rank       int  // of those with one name the lowest counts: the shallowest, and then the one with a tag
	indirect   bool // it is embedded through a pointer
}

// jsonMembers returns the fields of a struct that encoding/json converts, and those that it leaves out because they
// have the same right to a name. A field that another one hides is neither.
func jsonMembers(t reflect.Type) (members, ambiguous []jsonMember) {
	all := jsonCandidates(t, jsonMember{}, nil)
	ranks := map[string][]int{}
	for _, m := range all {
		ranks[m.name] = append(ranks[m.name], m.rank)
	}
	for _, m := range all {
		rivals := ranks[m.name]
		slices.Sort(rivals)
		switch {
		case m.rank > rivals[0]:
		case len(rivals) > 1 && rivals[1] == m.rank:
			ambiguous = append(ambiguous, m)
		default:
			members = append(members, m)
		}
	}
	return members, ambiguous
}

func jsonCandidates(t reflect.Type, outer jsonMember, above []reflect.Type) (all []jsonMember) {
	if slices.Contains(above, t) {
		return nil
	}
	for f := range t.Fields() {
		tag := tagName(f, "json")
		m := jsonMember{
			name: cmp.Or(tag, f.Name), path: joinPath(outer.path, f.Name), typ: f.Type,
			index: slices.Concat(outer.index, f.Index), rank: 2 * len(above), indirect: outer.indirect,
		}
		if tag == "" {
			m.rank++
		}
		switch {
		case f.Tag.Get("json") == "-":
		case jsonInlines(f):
			m.indirect = m.indirect || f.Type.Kind() == reflect.Pointer
			all = append(all, jsonCandidates(pointee(f.Type), m, append(above, t))...)
		case isJSONMember(f):
			all = append(all, m)
		}
	}
	return all
}

// in returns the member of a struct. It is invalid behind an embedded pointer that is nil.
func (m *jsonMember) in(v reflect.Value) reflect.Value {
	for _, i := range m.index {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			break
		}
		v = v.Field(i)
	}
	return v
}
