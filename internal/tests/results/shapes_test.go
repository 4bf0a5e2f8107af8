package results

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// A shapeSample is a value as state stores it.
type shapeSample struct {
	value any
	form  string
	bytes []byte
}

func stored[T any](v T) shapeSample {
	t := reflect.TypeFor[T]()
	m, err := (*keyed.Store)(state.NewStore()).Open("m", reflect.TypeFor[string](), t)
	if err != nil {
		panic(err)
	}
	e, ok := map[string]shape.Encoding{"codec": shape.Codec, "binary": shape.Own}[m.ValueKind()]
	if !ok {
		e = shape.Flat
	}
	b, err := m.WriteValue(nil, unsafe.Pointer(&v))
	if err != nil {
		panic(err)
	}
	return shapeSample{v, shape.Form{Encoding: e, Shape: codec.Shapes(e, t)(t)}.String(), b}
}

func (s shapeSample) fit(t reflect.Type, drop string, all ...shape.Conversion) *shape.Fit {
	form, ok := shape.Parse(s.form)
	if !ok || form.String() != s.form {
		panic(s.form)
	}
	return form.Fit(shape.Target{Type: t, ShapeOf: codec.Shapes(form.Encoding, t), Conversions: all, Drops: func(path string) bool { return path == drop }})
}

type (
	point    struct{ X, Y float32 }
	Numbered struct{ ID uint8 }
	flat     struct {
		Numbered
		n    int
		Raw  []byte
		Hash [2]byte
		Path []point
		None []string
		_    [0]func()
		OK   bool
	}
	rich struct {
		Numbered
		At    time.Time
		Seen  map[point]*[]int16
		Next  *point
		Big   *big.Int
		Addr  netip.Addr
		Odd   uint64 `msgpack:"a b:}"`
		Hash  [2]byte
		Raw   []byte
		Skip  int   `msgpack:"-" askback:"transient"`
		Cache *rich `askback:"-"`
		Conns []any `askback:"-"`
	}
)

var samples = map[string]shapeSample{
	`-5`:     stored(int64(-5)),
	`"+Inf"`: stored(math.Inf(1)),
	`{"a":[-1,1e400,true,null,{"b":"x\n","c":0.5}],"d":"1970-01-01T00:00:00Z"}`: stored(map[string]any{
		"a": []any{-1, json.Number("1e400"), true, nil, map[string]any{"b": "x\n", "c": 0.5}}, "d": time.Unix(0, 0).UTC()}),
	`null`:         stored([]byte(nil)),
	`"0x0a000001"`: stored(netip.MustParseAddr("10.0.0.1")),
	`{"Numbered":{"ID":200},"n":-3,"Raw":"","Hash":[1,2],"Path":[{"X":0.1,"Y":2}],"None":null,"OK":true}`: stored(
		flat{Numbered: Numbered{200}, n: -3, Raw: []byte{}, Hash: [2]byte{1, 2}, Path: []point{{0.1, 2}}, OK: true}),
	`{"ID":1,"At":"2020-01-02T03:04:05Z","Seen":{"{\"X\":1,\"Y\":2}":[null]},"Next":null,"Big":"7","Addr":"","a b:}":18446744073709551615,"Hash":[3,4],"Raw":"0x00"}`: stored(
		rich{Numbered: Numbered{1}, At: time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC), Seen: map[point]*[]int16{{1, 2}: new([]int16)}, Big: big.NewInt(7),
			Odd: math.MaxUint64, Hash: [2]byte{3, 4}, Raw: []byte{0}}),
}

// The text of a form is all that is needed to print a value, and to read it again.
func TestValuesAreReadByTheirForm(t *testing.T) {
	for want, s := range samples {
		form, _ := shape.Parse(s.form)
		if got, err := form.JSON(s.bytes); string(got) != want {
			t.Errorf("%s: %s, %v; want %s", s.form, got, err, want)
		}
		v := reflect.New(reflect.TypeOf(s.value))
		if err := s.fit(v.Type().Elem(), "").Read(s.bytes, v.UnsafePointer()); err != nil || !reflect.DeepEqual(v.Elem().Interface(), s.value) {
			t.Errorf("%s: read %+v, %v; want %+v", s.form, v.Elem(), err, s.value)
		}
		for n := range len(s.bytes) {
			if _, err := form.JSON(s.bytes[:n]); err == nil && form.Encoding != shape.Own {
				t.Errorf("%s: %d of %d bytes are a value", s.form, n, len(s.bytes))
			}
		}
	}
}

func by[Old, New any](f func(Old) (New, error)) shape.Conversion {
	return shape.Conversion{Old: reflect.TypeFor[Old](), New: reflect.TypeFor[New](), Do: func(from, to unsafe.Pointer) (err error) {
		*(*New)(to), err = f(*(*Old)(from))
		return err
	}}
}

