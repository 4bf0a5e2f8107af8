package codec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/testkit/must"
)

func nestedLists(depth int) (v any) {
	for range depth {
		v = []any{v}
	}
	return v
}

func someDynamic() []any {
	all := []any{
		nil, true, 1.0, "", "\xff", math.MinInt, math.MaxInt, uint64(math.MaxUint64), float32(0.1), json.Number("1.50"),
		time.Unix(5, 6).In(time.FixedZone("", 3600)), []string{}, map[string]int{"a": 1, "b": 2},
		[]any(nil), []any{}, map[string]any(nil), map[string]any{}, []map[string]any(nil), []map[string]any{nil, {"a": []any{}}},
	}
	for _, d := range dynamicTypes {
		all = append(all, reflect.Zero(d.typ).Interface())
	}
	byName := map[string]any{}
	for i, v := range all {
		byName[fmt.Sprint(i)] = v
	}
	return append(all, all, byName)
}

func TestDynamicValuesComeBack(t *testing.T) {
	type document struct {
		One    any
		ByName map[string]any
		List   []any
	}
	c, whole := exactOf[document](), must.Get(WholeFor(reflect.TypeFor[document]()))
	for _, one := range append(someDynamic(), nestedLists(wire.MaxDynamic)) {
		v := document{one, map[string]any{"a": one, "b": nil}, []any{one}}
		sent, kept := exactBack(t, v), document{}
		must.Do(t, whole.Decode(must.Get(whole.Append(nil, unsafe.Pointer(&v))), unsafe.Pointer(&kept)))
		if !reflect.DeepEqual(sent, v) || !reflect.DeepEqual(kept, v) || !bytes.Equal(encode(t, c, &v), encode(t, c, &sent)) {
			t.Errorf("%#v is sent as %#v and kept as %#v, or its bytes vary", v, sent, kept)
		}
	}
}

func TestDynamicBytesStay(t *testing.T) {
	var names []string
	for _, d := range dynamicTypes {
		names = append(names, d.typ.String())
	}
	const types = "time.Time json.Number int8 int16 int32 int64 uint uint8 uint16 uint32 uint64 float32 time.Duration " +
		"[]string []int []int64 []float64 map[string]string map[string]int map[string]int64 map[string]float64"
	if got := strings.Join(names, " "); !strings.HasPrefix(got, types) {
		t.Error(got)
	}
	var v any = map[string]any{"b": []any{1, nil}, "aa": int64(2)}
	in := tupleOf(t, exactOf[any](), &v)
	if got := fmt.Sprintf("%x", in.Raw(0)); got != "c900000012028082a26161c900000002020502a1629201c0" {
		t.Error(got)
	}
	var decoded any
	must.Do(t, in.Decode(0, &decoded))
	if got := fmt.Sprintln(in.Summary(100), in.Any(0), decoded); got != `{value: {"aa": 2, "b": [1, nil]}} map[aa:2 b:[1 <nil>]] map[aa:2 b:[1 <nil>]]`+"\n" {
		t.Error(got)
	}
}

func TestDynamicValuesThatCannotTravel(t *testing.T) {
	circle := map[string]any{}
	circle["a"], circle["b"] = circle, circle
	form := must.Get(Exact(reflect.TypeOf(circle)))
	for want, v := range map[string]map[string]any{
		`key "a": an any holds a []uint8`:     {"a": []byte{}, "b": new(int), "c": place{}},
		`key "b": an any holds a codec.place`: {"a": map[string]any{"b": []any{place{}}, "c": new(int)}},
		"more than 1000 deep":                 {"a": nestedLists(wire.MaxDynamic + 1)},
		"contains itself":                     circle,
	} {
		for range 20 { // in any order of the map
			if _, err := form.Write(nil, unsafe.Pointer(&v)); !strings.Contains(fmt.Sprint(err), want) {
				t.Fatalf("%v, want %s", err, want)
			}
		}
	}
	if _, err := WholeFor(reflect.TypeFor[map[any]int]()); err == nil {
		t.Error("state takes a map by any")
	}
}
