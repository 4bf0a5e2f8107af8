package folders

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// set returns the value that a field of a type gets from a folder, or the error.
func set[T any](t *testing.T, folder string) string {
	var v T
	c := Of(reflect.TypeOf(v), "csv", "sales/v="+folder+"/0.csv")[0]
	must.Do(t, c.Set(rules.NewContext(t.Context(), rules.Eighth), reflect.ValueOf(new(T)).Elem()))
	if err := c.Set(t.Context(), reflect.ValueOf(&v).Elem()); err != nil {
		return err.Error()
	}
	return fmt.Sprint(v)
}

func TestValueIsKeptOrRefused(t *testing.T) {
	type plain[V any] struct{ V V }
	type omitting[V any] struct {
		V V `csv:",omitzero"`
	}
	const hive = "__HIVE_DEFAULT_PARTITION__"
	for i, c := range [][2]string{
		{set[plain[string]](t, "NULL"), "may mean that text"},
		{set[omitting[*string]](t, "NULL"), "{<nil>}"},
		{set[plain[*int]](t, "NULL"), "{<nil>}"},
		{set[plain[int]](t, "NULL"), "it is NULL"},
		{set[plain[int]](t, hive), "it is NULL"},
		{set[omitting[int]](t, hive), "{0}"},
		{set[plain[string]](t, hive), "{}"},
		{set[plain[int8]](t, "300"), "is no int8"},
	} {
		if !strings.Contains(c[0], c[1]) {
			t.Errorf("case %d: got %q, want %q", i, c[0], c[1])
		}
	}
}
