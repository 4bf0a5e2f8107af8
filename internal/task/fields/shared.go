package fields

import (
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"
	"weak"
)

// Shared is what the user code of a task has in common with the rest of the program.
type Shared struct {
	memory map[unsafe.Pointer]bool
	given  map[string]bool // the names, in lower case, of the scalar fields that the factory sets
}

// NewShared returns an empty Shared.
func NewShared() Shared { return Shared{map[unsafe.Pointer]bool{}, map[string]bool{}} }

// Find adds what two results of one factory both refer to: the factory has not made it, but captured it. Find does not
// read that memory. It also adds the settings in which the two agree.
func (s Shared) Find(user, twin any) {
	if user == nil || reflect.TypeOf(user) != reflect.TypeOf(twin) {
		return
	}
	f := finder{newCatalog(user), s, map[reference]bool{}}
	f.compare(addressable(reflect.ValueOf(user)), addressable(reflect.ValueOf(twin)), f.root(user))
}

// root returns the info of a bolt. It is no handle, even if it has a channel and a method Close.
func (c *catalog) root(user any) *info {
	t := reflect.TypeOf(user)
	x := c.info(t)
	if t.Kind() == reflect.Pointer && x.class == handleClass {
		x.class, x.elem = pointerClass, c.info(t.Elem())
	}
	return x
}

type finder struct {
	*catalog
	Shared
	seen map[reference]bool
}

func (f *finder) compare(a, b reflect.Value, t *info) {
	if at := target(a); at != nil && at == target(b) {
		f.memory[at] = true
		return
	}
	switch t.class {
	case cellClass:
		f.compare(load(a, t), load(b, t), t.elem)
	case structClass:
		for _, m := range t.members {
			switch x, y := m.of(a), m.of(b); {
			case m.transient:
			case m.class != scalarClass:
				f.compare(x, y, m.info)
			case !x.IsZero() && x.Equal(y):
				f.given[m.folded] = true
			}
		}
	case listClass:
		for i := 0; i < min(a.Len(), b.Len()) && t.elem.class != scalarClass; i++ {
			f.compare(a.Index(i), b.Index(i), t.elem)
		}
	case mapClass:
		for entries := a.MapRange(); t.elem.class != scalarClass && entries.Next(); {
			if other := b.MapIndex(entries.Key()); other.IsValid() {
				f.compare(addressable(entries.Value()), addressable(other), t.elem)
			}
		}
	case pointerClass:
		if !a.IsNil() && !b.IsNil() && !f.seen[referenceOf(a)] {
			f.seen[referenceOf(a)] = true
			f.compare(a.Elem(), b.Elem(), t.elem)
		}
	case interfaceClass:
		if !a.IsNil() && !b.IsNil() && a.Elem().Type() == b.Elem().Type() {
			f.compare(addressable(a.Elem()), addressable(b.Elem()), f.info(a.Elem().Type()))
		}
	}
}

// target returns the memory that a pointer, a map, a channel or a slice refers to; nil if there is none.
func target(v reflect.Value) unsafe.Pointer {
	switch kind := v.Kind(); {
	case kind == reflect.Map, kind == reflect.Chan,
		kind == reflect.Pointer && v.Type().Elem().Size() > 0,
		kind == reflect.Slice && v.Cap() > 0 && v.Type().Elem().Size() > 0:
		return v.UnsafePointer()
	}
	return nil
}

// A claim is a task's hold on memory that its baseline refers to. Prepare runs only once, so Find cannot tell whether
// it has made a value or taken it from a global variable. Memory that a second baseline claims, in another task or a
// later incarnation, is shared.
type claim struct {
	owner  uint64
	shared atomic.Bool
}

var (
	claims sync.Map // weak.Pointer[byte] → *claim, until the memory is freed
	owners atomic.Uint64
)

func claimFor(owner uint64, at unsafe.Pointer) *claim {
	key := weak.Make((*byte)(at))
	held, known := claims.LoadOrStore(key, &claim{owner: owner})
	if !known {
		runtime.AddCleanup((*byte)(at), func(key weak.Pointer[byte]) { claims.Delete(key) }, key)
	}
	c := held.(*claim)
	if c.owner != owner {
		c.shared.Store(true)
	}
	return c
}
