package lifecycle

import (
	"reflect"
	"testing"
)

// A field that is not stored would be lost with each change of the leader.
func TestEachFieldIsPersisted(t *testing.T) {
	fields := reflect.TypeFor[Persisted]().NumField()
	if fields != reflect.TypeFor[State]().NumField() {
		t.Fatal("State and Persisted differ in their fields")
	}
	for i := range fields {
		var p Persisted
		field := reflect.ValueOf(&p).Elem().Field(i)
		switch {
		case field.CanInt():
			field.SetInt(1)
		case field.CanUint():
			field.SetUint(1)
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		default:
			field.SetString("a")
		}
		got := Load(p).Persisted()
		if got != p {
			t.Errorf("%+v comes back as %+v", p, got)
		}
	}
}
