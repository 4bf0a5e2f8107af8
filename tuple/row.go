package tuple

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
)

// Errors of writing.
var (
	// ErrValueCount occurs when a row is emitted with another number of values than its stream has fields.
	ErrValueCount = errors.New("tuple: wrong number of values")
	// ErrEncode occurs when a value cannot be written as msgpack.
	ErrEncode = errors.New("tuple: cannot encode")
)

// A Sink takes the rows that are emitted.
type Sink interface {
	// Take receives a complete row, which is its own until it returns. Emit returns its error.
	Take(r *Row) error
}

// A Refuser is a Sink that also receives the errors of rows that were refused before they came to it: their emitter may
// ignore the error of Emit.
type Refuser interface {
	Refuse(err error)
}

// A Row builds a tuple, straight into its msgpack form:
//
//	out.Row().Bytes(word).Int(1).Emit()
//
// One call per field in the order of the fields, then Emit. Emit returns the first error of the calls before it. A Row
// belongs to one goroutine and is reused: Begin starts the next tuple. Nothing is allocated per tuple, except by
// Any and by those of Values that need it.
//
// The same values always give the same bytes, so that a replay repeats them: integers take their shortest form,
// whether by Int or Uint, strings are the same by String or Bytes, and maps are written in the order of their
// encoded keys.
type Row struct {
	buf    []byte
	at     []uint32 // where each value begins; as many as there are fields
	n      int      // how many values were given
	head   int      // length of the array header, which is the same for every tuple
	task   int
	key    uint64
	ahead  int    // the field that is hashed as it is appended; -1: none
	hash   uint64 // of that field
	has    rowFlags
	begun  uint32 // calls of Begin since the last Emit
	guard  *loan.Guard
	err    error
	broken error
	fields *Fields
	sink   Sink
}

// rowFlags are the optional parts that a row has since Begin.
type rowFlags uint8

const (
	hasTask rowFlags = 1 << iota
	hasKey
	hasHash
)

// NewRow returns a row for tuples with these fields, emitted to s.
func NewRow(f *Fields, s Sink) *Row {
	r := &Row{fields: f, sink: s, guard: guardOf(s), ahead: -1, at: make([]uint32, f.Len()), buf: make([]byte, 0, 128)}
	r.buf = wire.AppendArray(r.buf, f.Len())
	r.head = len(r.buf)
	return r
}

// NewBrokenRow returns a row whose every Emit fails with err: for a stream that does not exist, for example. The sink
// may be nil; it receives the error of every Emit if it is a Refuser.
func NewBrokenRow(err error, s Sink) *Row {
	r := NewRow(nil, s)
	r.broken, r.err = err, err
	return r
}

// Begin begins a new tuple, and forgets the one before.
func (r *Row) Begin() *Row {
	r.buf = r.buf[:r.head]
	r.n, r.has = 0, 0
	r.begun++
	if r.err != nil {
		r.err = r.broken
	}
	return r
}

// Emit ends the tuple and hands it to the sink.
func (r *Row) Emit() error {
	g := r.guard
	if r.n != len(r.at) || r.err != nil || r.begun != 1 || !g.Free() {
		if err := r.check(); err != nil {
			return err
		}
	}
	r.begun, g.Busy = 0, true
	err := r.sink.Take(r)
	g.Busy = false
	return err
}

// To names the task of the target operator that receives the tuple. It is for streams that are grouped directly.
func (r *Row) To(task int) *Row {
	r.task, r.has = task, r.has|hasTask
	return r
}

// Key sets the hash by which the tuple is routed, in place of one of its fields' hashes. It is for streams that are
// grouped by a key that the emitter computes.
func (r *Row) Key(hash uint64) *Row {
	r.key, r.has = hash, r.has|hasKey
	return r
}

