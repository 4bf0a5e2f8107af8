package table

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/decimal"
)

// A field of an aggregate's row that no result goes Into is zero in every row. That is right if a later function
// computes it, so only an output that takes such rows as they are is refused.

// withoutInto returns the exported fields of a struct that no result goes into, wholly or in part.
func withoutInto[T, R any](fields func(*R) Fields[T]) (left []reflect.StructField) {
	r, t := new(R), reflect.TypeFor[R]()
	if t.Kind() != reflect.Struct {
		return nil
	}
	all, start := fields(r), reflect.ValueOf(r).Pointer()
	for f := range t.Fields() {
		covers := func(into Field[T]) bool {
			from := into.at - start
			return from < f.Offset+f.Type.Size() && f.Offset < from+into.size
		}
		if f.IsExported() && f.Type.Size() > 0 && !slices.ContainsFunc(all, covers) {
			left = append(left, f)
		}
	}
	return left
}

// unfilled describes the first of some such fields, with the remedy; "" if there is none.
func unfilled(left []reflect.StructField) string {
	if len(left) == 0 {
		return ""
	}
	return fmt.Sprintf("no result goes Into field %s, so it would be zero in every row: "+
		"add an aggregation for it, compute it with Map, or remove it", left[0].Name)
}

// besideKey describes a field of an Aggregate that neither takes a result nor is set by the key function; "" for none.
// Go cannot tell which fields a function sets, so it is called with rows in which nothing is zero.
func besideKey[T, R any](fields []reflect.StructField, key func(T) R) (text string) {
	defer func() { _ = recover() }() // the function does not accept such rows, so nothing is known
	fields = slices.DeleteFunc(slices.Clone(fields), func(f reflect.StructField) bool {
		return looksLikeKey(f, fields)
	})
	for _, n := range []int64{1, 97, 1_234_567_891_234_567, -1_234_567_891_234_567} {
		if len(fields) == 0 {
			break
		}
		var row T
		fillProbe(reflect.ValueOf(&row).Elem(), n, 0)
		keyed := reflect.ValueOf(key(row))
		fields = slices.DeleteFunc(fields, func(f reflect.StructField) bool {
			return !keyed.FieldByIndex(f.Index).IsZero()
		})
	}
	if len(fields) == 0 {
		return ""
	}
	return unfilled(fields) + "; if the key function sets it, tag it `table:\"key\"`"
}

// looksLikeKey reports whether one of the fields without a result counts as a part of the key, even if it is zero for
// made-up rows, as after a condition or a lookup. Keys usually come first, and are seldom measures.
func looksLikeKey(f reflect.StructField, all []reflect.StructField) bool {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch place := f.Index[0]; {
	case place == 0 || f.Tag.Get("table") == "key":
		return true
	case t == reflect.TypeFor[string]() || t == reflect.TypeFor[bool]():
		return place < len(all) && all[place].Name == f.Name // no result comes before it
	}
	return !isMeasure(t)
}

var decimalType, timeType = reflect.TypeFor[decimal.Decimal](), reflect.TypeFor[time.Time]()

func isMeasure(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return t == decimalType || t == timeType ||
		t.PkgPath() == "" && (zero.CanInt() || zero.CanUint() || zero.CanFloat())
}

// maxProbeDepth ends the descent into a recursive type.
const maxProbeDepth = 8

// fillProbe sets every exported part of a value to something that follows from n.
func fillProbe(v reflect.Value, n int64, depth int) {
	switch {
	case depth > maxProbeDepth:
	case v.Kind() == reflect.Struct && v.Type() != decimalType && v.Type() != timeType:
		for i := range v.NumField() {
			fillProbe(v.Field(i), n, depth+1)
		}
	case !v.CanSet():
	case v.Type() == decimalType:
		v.Set(reflect.ValueOf(decimal.FromInt(n)))
	case v.Type() == timeType:
		v.Set(reflect.ValueOf(time.Unix(1_234_567_891+n%1e8, 123_456_789).UTC()))
	case v.CanInt():
		v.SetInt(n)
	case v.CanUint():
		v.SetUint(uint64(n))
	case v.CanFloat():
		v.SetFloat(float64(n))
	case v.Kind() == reflect.Bool:
		v.SetBool(n > 0)
	case v.Kind() == reflect.String:
		v.SetString(fmt.Sprint(n))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillProbe(v.Elem(), n, depth+1)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillProbe(v.Index(0), n, depth+1)
	}
}
