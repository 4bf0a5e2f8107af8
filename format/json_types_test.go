package format

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
)

// Most faults of JSON libraries come from the shape of a type, and not from
// the input: structs embedded twice, omitempty beside them, recursion, and structs of one pointer.
type (
	jsonTree[T any] struct {
		Value T                      `json:"value,omitempty"`
		Next  *jsonTree[T]           `json:"next,omitempty"`
		Below []jsonTree[T]          `json:"below"`
		Named map[string]jsonTree[T] `json:"named,omitempty"`
	}
	jsonEmbedsTree struct{ jsonTree[*string] }
	jsonPing       struct{ Pong *jsonPong }
	jsonPong       struct {
		Pings []jsonPing `json:",omitzero"`
		jsonEmbedsTree
	}
	// jsonEcho has its method on the pointer.
	jsonEchoes struct {
		Below []jsonEchoes
		Pair  *[1]jsonEchoes
		Next  *jsonEchoes
		Echo  jsonEcho
	}
	jsonEmbedsEchoes struct{ jsonEchoes }
	jsonList         []jsonList
	jsonDict         map[string]jsonDict
	jsonName         string
	// jsonOdd and jsonEven tell themselves whether they are zero, by a value and by a pointer.
	jsonOdd  struct{ N int }
	jsonEven int
)

func (o jsonOdd) IsZero() bool   { return o.N%2 != 0 }
func (e *jsonEven) IsZero() bool { return *e%2 == 0 }

var jsonLeaves = []any{
	"", 0, int8(0), uint64(0), 0.0, float32(0), false, []byte{}, struct{}{}, time.Time{}, time.Second, netip.Addr{},
	json.Number(""), json.RawMessage{}, jsonName(""), jsonLevel(0), jsonEcho{}, jsonOdd{}, jsonEven(0),
	jsonTree[int]{}, jsonTree[any]{}, jsonEmbedsTree{}, jsonPing{}, jsonList{}, jsonDict{}, jsonEchoes{}, jsonEmbedsEchoes{},
}

// jsonShapes makes random types and values.
type jsonShapes struct {
	*rand.Rand
	names int
}

func (r *jsonShapes) typ(depth int) reflect.Type {
	if depth <= 0 {
		return reflect.TypeOf(jsonLeaves[r.IntN(len(jsonLeaves))])
	}
	switch below := r.IntN(depth); r.IntN(7) {
	case 0, 1:
		return reflect.PointerTo(r.typ(below))
	case 2:
		return reflect.SliceOf(r.typ(below))
	case 3:
		return reflect.ArrayOf(r.IntN(3), r.typ(below))
	case 4:
		return reflect.MapOf(reflect.TypeOf([]any{"", 0, jsonName("")}[r.IntN(3)]), r.typ(below))
	}
	return r.record(depth)
}

func (r *jsonShapes) record(depth int) reflect.Type {
	fields := make([]reflect.StructField, r.IntN(4))
	if r.IntN(50) == 0 {
		fields, depth = make([]reflect.StructField, 300), 1
	}
	for i := range fields {
		r.names++
		f := reflect.StructField{Name: fmt.Sprint("F", r.names)}
		if f.Anonymous = depth > 1 && r.IntN(3) == 0; f.Anonymous {
			f.Type = r.record(depth - 1)
		} else {
			f.Type = r.typ(r.IntN(max(depth, 1)))
			f.Tag = []reflect.StructTag{``, `json:",omitempty"`, `json:",omitzero"`, `json:",omitempty,omitzero"`}[r.IntN(4)]
		}
		fields[i] = f
	}
	return reflect.StructOf(fields)
}

func (r *jsonShapes) fill(v reflect.Value, depth int) {
	if depth == 0 || r.IntN(4) == 0 {
		return
	}
	for _, fixed := range []any{time.Unix(1e9, 5).UTC(), netip.IPv6Loopback(), json.Number("1.0"), json.RawMessage(`[ 1 ]`), jsonEcho{"1"}} {
		if v.Type() == reflect.TypeOf(fixed) {
			v.Set(reflect.ValueOf(fixed))
			return
		}
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(fmt.Sprint("s", r.IntN(20)))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		r.fill(v.Elem(), depth-1)
	case reflect.Struct:
		for _, f := range v.Fields() {
			if f.CanSet() || f.Kind() == reflect.Struct {
				r.fill(f, depth)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(3), 3))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			r.fill(v.Index(i), depth-1)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range r.IntN(3) {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			r.fill(key, 1)
			r.fill(value, depth-1)
			v.SetMapIndex(key, value)
		}
	default:
		v.Set(reflect.ValueOf(r.IntN(4)).Convert(v.Type()))
	}
}

// Where a type is plain, the successes of our reader and writer are those of encoding/json.
func TestJSONAgreesOnRandomTypes(t *testing.T) {
	read, written := 0, 0
	for seed := range uint64(nightly.Seeds(8000, 100_000)) {
		r := &jsonShapes{Rand: rand.New(rand.NewPCG(seed, 0))}
		typ := r.typ(r.IntN(5))
		v := reflect.New(typ)
		r.fill(v.Elem(), 4)
		var want bytes.Buffer
		standard := json.NewEncoder(&want)
		standard.SetEscapeHTML(false)
		if err := standard.Encode(v.Interface()); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if shape := jsonWriting.plain(typ); shape != nil {
			got := shape.write(nil, v.UnsafePointer(), 0)
			if got != nil && string(got)+"\n" != want.String() {
				t.Errorf("seed %d: %.500v is written\n  as %.500s\nwant %.500s", seed, typ.String(), got, &want)
			}
			written += min(1, len(got))
		}
		a, b := reflect.New(typ), reflect.New(typ)
		err := json.Unmarshal(want.Bytes(), a.Interface())
		reader := plainReader{plainRoot: plainRoot{shape: jsonReading.plain(typ)}, maxDepth: 100}
		if reader.read(want.Bytes(), b) {
			read++
			if err != nil || !reflect.DeepEqual(a.Interface(), b.Interface()) {
				t.Errorf("seed %d: %.500v reads %.500sdifferently: %v", seed, typ.String(), &want, err)
			}
		}
	}
	if read < 100 || written < 100 {
		t.Errorf("only %d values were read as plain, and %d written", read, written)
	}
}
