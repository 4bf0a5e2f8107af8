package operator

import (
	"reflect"
	"sync"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// A Ref is the address of a value whose type the code is not compiled for.
type Ref *value

type value struct{}

// RefTo returns the address of a value.
func RefTo[T any](v *T) Ref { return Ref(unsafe.Pointer(v)) }

// As returns the value at an address. It must be a T, or begin with one.
func As[T any](v Ref) *T { return (*T)(unsafe.Pointer(v)) }

// Field returns the address of a part of a value, or of an element of an array.
func Field(v Ref, offset uintptr) Ref { return Ref(unsafe.Add(unsafe.Pointer(v), offset)) }

// View returns bytes as a string that is valid as long as they do not change.
func View(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Untyped returns a function of two pointers as one of two addresses; nil for nil. It is the same
// function, since both are passed alike.
func Untyped[A, B any](f func(*A, *B)) func(a, b Ref) { return *(*func(a, b Ref))(unsafe.Pointer(&f)) }

// Same reports whether two interfaces hold the very same pointer or function, without the call that
// comparing interfaces costs. Functions are the same if code and variables are.
func Same[I any](a, b I) bool {
	return *(*[2]uintptr)(unsafe.Pointer(&a)) == *(*[2]uintptr)(unsafe.Pointer(&b))
}

// A Push takes the values that reach a step. It is not generic: a value travels by its address, and what handles values without looking
// into them is compiled once, not for each type. It may have a second form, because Go copies a struct of more than four words through
// memory at each call, while a smaller value that was just computed fits into registers.
type Push struct {
	At func(Ref) // takes a value in place, and may change it; the caller does not read it afterwards
	Of any       // a func(T) that takes a value, or the []Push that each take it; nil: it would do no more than At
	// Lent, if not nil, makes Of for a []byte with the check of an outlet built in, which saves a call.
	Lent func(*Outlet) func([]byte)
	// Each, if not nil, is At for all values of a batch. It neither emits nor fails the call.
	Each func(*Batch)
}

// InPlace makes a push of a function that takes values in place. A *T is passed as an address is, so the function is the same.
func InPlace[T any](f func(*T)) Push { return Push{At: *(*func(Ref))(unsafe.Pointer(&f))} }

// ByAddress returns the function of a push that takes values in place.
func ByAddress[T any](p Push) func(*T) { return *(*func(*T))(unsafe.Pointer(&p.At)) }

// ByValue returns the function of a push that takes values.
func ByValue[T any](p Push) func(T) {
	switch of := p.Of.(type) {
	case func(T):
		return of
	case func([]byte): // of a T that is one []byte in memory
		return *(*func(T))(unsafe.Pointer(&of))
	case []Push:
		first, rest := ByValue[T](of[0]), Push{Of: of[1:]}
		if len(of) == 2 {
			rest = of[1]
		}
		others := ByValue[T](rest)
		return func(v T) {
			first(v)
			others(v)
		}
	}
	own, at := new(T), p.At // one for all: there is no allocation per value
	return func(v T) {
		*own = v
		at(Ref(unsafe.Pointer(own)))
	}
}

// A Type is a type of values to the code that is not compiled for it.
type Type struct {
	reflect.Type
	Set    func(to, from Ref) // copies a value
	dead   *Type              // of dead letters: the type of the value in one
	ofRows bool               // see OfRows
}

var types sync.Map // by reflect.Type

// TypeOf returns the one Type of T.
func TypeOf[T any]() *Type { return knownType(reflect.TypeFor[T](), copyOf[T]) }

func copyOf[T any](to, from Ref) { *(*T)(unsafe.Pointer(to)) = *(*T)(unsafe.Pointer(from)) }

// TypeFor is TypeOf for a type that the program never names. Its Set is slow.
func TypeFor(t reflect.Type) *Type {
	return knownType(t, func(to, from Ref) { reflected(t, to).Set(reflected(t, from)) })
}

func reflected(t reflect.Type, v Ref) reflect.Value {
	return reflect.NewAt(t, unsafe.Pointer(v)).Elem()
}

func knownType(t reflect.Type, set func(to, from Ref)) *Type {
	known, ok := types.Load(t)
	if !ok {
		known, _ = types.LoadOrStore(t, &Type{Type: t, Set: set})
	}
	return known.(*Type)
}

// Make returns the address of a zero value.
func (t *Type) Make() Ref { return Ref(reflect.New(t.Type).UnsafePointer()) }

// MakeArray returns the address of n zero values side by side.
func MakeArray(t reflect.Type, n int) Ref {
	return Ref(reflect.MakeSlice(reflect.SliceOf(t), n, n).UnsafePointer())
}

// Detach returns the function that replaces the views in a value by copies, so that it may be kept;
// nil if the type holds none.
func (t *Type) Detach() func(v Ref) {
	f := codec.Detacher(t.Type)
	return *(*func(Ref))(unsafe.Pointer(&f))
}

// Clone returns the function that replaces all that a value refers to by copies; nil if there is nothing. See
// codec.Cloner.
func (t *Type) Clone() func(v Ref) {
	f := codec.Cloner(t.Type)
	return *(*func(Ref))(unsafe.Pointer(&f))
}

// pointer is for package codec.
func pointer(v Ref) unsafe.Pointer { return unsafe.Pointer(v) }
