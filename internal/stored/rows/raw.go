package rows

import (
	"reflect"
	"unsafe"
)

// Package state sets these. A store is a *state.Store.
var (
	// ForUser returns a view like that of a store, whose maps count as opened by user code.
	ForUser func(store any) any
	// RawIn returns the open maps of a store, or of a view of it: all, or those of user code.
	RawIn func(store any, all bool) []Raw
)

// A Raw is a map whose keys the runtime does not know the meaning of. It moves whole, with the numbers
// of its entries.
type Raw interface {
	Map
	// Describe returns the map's name in its view, "string", "int" or "uint" for its keys, and the type of its values.
	Describe() (name, keys string, values reflect.Type)
	// KeyOf returns a row's key as text. It is valid until the next call.
	KeyOf(Row) []byte
	// At returns the value of such a key. A new entry gets the number, which is above all earlier ones.
	At(key []byte, number uint64) (unsafe.Pointer, error)
	Delete(key []byte)
	Clear()
	// Next returns the number of the next new entry, and Skip raises it.
	Next() uint64
	Skip(to uint64)
}
