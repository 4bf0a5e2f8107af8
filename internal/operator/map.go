package operator

import (
	"reflect"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// A Map is keyed state by encoded keys, whose values have a type that the code around it is not
// compiled for. Its pointers are Refs. Get, Peek, Put and the values of All must not be used.
type Map struct {
	*state.Map[string, value]
	typ reflect.Type
}

// OpenMap is state.Open for values of a type.
func OpenMap(ctx state.Opener, name string, t reflect.Type) (*Map, error) {
	m, err := (*keyed.Store)(ctx.State()).Open(name, reflect.TypeFor[string](), t)
	return &Map{(*state.Map[string, value])(m), t}, err
}

// AsSent returns a type with the memory of t, under which state keeps all that a tuple would bring of a value.
func AsSent(t reflect.Type) reflect.Type {
	return reflect.StructOf([]reflect.StructField{{Name: "Sent", Type: reflect.TypeFor[codec.Sent]()}, {Name: "Value", Type: t}})
}

// Find returns the value of a key, for reading; nil if there is none.
func (m *Map) Find(key []byte) Ref { return Ref(m.Rows().Peek(key)) }
