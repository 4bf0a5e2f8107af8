package fields

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// A value in an interface, such as in an element of container/list, is stored with the name of its type. A new process
// must find the type by that name, and package reflect offers no way. So we read the linker's list of types, which the
// Go project keeps open to other packages (go.dev/issue/67401). Asking users to register types would fail their jobs.

//go:linkname typelinks reflect.typelinks
func typelinks() (sections []unsafe.Pointer, offsets [][]int32)

// typesByName holds the types of the program. The linker lists those without a name, such as *T for each T.
var typesByName = sync.OnceValue(func() map[string][]reflect.Type {
	all := map[string][]reflect.Type{}
	add := func(t reflect.Type) {
		if name := nameOf(t); !slices.Contains(all[name], t) {
			all[name] = append(all[name], t)
		}
	}
	sections, offsets := typelinks()
	for i, section := range sections {
		for _, offset := range offsets[i] {
			var holder any
			(*[2]unsafe.Pointer)(unsafe.Pointer(&holder))[0] = unsafe.Add(section, offset)
			t := reflect.TypeOf(holder)
			add(t)
			if t.Kind() == reflect.Pointer {
				add(t.Elem())
			}
		}
	}
	return all
})

// nameOf returns the stored name of a type.
func nameOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		return "*" + nameOf(t.Elem())
	}
	if t.PkgPath() != "" {
		return t.PkgPath() + "." + t.Name()
	}
	return t.String()
}

// outlineOf tells types apart that two functions have declared under one name.
func outlineOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	parts := []string{t.Kind().String()}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			parts = append(parts, f.Name+" "+f.Type.String())
		}
	}
	return strings.Join(parts, ";")
}

// typeNamed returns the type of a name and an outline; nil unless there is exactly one.
func typeNamed(name, outline string) reflect.Type {
	found := typesByName()[name]
	if len(found) > 1 {
		found = slices.DeleteFunc(slices.Clone(found), func(t reflect.Type) bool { return outlineOf(t) != outline })
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}
