package keyed

import (
	"reflect"
	"time"
)

var timeType = reflect.TypeFor[time.Time]()

// toUTC puts the times within a value into UTC, also those in the keys of its maps. Msgpack reads them in the
// zone of the machine, so they would have another text after a restore than before.
func toUTC(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		if v.Type() == timeType {
			if v.CanSet() {
				v.Set(reflect.ValueOf(v.Interface().(time.Time).UTC()))
			}
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				toUTC(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		if k := v.Type().Elem().Kind(); k <= reflect.Complex128 || k == reflect.String {
			return
		}
		for i := range v.Len() {
			toUTC(v.Index(i))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			toUTC(v.Elem())
		}
	case reflect.Map:
		if v.IsNil() || !v.CanSet() {
			return
		}
		t := v.Type()
		own, key, value := reflect.MakeMapWithSize(t, v.Len()), reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		for it := v.MapRange(); it.Next(); { // what is in a map cannot be set
			key.SetIterKey(it)
			toUTC(key)
			value.SetIterValue(it)
			toUTC(value)
			own.SetMapIndex(key, value)
		}
		v.Set(own)
	}
}