// Bytes appends a string value. It need not be UTF-8. Bytes(b) and String(string(b)) give the same tuple.
func (r *Row) Bytes(b []byte) *Row {
	p, i, n := len(r.buf), r.n, len(b)
	if n > short.Max || uint(i) >= uint(len(r.at)) || cap(r.buf)-p <= short.Max {
		return r.text(b)
	}
	// Words and the like: no growing and no call.
	r.at[i], r.n = uint32(p), i+1
	to := (*[1 + short.Max]byte)(r.buf[p : p+1+short.Max])
	r.buf = r.buf[:p+1+n]
	to[0] = wire.FixStr | byte(n)
	var lo, hi uint64 // as short.Halves
	switch {
	case n >= 8:
		lo, hi = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[n-8:])
		binary.LittleEndian.PutUint64(to[1:], lo)
		binary.LittleEndian.PutUint64(to[n-7:], hi)
	case n >= 4:
		lo, hi = uint64(binary.LittleEndian.Uint32(b)), uint64(binary.LittleEndian.Uint32(b[n-4:]))
		binary.LittleEndian.PutUint32(to[1:], uint32(lo))
		binary.LittleEndian.PutUint32(to[n-3:], uint32(hi))
	case n > 0:
		first, middle, last := b[0], b[n>>1], b[n-1]
		to[1], to[1+n>>1], to[n] = first, middle, last
		lo = uint64(first)<<16 | uint64(middle)<<8 | uint64(last)
	}
	if i == r.ahead {
		r.hash, r.has = short.Hash(lo, hi, n), r.has|hasHash
	}
	return r
}

// text is Bytes for a value of any length.
func (r *Row) text(b []byte) *Row {
	if r.begin() {
		r.buf = append(wire.AppendStr(r.buf, len(b)), b...)
		r.fits()
	}
	return r
}

// String appends a string value.
func (r *Row) String(s string) *Row { return r.Bytes(unsafe.Slice(unsafe.StringData(s), len(s))) }

// Binary appends a binary value: like Bytes, but marked as not being text for readers in other languages.
func (r *Row) Binary(b []byte) *Row {
	if r.begin() {
		r.buf = append(wire.AppendBin(r.buf, len(b)), b...)
		r.fits()
	}
	return r
}

// Int appends an integer value.
func (r *Row) Int(n int64) *Row {
	p, i := len(r.buf), r.n
	if uint64(n) > math.MaxUint32 || uint(i) >= uint(len(r.at)) || cap(r.buf)-p < 8 {
		if r.begin() {
			r.buf = wire.AppendInt(r.buf, n)
		}
		return r
	}
	r.at[i], r.n = uint32(p), i+1
	form, size := wire.FormOfUint32(uint32(n))
	binary.BigEndian.PutUint64(r.buf[p:p+8], form)
	r.buf = r.buf[:p+size]
	if i == r.ahead {
		lo, hi := short.WordHalves(form, size)
		r.hash, r.has = short.Hash(lo, hi, size), r.has|hasHash
	}
	return r
}

// Uint appends an integer value.
func (r *Row) Uint(n uint64) *Row {
	if n <= math.MaxUint32 {
		return r.Int(int64(n))
	}
	if r.begin() {
		r.buf = wire.AppendUint(r.buf, n)
	}
	return r
}

// Float appends a floating-point value, always of 64 bits: Float(1) and Int(1) are different tuples, and so are
// Float(0) and Float(-0), so GroupBy refuses -0 in a key. Every NaN is written alike.
func (r *Row) Float(x float64) *Row {
	if r.begin() {
		r.buf = wire.AppendFloat(r.buf, x)
	}
	return r
}

// Bool appends a boolean value.
func (r *Row) Bool(x bool) *Row {
	if r.begin() {
		r.buf = wire.AppendBool(r.buf, x)
	}
	return r
}

// Nil appends nil.
func (r *Row) Nil() *Row {
	if r.begin() {
		r.buf = append(r.buf, wire.Nil)
	}
	return r
}

// Time appends a timestamp, to the nanosecond. Its time zone is not kept.
func (r *Row) Time(t time.Time) *Row {
	if r.begin() {
		r.buf = wire.AppendTime(r.buf, t)
	}
	return r
}

