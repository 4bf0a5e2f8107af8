package keyed_test

import (
	"errors"
	"reflect"
	"testing"
	"unsafe"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

type (
	stop struct {
		Name  string
		Times []int32
	}
	route struct {
		Stops []stop
		Line  int
	}
)

var someRoute = route{[]stop{{"a", []int32{1, -2, 300}}, {"", nil}, {"c", []int32{}}}, 7}

func TestListsComeBack(t *testing.T) {
	if kind, want := must.Get(keyed.ValueKindOf(reflect.TypeFor[route]())), "{Stops:[]{Name:string Times:[]int} Line:int}"; kind.Name() != want {
		t.Errorf("the form is %s, want %s", kind.Name(), want)
	}
	roundTrip(t, route{}, someRoute, route{Stops: []stop{}})
	roundTrip(t, [][]byte{nil, {}, {1}})
	roundTrip(t, [2][]string{{"a"}, {"b", "c"}})
	roundTrip(t, []struct{}{{}, {}})
	roundTrip(t, []struct{ hidden []int }{{[]int{1}}})
}

func TestElementsGainFields(t *testing.T) {
	type wider struct {
		Zone  map[string]int
		Times []int64
		Name  string
	}
	got, err := reread[[]stop, []wider](t, someRoute.Stops)
	if want := []wider{{nil, []int64{1, -2, 300}, "a"}, {}, {nil, []int64{}, "c"}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	if _, err := reread[[]stop, []struct{ Name string }](t, someRoute.Stops); !errors.Is(err, state.ErrKind) {
		t.Errorf("elements without a stored field: %v", err)
	}
	if _, err := reread[[]stop, stop](t, someRoute.Stops); !errors.Is(err, state.ErrKind) {
		t.Errorf("one element for a list: %v", err)
	}
}

// Earlier builds stored values with lists by msgpack.
func TestListsOfEarlierBuilds(t *testing.T) {
	typ, got := reflect.TypeFor[route](), route{}
	stored := must.Get(keyed.MsgpackKind(typ).Write(nil, unsafe.Pointer(&someRoute)))
	kind := must.Get(keyed.ValueKindOf(typ))
	if err := must.Get(kind.OlderNamed(keyed.MsgpackName)).Read(stored, unsafe.Pointer(&got)); err != nil || !reflect.DeepEqual(got, someRoute) {
		t.Errorf("%+v, %v, want %+v", got, err, someRoute)
	}
}

func TestDamagedLists(t *testing.T) {
	kind := must.Get(keyed.ValueKindOf(reflect.TypeFor[route]()))
	whole := must.Get(kind.Write(nil, unsafe.Pointer(&someRoute)))
	damaged := [][]byte{{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0, 0}} // more elements than memory
	for n := range whole {
		damaged = append(damaged, whole[:n])
	}
	for _, b := range damaged {
		if kind.Read(b, unsafe.Pointer(new(route))) == nil {
			t.Errorf("% x was read", b)
		}
	}
	if _, err := kind.OlderNamed("{Stops:[]{}}"); !errors.Is(err, state.ErrKind) {
		t.Errorf("elements that take no byte: %v", err)
	}
}
