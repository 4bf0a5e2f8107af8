package usercode

import (
	"fmt"
	"reflect"
	"runtime"
	"sync"
	"weak"

	"github.com/askback/askback/bolt"
)

// instances holds what factories have returned in this process, and whether it has room for state. That is decided at
// first sight, before a task has changed it. An entry goes with its instance.
var instances = struct {
	sync.Mutex
	stateful map[instance]bool
}{stateful: map[instance]bool{}}

type instance struct {
	at  weak.Pointer[byte]
	typ reflect.Type // a struct has the address of its first field
}

// Claim notes that a factory has returned v. It fails if one has before, unless v has no room for state: two tasks
// would mix their state in it, and a restarted task would find that of the one that it replaces. Sink reports that
// v is a bolt without readers.
func Claim(v any, sink bool) error {
	if !OfUser(v) {
		return nil
	}
	value := reflect.ValueOf(v)
	at := memoryOf(value)
	if at == nil {
		return nil
	}
	key := instance{weak.Make(at), value.Type()}
	instances.Lock()
	defer instances.Unlock()
	stateful, again := instances.stateful[key]
	if !again {
		instances.stateful[key] = hasRoom(v, sink)
		runtime.AddCleanup(at, forget, key)
	}
	if stateful {
		return fmt.Errorf("its factory has returned the same %T again, but each task and each restart needs its own: "+
			"make a new one inside the factory or the method New", v)
	}
	return nil
}

func forget(key instance) {
	instances.Lock()
	defer instances.Unlock()
	delete(instances.stateful, key)
}

// memoryOf returns the memory that all copies of a value share and can change; nil if there is none. Of a struct that
// is a map among its fields, unless a pointer may lead to a lock for it.
func memoryOf(v reflect.Value) (at *byte) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.Type().Elem().Size() > 0 {
			return (*byte)(v.UnsafePointer())
		}
	case reflect.Map:
		return (*byte)(v.UnsafePointer())
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.Kind() == reflect.Pointer {
				return nil
			}
			if field.Kind() == reflect.Map && at == nil {
				at = (*byte)(field.UnsafePointer())
			}
		}
	}
	return at
}

// hasRoom reports whether an instance may get state. One whose fields are all set holds only settings. A sink with a
// lock, and a writer that is a map, gather values for their program on purpose.
func hasRoom(v any, sink bool) bool {
	_, prepares := v.(bolt.Preparer)
	_, restores := v.(bolt.Snapshotter)
	_, reads := v.(positioned)
	value := reflect.ValueOf(v)
	_, writes := value.Type().MethodByName("Write")
	if value.Kind() != reflect.Pointer {
		return !writes && hasEmptyMap(value)
	}
	if prepares || restores || reads {
		return true
	}
	if hasLock(value.Type().Elem()) {
		return !sink && !writes
	}
	return hasUnset(value.Elem())
}

// A positioned is a spout or a reader.
type positioned interface{ Position(dst []byte) []byte }

func hasLock(t reflect.Type) bool {
	if pkg := t.PkgPath(); pkg == "sync" || pkg == "sync/atomic" {
		return true
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if hasLock(f.Type) {
				return true
			}
		}
	}
	return false
}

func hasEmptyMap(v reflect.Value) bool {
	if v.Kind() == reflect.Struct {
		for _, field := range v.Fields() {
			if field.Kind() == reflect.Map && field.Len() == 0 {
				return true
			}
		}
	}
	return v.Kind() == reflect.Map && v.Len() == 0
}

// hasUnset reports whether a value, or a field of it, is zero or empty.
func hasUnset(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		for _, field := range v.Fields() {
			if hasUnset(field) {
				return true
			}
		}
		return false
	}
	return v.Type().Size() > 0 && v.IsZero()
}