// Raw appends a value that is msgpack already, such as what Tuple.Raw returns. If v is not exactly one whole value, or
// nests deeper than MaxDepth, Emit returns the error.
func (r *Row) Raw(v []byte) *Row {
	if !r.begin() {
		return r
	}
	end, err := wire.Skip(v, 0, MaxDepth-1)
	if err == nil && end != len(v) {
		err = ErrMalformed
	}
	if err != nil {
		r.fail(fmt.Errorf("%w: field %s is given %d bytes that are not one value: %w", ErrEncode, r.fields.name(r.n-1), len(v), err))
		v = []byte{wire.Nil}
	}
	r.buf = append(r.buf, v...)
	r.fits()
	return r
}

// Tuple appends all values of a tuple, as they are.
func (r *Row) Tuple(t Tuple) *Row {
	if t.expired() {
		r.fail(loan.KeptTuple.Err())
		return r
	}
	c, n := t.c, r.n
	r.n += c.n
	if c.n == 0 || r.n > len(r.at) {
		return r
	}
	shift := uint32(len(r.buf)) - c.at[0] // wraps; so does the sum
	for i, at := range c.at[:c.n] {
		r.at[n+i] = at + shift
	}
	r.buf = append(r.buf, c.b[c.at[0]:c.end]...)
	r.fits()
	return r
}

// AvailableBuffer returns an empty slice over the row's free room, to be appended to and passed to the very next call
// of Raw: a nested value is built where it belongs, without a buffer of its own.
func (r *Row) AvailableBuffer() []byte { return r.buf[len(r.buf):] }

// Fail stands for a value that could not be made: Emit returns err, unless something failed before.
func (r *Row) Fail(err error) *Row {
	r.Nil()
	r.fail(err)
	return r
}

// Encoded returns the msgpack bytes of the whole tuple. They are valid until the next Begin.
func (r *Row) Encoded() []byte { return r.buf }

// Content returns the bytes of value i that a grouping hashes: the bytes of a string or binary value, the msgpack bytes of
// any other, nil if there is no such value. It is valid until the next Begin.
func (r *Row) Content(i int) []byte {
	n := min(r.n, len(r.at))
	if uint(i) >= uint(n) {
		return nil
	}
	end := len(r.buf)
	if i+1 < n {
		end = int(r.at[i+1])
	}
	return wire.Grouped(r.buf[r.at[i]:end:end])
}

// From returns the msgpack bytes of value i of a complete row, and of those after it, until the next Begin.
func (r *Row) From(i int) []byte { return r.buf[r.at[i]:] }

// Hash returns Hash(Content(i)), by which one field is grouped.
func (r *Row) Hash(i int) uint64 {
	if uint(i) < uint(len(r.at)) && r.n == len(r.at) {
		v := r.buf[r.at[i]:]
		if size := wire.Width[v[0]]; v[0]&0xe0 == wire.FixStr {
			return Hash(v[1:size])
		} else if size != 0 { // a number, or another value whose first byte has its size
			return Hash(v[:size])
		}
	}
	return Hash(r.Content(i))
}

// Direct returns the task that To named; ok is false if it named none.
func (r *Row) Direct() (task int, ok bool) { return r.task, r.has&hasTask != 0 }

// KeyHash returns the hash that Key set; ok is false if it set none.
func (r *Row) KeyHash() (hash uint64, ok bool) { return r.key, r.has&hasKey != 0 }

// HashAhead has the row hash the short values of a field as they are appended, while they are in registers. It is for sinks that group by that field.
func (r *Row) HashAhead(field int) { r.ahead = field }

// Hashed returns Hash of the field that HashAhead has named; ok is false if the row has not computed it.
func (r *Row) Hashed() (hash uint64, ok bool) { return r.hash, r.has&hasHash != 0 }

// Fields returns the fields of the row's stream.
func (r *Row) Fields() *Fields { return r.fields }

// begin begins a value. It returns false for one too many, which is counted and not written.
func (r *Row) begin() bool {
	i := r.n
	r.n++
	if i >= len(r.at) {
		return false
	}
	r.at[i] = uint32(len(r.buf))
	return true
}

// fits fails the row if it has outgrown what offsets and lengths can express.
func (r *Row) fits() {
	if uint64(len(r.buf)) > math.MaxUint32 {
		r.overflow()
	}
}

func (r *Row) overflow() {
	r.fail(fmt.Errorf("%w: a tuple of %d bytes", ErrEncode, len(r.buf)))
}

func (r *Row) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}
