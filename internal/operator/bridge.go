package operator

import (
	"slices"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/tuple"
)

// OfRows returns the type as it is read from a spout or a bolt, whose fields may be spelled in another way.
func (t *Type) OfRows() *Type { return &Type{Type: t.Type, Set: t.Set, ofRows: true} }

// Match returns the fields of a stream, with the type's spelling for those that it reads, and the type's fields that
// the stream lacks. A field takes the one of its own name, or else the only one that differs in case, _ and - alone.
func (t *Type) Match(stream []string) (spelled, missing []string, err error) {
	own, err := t.Fields()
	if err != nil {
		return nil, nil, err
	}
	if len(stream) == 1 && slices.Equal(own, []string{codec.ValueField}) {
		return own, nil, nil
	}
	spelled = slices.Clone(stream)
	for _, name := range own {
		if slices.Contains(stream, name) {
			continue
		}
		alike := func(other string) bool {
			return codec.Folded(other) == codec.Folded(name) && !slices.Contains(own, other)
		}
		i := slices.IndexFunc(spelled, alike)
		if i < 0 || slices.ContainsFunc(spelled[i+1:], alike) {
			missing = append(missing, name)
			continue
		}
		spelled[i] = name
	}
	return spelled, missing, nil
}

// respelled returns the fields of a stream as the type knows them.
func (t *Type) respelled(f *tuple.Fields) (*tuple.Fields, error) {
	if !t.ofRows {
		return f, nil
	}
	spelled, _, err := t.Match(f.Names())
	if err != nil {
		return nil, err
	}
	return tuple.NewFields(spelled...)
}

// OfRows returns the route for a spout or a bolt with so many tasks, whose tuples have these fields. Such a sender has
// no values, so its task decodes each tuple as a t if the route looks into it.
func (r Route) OfRows(t *Type, fields []string, senders int) meaning.NewAim {
	return func(sender, targets int) func([]byte) uint64 {
		own := lane.TaskKey(sender, senders)
		if targets == 1 || r.Key == nil {
			return func([]byte) uint64 { return uint64(own) }
		}
		s := &steering{route: &r, x: &Instance{taskKey: own}, key: r.Key()}
		decode := t.decoder(fields)
		return func(encoded []byte) uint64 {
			s.aim(decode(encoded), 0)
			return uint64(s.Key)
		}
	}
}

// decoder returns the function that decodes tuples with these fields into one value. Its result is nil for a tuple
// that is no such value: the reader reports that under its error policy.
func (t *Type) decoder(names []string) func(encoded []byte) Ref {
	fields, err := tuple.NewFields(names...)
	var r *codec.FormReader
	if err == nil {
		r, err = t.reader(fields, new(Instance), false)
	}
	if err != nil {
		return func([]byte) Ref { return nil }
	}
	r.Use(&codec.Strings{Blocks: true})
	var cursor tuple.Cursor
	v := t.Make()
	return func(encoded []byte) Ref {
		defer func() { _ = recover() }() // of a method by which a field decodes itself
		cursor.Reset(encoded, tuple.Origin{First: 1, Fields: fields})
		if item, _ := cursor.Next(); item != tuple.Data || r.Decode(cursor.Tuple(), pointer(v)) != nil {
			return nil
		}
		return v
	}
}
