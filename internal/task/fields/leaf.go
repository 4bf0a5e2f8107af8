package fields

import (
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/askback/askback/internal/stored"
)

// appendLeaf appends a value that is saved whole or not at all. Equal values give equal bytes.
func appendLeaf(dst []byte, v reflect.Value, t *info) ([]byte, error) {
	switch t.class {
	case atomicClass:
		return appendAtomic(dst, v), nil
	case onceClass:
		return appendBool(dst, isDone(v)), nil
	case formClass:
		return appendForm(dst, v, t)
	}
	switch {
	case v.CanInt():
		return binary.AppendVarint(append(dst, tagInt), v.Int()), nil
	case v.CanUint():
		return binary.AppendUvarint(append(dst, tagUint), v.Uint()), nil
	case v.CanFloat():
		return appendFloat(append(dst, tagFloat), v.Float()), nil
	case v.CanComplex():
		return appendFloat(appendFloat(append(dst, tagComplex), real(v.Complex())), imag(v.Complex())), nil
	case v.Kind() == reflect.String:
		return stored.AppendText(append(dst, tagString), v.String()), nil
	}
	return appendBool(dst, v.Bool()), nil
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, tagTrue)
	}
	return append(dst, tagZero)
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}

func appendAtomic(dst []byte, v reflect.Value) []byte {
	switch a := v.Addr().Interface().(type) {
	case *atomic.Int32:
		return binary.AppendVarint(append(dst, tagInt), int64(a.Load()))
	case *atomic.Int64:
		return binary.AppendVarint(append(dst, tagInt), a.Load())
	case *atomic.Uint32:
		return binary.AppendUvarint(append(dst, tagUint), uint64(a.Load()))
	case *atomic.Uint64:
		return binary.AppendUvarint(append(dst, tagUint), a.Load())
	default:
		return appendBool(dst, a.(*atomic.Bool).Load())
	}
}

// isDone reports whether a sync.Once has run, which none of its methods tells.
func isDone(once reflect.Value) bool { return !once.FieldByName("done").IsZero() }

func appendForm(dst []byte, v reflect.Value, t *info) ([]byte, error) {
	if v.IsZero() {
		return append(dst, tagZero), nil
	}
	start := len(dst)
	dst, err := t.form.Append(dst, address(v))
	if err != nil {
		return nil, err
	}
	// The length goes in front of the bytes.
	size := len(dst) - start
	var room [1 + binary.MaxVarintLen64]byte
	head := binary.AppendUvarint(append(room[:0], tagForm), uint64(size))
	dst = append(dst, head...)
	copy(dst[start+len(head):], dst[start:start+size])
	copy(dst[start:], head)
	return dst, nil
}

// appendLeaves appends the elements of a slice or an array of leaves.
func appendLeaves(dst []byte, v reflect.Value, t *info) (_ []byte, err error) {
	if t.holdsBytes() {
		return append(dst, v.Bytes()...), nil
	}
	for i := 0; i < v.Len() && err == nil; i++ {
		dst, err = appendLeaf(dst, v.Index(i), t.elem)
	}
	return dst, err
}

func (t *info) holdsBytes() bool {
	return t.elem.class == scalarClass && t.elem.Kind() == reflect.Uint8
}

var errMisfit = errors.New("was saved with another type, or with a value that its type cannot hold")

// readLeaf reverses appendLeaf. A number may have got another type, if its value fits.
func readLeaf(r *stored.Reader, tag byte, v reflect.Value, t *info) error {
	switch {
	case t.class == atomicClass:
		return readAtomic(r, tag, v)
	case tag == tagZero:
		v.SetZero()
	case t.class == onceClass && tag == tagTrue:
		v.Addr().Interface().(*sync.Once).Do(func() {})
	case t.class == formClass && tag == tagForm:
		v.SetZero()
		if t.form.Decode(r.Text(), address(v)) != nil {
			return errMisfit
		}
	case t.class != scalarClass || !readScalar(r, tag, v):
		return errMisfit
	}
	return nil
}

func readScalar(r *stored.Reader, tag byte, v reflect.Value) (fits bool) {
	switch {
	case tag == tagTrue && v.Kind() == reflect.Bool:
		v.SetBool(true)
	case tag == tagString && v.Kind() == reflect.String:
		v.SetString(string(r.Text()))
	case tag == tagFloat && v.CanFloat():
		v.SetFloat(readFloat(r))
	case tag == tagComplex && v.CanComplex():
		v.SetComplex(complex(readFloat(r), readFloat(r)))
	case tag == tagInt:
		return setInt(v, r.Varint())
	case tag == tagUint:
		return setUint(v, r.Uvarint())
	default:
		return false
	}
	return true
}

func readFloat(r *stored.Reader) float64 { return math.Float64frombits(r.LittleEndian(8)) }

func setInt(v reflect.Value, n int64) (fits bool) {
	switch {
	case v.CanInt() && !v.OverflowInt(n):
		v.SetInt(n)
	case v.CanUint() && n >= 0 && !v.OverflowUint(uint64(n)):
		v.SetUint(uint64(n))
	case v.CanFloat():
		v.SetFloat(float64(n))
		return int64(v.Float()) == n
	default:
		return false
	}
	return true
}

func setUint(v reflect.Value, n uint64) (fits bool) {
	if v.CanUint() && !v.OverflowUint(n) {
		v.SetUint(n)
		return true
	}
	return n <= math.MaxInt64 && setInt(v, int64(n))
}

func readAtomic(r *stored.Reader, tag byte, v reflect.Value) error {
	switch a := v.Addr().Interface().(type) {
	case *atomic.Int32:
		return readInto(r, tag, a.Store)
	case *atomic.Int64:
		return readInto(r, tag, a.Store)
	case *atomic.Uint32:
		return readInto(r, tag, a.Store)
	case *atomic.Uint64:
		return readInto(r, tag, a.Store)
	default:
		return readInto(r, tag, a.(*atomic.Bool).Store)
	}
}

func readInto[T any](r *stored.Reader, tag byte, store func(T)) error {
	var value T
	if tag != tagZero && !readScalar(r, tag, reflect.ValueOf(&value).Elem()) {
		return errMisfit
	}
	store(value)
	return nil
}
