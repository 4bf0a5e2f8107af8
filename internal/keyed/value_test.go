package keyed_test

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

type inner struct {
	A int8
	B [3]uint16
}

type plain struct {
	I    int
	I16  int16
	I32  int32
	I64  int64
	U    uint
	U8   uint8
	U16  uint16
	U32  uint32
	U64  uint64
	F    float64
	f    float32 // stored too
	OK   bool
	S    string
	B, N []byte
	In   inner
}

type tagged struct {
	Kept   int
	Forgot int `msgpack:"-" askback:"transient"`
}

type deep struct {
	List []string
	Set  map[string]bool
	Ptr  *float64
	Nil  *int
	When time.Time
	Host netip.Addr
}

// Snapshots hold the form of their values under this name, and later builds read them.
func TestNameOfPlainValues(t *testing.T) {
	kind := must.Get(keyed.ValueKindOf(reflect.TypeFor[struct {
		N  int32
		U  uint8
		In inner
		L  [2]inner
	}]()))
	if want := "{N:int U:byte In:{A:int B:[3]uint} L:[2]{A:int B:[3]uint}}"; kind.Name() != want {
		t.Errorf("the form is %s, want %s", kind.Name(), want)
	}
}

func TestValuesComeBack(t *testing.T) {
	roundTrip(t, "", "text", "\x00")
	roundTrip(t, int64(math.MinInt64), -1, 0, math.MaxInt64)
	roundTrip(t, int8(math.MinInt8), math.MaxInt8)
	roundTrip(t, uint64(0), math.MaxUint64)
	roundTrip(t, uint8(0), 200, 255)
	roundTrip(t, uint16(math.MaxUint16))
	roundTrip(t, 0.5, math.Inf(-1), math.SmallestNonzeroFloat64)
	roundTrip(t, float32(1.5))
	roundTrip(t, true, false)
	roundTrip(t, []byte(nil), []byte{}, []byte("bytes"))
	roundTrip(t, struct{}{})
	roundTrip(t, plain{}, plain{
		math.MinInt, math.MinInt16, math.MinInt32, math.MinInt64, math.MaxUint, 255, math.MaxUint16, math.MaxUint32,
		math.MaxUint64, math.Pi, 1.5, true, "s", []byte("b"), nil, inner{-128, [3]uint16{1, 2, 3}},
	})
	roundTrip(t, [1000]int{999: 7})
	roundTrip(t, []int{1, 2, 3}, nil)
	roundTrip(t, map[string][]int{"a": {1}, "b": nil})
	roundTrip(t, tagged{Kept: 1})
	pi := math.Pi
	roundTrip(t, deep{}, deep{[]string{"a"}, map[string]bool{"x": true}, &pi, nil, time.Unix(5, 6), netip.MustParseAddr("::1")})
	roundTrip(t, time.Unix(1, 2).UTC())
	roundTrip(t, clock{3, 4})
	roundTrip(t, make([]byte, 3*keyed.SpoolChunk), []byte("short"), make([]byte, 130))
}

func roundTrip[V any](t *testing.T, values ...V) {
	t.Helper()
	s := state.NewStore()
	m := must.Get(state.Open[int, V](s, "m"))
	for i, v := range values {
		m.Put(i, v)
	}
	back := must.Get(state.Open[int, V](restore(t, snap(t, s, true)), "m"))
	for i, v := range values {
		got, _ := back.Get(i)
		if w, ok := any(v).(deep); ok { // times are equal without being the same
			g := any(got).(deep)
			if !g.When.Equal(w.When) {
				t.Errorf("time came back as %v, want %v", g.When, w.When)
			}
			g.When = w.When
			got = any(g).(V)
		}
		if !reflect.DeepEqual(got, v) {
			t.Errorf("%T came back as %.100v, want %.100v", v, got, v)
		}
	}
}