func TestChangedShapes(t *testing.T) {
	type ab struct{ A, B int32 }
	type a struct{ A int32 }
	type renamed struct {
		C int64 `askback:"B"`
		A int64
		D string
	}
	type cents int32
	sum := by(func(v ab) (a, error) { return a{v.A + v.B}, nil })
	text := by(func(v a) (string, error) { return fmt.Sprint(v.A), nil })
	for name, c := range map[string]struct {
		from    shapeSample
		to      any
		drop    string
		by      []shape.Conversion
		problem string // the paths of the misfits, or the error of reading
	}{
		"renamed, wider and added": {from: stored(ab{1, 2}), to: renamed{C: 2, A: 1}},
		"the same in a map":        {from: stored(map[int8]ab{1: {1, 2}}), to: map[int64]renamed{1: {C: 2, A: 1}}},
		"from flat to codec": {from: stored(a{1}), to: struct {
			A int32
			T time.Time
		}{A: 1}},
		"narrower":            {from: stored(int64(1)), to: int32(1)},
		"too narrow":          {from: stored(int64(300)), to: int8(0), problem: "the stored value is 300, which does not fit int8: keep the wider type, or convert it with stream.Convert"},
		"without sign":        {from: stored(a{1}), to: struct{ A uint64 }{}, problem: "[.A]"},
		"with sign":           {from: stored(uint8(200)), to: int16(200)},
		"removed":             {from: stored([]struct{ In ab }{{ab{1, 2}}}), to: []struct{ In a }{}, problem: "[.In.B]"},
		"dropped":             {from: stored([]struct{ In ab }{{ab{1, 2}}}), to: []struct{ In a }{{a{1}}}, drop: ".In.B"},
		"dropped in a map":    {from: stored(map[string]*ab{"k": {1, 2}}), to: map[string]*a{"k": {1}}, drop: ".B"},
		"dropped in a key":    {from: stored(map[ab]bool{{1, 2}: true}), to: map[a]bool{}, drop: ".B", problem: "[.B]"},
		"changed and dropped": {from: stored(a{1}), to: struct{ A string }{}, drop: ".A"},
		"converted":           {from: stored([]ab{{1, 2}}), to: []a{{3}}, by: []shape.Conversion{sum}},
		"converted before":    {from: stored([]a{{3}}), to: []a{{3}}, by: []shape.Conversion{sum}},
		"converted twice":     {from: stored(map[int]ab{0: {1, 2}}), to: map[int]string{0: "3"}, by: []shape.Conversion{text, sum}},
		"keys become one":     {from: stored(map[ab]bool{{1, 2}: true, {2, 1}: true}), to: map[a]bool{}, by: []shape.Conversion{sum}, problem: "two keys of a map[results.a]bool have become one: convert the whole map"},
		"stored alike":        {from: stored(int32(1)), to: cents(0), by: []shape.Conversion{by(func(n int32) (cents, error) { return cents(100 * n), nil })}, problem: "[]"},
		"from its own form":   {from: stored(netip.MustParseAddr("::1")), to: "::1", by: []shape.Conversion{by(func(a netip.Addr) (string, error) { return a.String(), nil })}},
		"to its own form":     {from: stored("::1"), to: netip.MustParseAddr("::1"), by: []shape.Conversion{by(netip.ParseAddr)}},
		"a conversion fails":  {from: stored("x"), to: 0, by: []shape.Conversion{by(func(string) (int, error) { return 0, errors.New("no") })}, problem: "convert string to int: no"},
		"a conversion panics": {from: stored("x"), to: 0, by: []shape.Conversion{by(func(string) (int, error) { panic("no") })}, problem: "convert string to int: panic: no"},
	} {
		v, problem := reflect.New(reflect.TypeOf(c.to)), ""
		fit := c.from.fit(v.Type().Elem(), c.drop, c.by...)
		if len(fit.Misfits) > 0 {
			problem = fmt.Sprint([]string{fit.Misfits[0].Path})
		} else if err := fit.Read(c.from.bytes, v.UnsafePointer()); err != nil {
			problem = err.Error()
		}
		if problem != c.problem || problem == "" && !reflect.DeepEqual(v.Elem().Interface(), c.to) {
			t.Errorf("%s: %+v, %q; want %+v, %q", name, v.Elem(), problem, c.to, c.problem)
		}
	}
}

// Forms and values come from files.
func FuzzJSON(f *testing.F) {
	for _, s := range samples {
		f.Add(s.form, s.bytes)
	}
	f.Add("flat [2000000000][2000000000]{}", []byte{})
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		if form, ok := shape.Parse(text); ok {
			if out, err := form.JSON(value); err == nil && len(out) == 0 {
				t.Errorf("%q prints %x as nothing", text, value)
			}
		}
	})
}
