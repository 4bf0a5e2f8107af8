package usercode

import (
	"reflect"
	"unsafe"
)

// Counters is the memory of the integer fields of a spout or a reader.
type Counters [][]byte

// CountersOf returns the counters of a pointer to a struct, with those of the structs of its package within it.
func CountersOf(source any) Counters {
	v := reflect.ValueOf(source)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return nil
	}
	return counters(v.Elem(), v.Type().Elem().PkgPath())
}

func counters(v reflect.Value, pkg string) (all Counters) {
	switch {
	case v.CanInt(), v.CanUint():
		return Counters{unsafe.Slice((*byte)(v.Addr().UnsafePointer()), v.Type().Size())}
	case v.Kind() == reflect.Struct && v.Type().PkgPath() == pkg:
		for _, field := range v.Fields() {
			all = append(all, counters(field, pkg)...)
		}
	}
	return all
}

// Read returns their bytes. A goroutine of the source may write one meanwhile, which only shows as a change.
//
//go:norace
func (c Counters) Read() (now []byte) {
	for _, counter := range c {
		//lint:ignore S1011 the race detector sees the copy of a whole slice
		for _, b := range counter {
			now = append(now, b)
		}
	}
	return now
}
