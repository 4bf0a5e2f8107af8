package stream

import (
	"reflect"

	"github.com/askback/askback/internal/codec"
)

// A held value is one that waits for partners. Formats 1 and 2 stored it as a tuple of Value and Met, so these keep their
// names and their order.
type held[T any] struct {
	_     codec.Sent
	Value T
	Met   bool // it has had a partner
}

// asSent returns a type with the memory of t, under which state keeps all that a tuple would bring of a value.
func asSent(t reflect.Type) reflect.Type {
	return reflect.StructOf([]reflect.StructField{{Name: "Sent", Type: reflect.TypeFor[codec.Sent]()}, {Name: "Value", Type: t}})
}
