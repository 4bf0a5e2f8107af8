package relation

import (
	"database/sql/driver"
	"reflect"

	"github.com/askback/askback/internal/operator"
)

// A null tells how the values of a type stand for SQL's NULL, if they can.
type null struct {
	of      reflect.Type // of the values that are not NULL
	pointer bool         // nil is NULL
	flagged bool         // the last field tells, as Valid does in sql.Null
	valid   uintptr      // the offset of that flag
}

func nullOf(t reflect.Type) null {
	if t.Kind() == reflect.Pointer {
		return null{of: t.Elem(), pointer: true}
	}
	n := null{of: t}
	if t.Kind() != reflect.Struct || t.NumField() < 2 || !t.Implements(reflect.TypeFor[driver.Valuer]()) {
		return n
	}
	flag := t.Field(t.NumField() - 1)
	if flag.Name != "Valid" || flag.Type.Kind() != reflect.Bool {
		return n
	}
	n.flagged, n.valid = true, flag.Offset
	if t.NumField() == 2 {
		n.of = t.Field(0).Type
	}
	return n
}

func (n *null) is(v operator.Ref) bool {
	return n.value(v) == nil || n.flagged && !*operator.As[bool](operator.Field(v, n.valid))
}

// value returns the value within one that is not NULL.
func (n *null) value(v operator.Ref) operator.Ref {
	if n.pointer {
		return *operator.As[operator.Ref](v)
	}
	return v
}

// mark makes v NULL or not, and returns where its value belongs. A pointer is made to point to room.
func (n *null) mark(v, room operator.Ref, valid bool) operator.Ref {
	switch {
	case n.flagged:
		*operator.As[bool](operator.Field(v, n.valid)) = valid
	case n.pointer && valid:
		*operator.As[operator.Ref](v) = room
		return room
	case n.pointer:
		*operator.As[operator.Ref](v) = nil
		return room
	}
	return v
}
