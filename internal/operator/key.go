package operator

import (
	"math"
	"reflect"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// A Keying is the routing of a stream's values by key.
type Keying struct {
	KeyType
	Err error // why the type cannot be a key

	// compute makes a function for one task that sets the key to that of a value. If it is nil, a
	// value begins with its encoded key.
	compute func() (f func(Ref), key Ref)
	// bytes returns the key of a value, if both are one []byte in memory. Such values and keys,
	// those of lines and words, are passed on in registers.
	bytes func([]byte) []byte
	// word returns the key of a value, if that is an integer of 64 bits.
	word func(Ref) uint64
}

// KeyBy returns the routing by the results of f.
func KeyBy[K, T any](f func(T) K) *Keying {
	at := func(v *T) K { return f(*v) }
	return newKeying(reflect.TypeFor[K](), reflect.TypeFor[T](), RefTo(&f), RefTo(&at), func() (func(Ref), Ref) {
		key := new(K)
		return InPlace(func(v *T) { *key = f(*v) }).At, RefTo(key)
	})
}

func newKeying(key, values reflect.Type, f, at Ref, compute func() (func(Ref), Ref)) *Keying {
	r := &Keying{compute: compute}
	if c, err := codec.For(values); err == nil && c.IsBytes() && key == bytesType {
		r.bytes = *As[func([]byte) []byte](f)
	}
	if r.KeyType, r.Err = KeyTypeFor(key); r.Err == nil && r.Form.IsWord() {
		r.word = *As[func(Ref) uint64](at)
	}
	return r
}

// Encoded returns the same routing for values that begin with their encoded key.
func (r *Keying) Encoded() *Keying { return &Keying{KeyType: r.KeyType, Err: r.Err} }

var bytesType = reflect.TypeFor[[]byte]()

// A KeyType is a type of keys with their encoding. An encoded key is called its text.
type KeyType struct {
	Type reflect.Type
	Form *codec.KeyForm
}

// KeyTypeFor returns a type as one of keys, or why it cannot be one.
func KeyTypeFor(t reflect.Type) (KeyType, error) {
	form, err := codec.KeyFor(t)
	return KeyType{t, form}, err
}

// Encode appends the text of a key.
func (t *KeyType) Encode(dst []byte, key Ref) []byte { return t.Form.Append(dst, pointer(key)) }

// Decode sets a key to that of a text.
func (t *KeyType) Decode(text []byte, key Ref) error { return t.Form.Decode(text, pointer(key)) }

// HoldsViews reports whether a decoded key refers to its text.
func (t *KeyType) HoldsViews() bool { return codec.Detacher(t.Type) != nil }

// A Keyer encodes the keys of values in one task.
type Keyer struct {
	KeyType
	Key     Ref                 // of the last value
	Bytes   func([]byte) []byte // nil unless values and keys are one []byte each
	compute func(Ref)
	empty   bool // it is that of WindowAll
	whole   bool // the key is a []byte, and its own text
	buf     []byte
	word    func(Ref) uint64
	texts   [][]byte            // see Texts
	words   *[BatchLen][16]byte // their bytes, of integers
}

// Keyer returns the Keyer of one task.
func (r *Keying) Keyer() *Keyer {
	k := &Keyer{KeyType: r.KeyType, whole: r.Type == bytesType, empty: r.Type == reflect.TypeFor[struct{}](), Bytes: r.bytes, word: r.word, buf: []byte{}} // never nil: Combine sends it
	if r.compute != nil {
		k.compute, k.Key = r.compute()
	}
	return k
}

// Text returns the encoded key of a value. It is valid until the next call.
func (k *Keyer) Text(v Ref) []byte {
	if k.compute == nil {
		return *As[[]byte](v)
	}
	if k.empty {
		return k.buf[:0]
	}
	k.compute(v)
	if k.whole {
		return *As[[]byte](k.Key)
	}
	k.buf = k.Encode(k.buf[:0], k.Key)
	return k.buf
}

// Append appends the encoded key of a value.
func (k *Keyer) Append(dst []byte, v Ref) []byte {
	if k.compute == nil {
		return append(dst, *As[[]byte](v)...)
	}
	k.compute(v)
	return k.Encode(dst, k.Key)
}

// Texts returns the encoded keys of a batch. They are valid until the next call of any method.
func (k *Keyer) Texts(b *Batch) [][]byte {
	if k.texts == nil {
		k.texts, k.words = make([][]byte, BatchLen), new([BatchLen][16]byte)
	}
	texts, copies := k.texts[:b.Len], k.buf[:0] // if the copies move, the texts before keep the old array
	for i := range texts {
		v, from := b.Enter(i), len(copies)
		switch {
		case k.compute == nil:
			texts[i] = *As[[]byte](v)
			continue
		case k.word != nil:
			if n, to := k.word(v), k.words[i][:]; n <= math.MaxUint32 {
				texts[i] = to[:wire.PutUint32((*[8]byte)(to), uint32(n))]
			} else {
				*As[uint64](k.Key) = n
				texts[i] = k.Encode(to[:0], k.Key)
			}
			continue
		case k.Bytes != nil:
			value := *As[[]byte](v)
			if texts[i] = k.Bytes(value); sameBytes(texts[i], value) {
				continue
			}
			copies = append(copies, texts[i]...)
		default:
			copies = k.Append(copies, v)
		}
		texts[i] = copies[from:]
	}
	k.buf = copies
	return texts
}

// hash returns that by which a value is routed.
func (k *Keyer) hash(v Ref) (uint64, error) {
	switch {
	case k.word != nil:
		n := k.word(v)
		if n > math.MaxUint16 && n <= math.MaxUint32 { // most ids: with a constant size the hash is known sooner
			lo, hi := short.WordHalves(wire.Uint32<<56|n<<24, 5)
			return short.Hash(lo, hi, 5), nil
		}
		if n <= math.MaxUint32 {
			form, size := wire.FormOfUint32(uint32(n))
			lo, hi := short.WordHalves(form, size)
			return short.Hash(lo, hi, size), nil
		}
		*As[uint64](k.Key) = n
		k.buf = k.Encode(k.buf[:0], k.Key)
		return tuple.Hash(k.buf), nil
	case k.Form.MayFail():
		text, err := k.tryText(v)
		return tuple.Hash(text), err
	}
	return tuple.Hash(k.Text(v)), nil
}

// tryText is Text with an error in place of the panic for a method of the key's type that fails.
func (k *Keyer) tryText(v Ref) (text []byte, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *codec.KeyError:
			err = r
		default:
			panic(r)
		}
	}()
	return k.Text(v), nil
}
