package stream

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// RegisterCodec tells how values of type T are written as bytes and read from them, wherever they are sent, kept or used as
// keys. It is for types that cannot be given MarshalBinary and UnmarshalBinary: those of other packages, interfaces and
// pointers. It takes the place of the type's fields and methods.
//
// Encode must give equal values the same bytes and other values other bytes, in every process. Decode must return the value
// that was encoded, also by an earlier version of the program; it may keep the bytes. Many goroutines call both.
// Neither sees a nil pointer or a nil interface. The codec of a type also serves pointers to it.
//
// Call it in init. It panics if T has another codec, if a topology has used T without one, and for time.Time, []byte and
// the predeclared numbers, strings and booleans.
func RegisterCodec[T any](encode func(T) ([]byte, error), decode func([]byte) (T, error)) {
	t := reflect.TypeFor[T]()
	if encode == nil || decode == nil {
		panic(fmt.Sprintf("stream: RegisterCodec[%v]: a function is nil: give both", t))
	}
	err := codec.Register(t, codec.Registered{
		Encode: func(p unsafe.Pointer) ([]byte, error) { return encode(*(*T)(p)) },
		Decode: func(b []byte, p unsafe.Pointer) (err error) {
			*(*T)(p), err = decode(b)
			return err
		},
		Of: [2]unsafe.Pointer{*(*unsafe.Pointer)(unsafe.Pointer(&encode)), *(*unsafe.Pointer)(unsafe.Pointer(&decode))},
	})
	if err != nil {
		panic(fmt.Sprintf("stream: RegisterCodec[%v]: %v", t, err))
	}
}

// RegisterLocation gives this very location to all times of its zone that are received or restored. Call it before the
// topology runs, for a location that time.LoadLocation cannot find by its name, and for one whose times are compared with ==
// or are keys of a Go map: both compare the addresses of locations. Other locations need no registration.
func RegisterLocation(loc *time.Location) { codec.RegisterLocation(loc) }
