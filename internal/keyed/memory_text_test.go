package keyed

import (
	"reflect"
	"testing"
	"time"
)

func TestWhichValuesHoldText(t *testing.T) {
	type numbers struct {
		At   time.Time
		All  []byte
		Next *numbers
		By   map[int][2]float64
	}
	type named struct {
		Next  *named
		Names [][1]*string
	}
	for typ, want := range map[reflect.Type]bool{
		reflect.TypeFor[numbers]():        false,
		reflect.TypeFor[named]():          true,
		reflect.TypeFor[map[string]int](): true,
		reflect.TypeFor[[]any]():          true,
	} {
		if got := holdsText(typ, map[reflect.Type]bool{}); got != want {
			t.Errorf("%v: %v, want %v", typ, got, want)
		}
	}
}