func TestNarrowerType(t *testing.T) {
	s := state.NewStore()
	must.Get(state.Open[int, int64](s, "m")).Put(1, 300)
	data := snap(t, s, true)
	if m := must.Get(state.Open[int, int16](restore(t, data), "m")); *m.Entry(1) != 300 {
		t.Error("300 does not come back as an int16")
	}
	for want, err := range map[string]error{
		"int8: want int8, got 300":                       second(reread[int64, int8](t, 300)),
		"want int16, got -32769":                         second(reread[int64, int16](t, math.MinInt16-1)),
		"want int32, got 2147483648":                     second(reread[int64, int32](t, math.MaxInt32+1)),
		"want uint16, got 65536":                         second(reread[uint64, uint16](t, math.MaxUint16+1)),
		"uint32: want uint32, got 4294967296":            second(reread[uint64, uint32](t, math.MaxUint32+1)),
		"}.N: want uint32, got 4294967296":               second(reread[struct{ N uint }, struct{ M, N uint32 }](t, struct{ N uint }{math.MaxUint32 + 1})),
		"].V[].V[1].V: want int8, got 300":               second(reread[box[[]box[[2]box[int]]], box[[]box[[2]box[int8]]]](t, box[[]box[[2]box[int]]]{[]box[[2]box[int]]{{}, {[2]box[int]{{1}, {300}}}}})),
		"V: want integer of 8 bits with sign, got 300":   second(reread[*box[int], *box[int8]](t, &box[int]{300})),
		"V: want integer from 0 up, got a negative":      second(reread[*box[int], *box[uint]](t, &box[int]{-1})),
		"V: want number within the range of 32 bits":     second(reread[*box[float64], *box[float32]](t, &box[float64]{1e300})),
		`is stored as "float64" and is float32 now`:      second(reread[float64, float32](t, 1)),
		"UnmarshalBinary of keyed_test.picky rejects it": second(reread[clock, picky](t, clock{})),
		"keyed_test.touchy panicked at it":               second(reread[moody, touchy](t, moody{})),
		"its key does not fit int32":                     reopen[int64, int32](t, rules.Latest, int64(math.MinInt32-1), 1, 1),
		"its key does not fit uint32":                    reopen[uint64, uint32](t, rules.Latest, uint64(math.MaxUint32+1), 1, 1),
		// Formats 1 and 2 stored these by msgpack, which cuts integers off, and as a tuple.
		"V: want integer of 16 bits with sign, got 70000": reopen[int, int](t, rules.Second, 1, &box[int]{70000}, &box[int16]{}),
		"want integer from 0 up, got a negative integer":  reopen[int, int](t, rules.Second, 1, map[int]int{1: -1}, map[int]uint{}),
		"V: want integer of 8 bits with sign, got 301":    reopen[int, int](t, rules.Second, 1, sent[int]{V: 301}, sent[int8]{}),
	} {
		if text := fmt.Sprint(err); !errors.Is(err, state.ErrKind) || errors.Is(err, state.ErrCorrupt) ||
			!strings.Contains(text, `map "m"`) || !strings.Contains(text, want) || !strings.Contains(text, keyed.SecondMap) {
			t.Errorf("%v\nwant ErrKind with %s", err, want)
		}
	}
	must.Do(t, reopen[int, int](t, rules.Second, 1, []*int{nil, new(100)}, []int8{}))
}

// stars is an integer that msgpack stores as a text.
type stars int8

func TestIntegerWithAnotherFormOpens(t *testing.T) {
	msgpack.Register(stars(0),
		func(e *msgpack.Encoder, v reflect.Value) error {
			return e.EncodeString(strings.Repeat("*", int(v.Int())))
		},
		func(d *msgpack.Decoder, v reflect.Value) error {
			s, err := d.DecodeString()
			v.SetInt(int64(len(s)))
			return err
		})
	must.Do(t, reopen[int, int](t, rules.Second, 1, map[string]stars{"a": 3}, map[string]stars{}))
}

type (
	box[T any]  struct{ V T }
	sent[T any] struct {
		codec.Sent
		V T
	}
	picky  struct{}
	touchy struct{}
)

func (touchy) MarshalBinary() ([]byte, error) { return nil, nil }
func (*touchy) UnmarshalBinary([]byte) error  { panic("too short") }
func (picky) MarshalBinary() ([]byte, error)  { return nil, nil }
func (*picky) UnmarshalBinary([]byte) error   { return errors.New("unknown version") }

// reopen stores an entry under some rules, and opens its map with other types.
func reopen[OldK, NewK state.Key, Old, New any](t *testing.T, under rules.Rules, k OldK, v Old, _ New) error {
	t.Helper()
	s := (*state.Store)(keyed.NewStore(under))
	must.Get(state.Open[OldK, Old](s, "m")).Put(k, v)
	return second(state.Open[NewK, New](restore(t, snap(t, s, true)), "m"))
}

type moody struct{ fails, panics bool }

func (m moody) MarshalBinary() ([]byte, error) {
	if m.panics {
		panic("mood")
	}
	if m.fails {
		return nil, errors.New("mood")
	}
	return nil, nil
}
func (m *moody) UnmarshalBinary([]byte) error { return nil }

func TestValueThatCannotBeEncoded(t *testing.T) {
	s := state.NewStore()
	m := must.Get(state.Open[int, moody](s, "moods"))
	for _, bad := range []moody{{fails: true}, {panics: true}} {
		m.Put(1, bad)
		s.Begin(true)
		m.Put(1, moody{}) // encodes the old value, and cannot report its error
		if _, err := s.Step(10); !errors.Is(err, state.ErrEncode) {
			t.Errorf("Step: %v, want ErrEncode", err)
		}
		if s.Take() != nil {
			t.Error("Take returns a snapshot that cannot be finished")
		}
		s.Abort()
		snap(t, s, false)
	}
}

func TestIntegersOfEveryWidth(t *testing.T) {
	var all []int64
	for shift := range 64 {
		n := int64(0x5a3c_96e1_7b2d_48f5) >> shift
		all = append(all, n, -n, 1<<shift, 1<<shift-1, -1<<shift)
	}
	roundTrip(t, all) // in a list, so that others follow each
}
