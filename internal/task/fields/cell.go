package fields

import (
	"reflect"
	"sync/atomic"
	"unsafe"
)

// A cell is an atomic.Pointer or an atomic.Value. It is saved as the pointer or the interface that it holds.

// heldBy returns the type of what a cell holds.
func heldBy(cell reflect.Type) reflect.Type {
	if cell == reflect.TypeFor[atomic.Value]() {
		return reflect.TypeFor[any]()
	}
	return cell.Field(0).Type.Elem() // an atomic.Pointer[T] begins with a [0]*T
}

// load returns an addressable copy of what a cell holds.
func load(cell reflect.Value, t *info) reflect.Value {
	held := reflect.New(t.elem.Type).Elem()
	loadInto(held, cell)
	return held
}

func loadInto(held, cell reflect.Value) {
	if held.Kind() == reflect.Pointer {
		*(*unsafe.Pointer)(address(held)) = atomic.LoadPointer((*unsafe.Pointer)(address(cell)))
		return
	}
	*(*any)(address(held)) = (*atomic.Value)(address(cell)).Load()
}

func store(cell, held reflect.Value) {
	if held.Kind() == reflect.Pointer {
		atomic.StorePointer((*unsafe.Pointer)(address(cell)), held.UnsafePointer())
		return
	}
	value, next := (*atomic.Value)(address(cell)), held.Interface()
	if reflect.TypeOf(value.Load()) != reflect.TypeOf(next) { // Store would panic
		cell.SetZero()
	}
	if next != nil {
		value.Store(next)
	}
}

// cell compares what a cell holds. It leaves a connection alone that was opened after Prepare, with the struct around
// it.
func (d *differ) cell(held reflect.Value, t *info, n *node) bool {
	if len(n.parts) == 0 && !held.IsNil() && d.wrapsHandle(reflect.ValueOf(held.Interface())) {
		return false
	}
	return d.diff(held, t, n)
}

// wrapsHandle reports whether a value is, or points to, a struct with a handle that is set.
func (c *catalog) wrapsHandle(v reflect.Value) bool {
	if v = reflect.Indirect(v); !v.IsValid() {
		return false
	}
	for i, m := range c.info(v.Type()).members {
		if m.class == handleClass && !m.transient && !v.Field(i).IsZero() {
			return true
		}
	}
	return false
}

// cell reads a value or a patch of what a cell holds.
func (d *decoder) cell(v reflect.Value, t *info, read func(reflect.Value, *info)) {
	held := load(v, t)
	read(held, t.elem)
	store(v, held)
}
