package keyed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"math/bits"
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/stored"
)

// A keyKind knows how the keys of one map are hashed, stored and read.
type keyKind struct {
	text   bool // else an integer
	signed bool
	serial bool // see serial.go
	wide   bool // 64 bits, else 32
	name   string
	seed   maphash.Seed
	a, b   uint64
}

func keyKindOf(t reflect.Type, seed maphash.Seed) keyKind {
	// The seed differs in every process, so that chosen keys cannot collide. It has no visible effect: entries are kept
	// in order of insertion.
	kind := keyKind{seed: seed, a: maphash.String(seed, "a"), b: maphash.String(seed, "b") | 1}
	switch t.Kind() {
	case reflect.String:
		kind.text, kind.name = true, "string"
	case reflect.Int, reflect.Int32, reflect.Int64:
		kind.signed, kind.wide, kind.name = true, t.Size() == 8, "int"
	default:
		kind.wide, kind.name = t.Size() == 8, "uint"
	}
	return kind
}

// load returns the integer key at p.
func (kind *keyKind) load(p unsafe.Pointer) uint64 {
	if kind.wide {
		return *(*uint64)(p)
	}
	if kind.signed {
		return uint64(*(*int32)(p))
	}
	return uint64(*(*uint32)(p))
}

// store sets the integer key at p.
func (kind *keyKind) store(p unsafe.Pointer, n uint64) {
	if kind.wide {
		*(*uint64)(p) = n
	} else {
		*(*uint32)(p) = uint32(n)
	}
}

// hashNumber folds two products: after one, some seeds leave consecutive numbers in clusters.
func hashNumber(kind *keyKind, n uint64) uint64 {
	hi, lo := bits.Mul64(n^kind.a, kind.b)
	hi, lo = bits.Mul64(hi^lo, 0x9e3779b97f4a7c15)
	return hi ^ lo
}

// probeText hashes a short key by its head. Up to nine keys share one: those that differ in the zeros at their end.
func probeText(kind *keyKind, s string) probe {
	b := bytesOf(s)
	if len(b) > short.Max {
		return probe{hash: maphash.Bytes(kind.seed, b), head: binary.LittleEndian.Uint64(b), text: s}
	}
	if len(b) > 8 {
		head, tail := short.Halves(b)
		return probe{hash: hashNumber(kind, hashNumber(kind, head)+uint64(len(b))^tail), head: head, text: s}
	}
	head := headOf(b)
	return probe{hash: hashNumber(kind, head), head: head, text: s}
}

func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// headOf returns the bytes of a key of at most 8: with the length, these are the whole key.
func headOf(b []byte) uint64 {
	switch n := len(b); {
	case n >= 4:
		return uint64(binary.LittleEndian.Uint32(b)) | uint64(binary.LittleEndian.Uint32(b[n-4:]))<<(8*(n-4)&63)
	case n > 0: // first, middle and last: all there are
		return uint64(b[0]) | uint64(b[n/2])<<(8*(n/2)&63) | uint64(b[n-1])<<(8*(n-1)&63)
	}
	return 0
}

func (m *Map) appendKey(dst []byte, c *cell) []byte {
	switch {
	case m.kind.text:
		return append(binary.AppendUvarint(dst, uint64(c.size)), c.key()...)
	case m.kind.signed:
		return binary.AppendVarint(dst, int64(c.head))
	}
	return binary.AppendUvarint(dst, c.head)
}

var errKey = errors.New("bad key")

// read reads a key, which may share src, and returns what follows it.
func (kind *keyKind) read(src []byte) (q probe, rest []byte, err error) {
	if kind.text {
		b, rest, ok := stored.CutText(src)
		if !ok {
			return q, nil, errKey
		}
		return probeText(kind, unsafe.String(unsafe.SliceData(b), len(b))), rest, nil
	}
	var n uint64
	var width int
	if kind.signed {
		var i int64
		i, width = binary.Varint(src)
		n = uint64(i)
	} else {
		n, width = binary.Uvarint(src)
	}
	if width <= 0 {
		return q, nil, errKey
	}
	if !kind.wide && n != kind.narrow(n) {
		return q, nil, fmt.Errorf("%w: its key does not fit %s32: %s", ErrKind, kind.name, keepType)
	}
	return probe{hash: hashNumber(kind, n), head: n}, src[width:], nil
}

// narrow returns what is left of an integer in a key of 32 bits.
func (kind *keyKind) narrow(n uint64) uint64 {
	if kind.signed {
		return uint64(int32(n))
	}
	return uint64(uint32(n))
}

// An arena holds the bytes of text keys, many to a chunk, so that a new key is not an allocation. Its keys
// are never changed, so the keys that All yields need no copy; a chunk goes when nothing refers to it.
type arena struct{ chunk []byte }

const arenaChunk = 32 << 10

func (a *arena) own(s string) string {
	if len(s) == 0 {
		return ""
	}
	if len(s) > arenaChunk/4 {
		return string([]byte(s))
	}
	if len(s) > cap(a.chunk)-len(a.chunk) {
		a.chunk = make([]byte, 0, min(arenaChunk, max(2*cap(a.chunk), 512, len(s))))
	}
	n := len(a.chunk)
	a.chunk = append(a.chunk, s...)
	return unsafe.String(&a.chunk[n], len(s))
}
