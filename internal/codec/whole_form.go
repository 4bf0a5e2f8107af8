package codec

import (
	"net/url"
	"reflect"
	"slices"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec/wire"
)

// form returns the coder of a type that is not kept by its parts, or nil.
func (k *keeper) form(t reflect.Type, path string) *coder {
	switch {
	case k.msgpack && hasMsgpack(t) && registeredFor(t) == nil:
		return msgpackOf(t)
	case hasForm(t):
		return k.leaf(t, path)
	}
	return nil
}

// hasForm reports whether a type is carried by a form of its own.
func hasForm(t reflect.Type) bool {
	f := formOf(t)
	return f != noForm && f != wrappedForm && !isTime(t)
}

// OwnBinary reports whether a type is kept by its own MarshalBinary and UnmarshalBinary. Those of a URL lose a part of it.
func OwnBinary(t reflect.Type) bool {
	return !isTime(t) && formOf(t) == binaryForm && t != reflect.TypeFor[url.URL]()
}

// hasMsgpack reports whether a type has methods of its own by which package msgpack writes and reads it.
func hasMsgpack(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	writes := p.Implements(reflect.TypeFor[msgpack.Marshaler]()) && Declares(t, "MarshalMsgpack") ||
		p.Implements(reflect.TypeFor[msgpack.CustomEncoder]()) && Declares(t, "EncodeMsgpack")
	return writes && (p.Implements(reflect.TypeFor[msgpack.Unmarshaler]()) || p.Implements(reflect.TypeFor[msgpack.CustomDecoder]()))
}

// hasWriter reports whether a type has a method that writes it, if only that of an embedded field.
func hasWriter(t reflect.Type) bool {
	return slices.ContainsFunc([]string{"MarshalBinary", "MarshalText", "MarshalMsgpack", "EncodeMsgpack"}, func(name string) bool {
		_, ok := reflect.PointerTo(t).MethodByName(name)
		return ok
	})
}

// msgpackOf returns the coder of a type with the methods of package msgpack. What they write is a binary value.
func msgpackOf(t reflect.Type) *coder {
	return calls{
		writer: "the msgpack form of " + t.String(), want: "msgpack form of " + t.String(),
		write: func(p unsafe.Pointer) ([]byte, error) { return msgpack.Marshal(reflect.NewAt(t, p).Interface()) },
		read: func(b []byte, p unsafe.Pointer) error {
			if _, err := wire.Skip(b, 0, MaxMsgpackDepth); err != nil { // the decoder believes lengths
				return err
			}
			return msgpack.Unmarshal(b, reflect.NewAt(t, p).Interface())
		},
	}.coder()
}

// MaxMsgpackDepth is how deep a value may nest that package msgpack reads.
const MaxMsgpackDepth = 64
