package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// A Set is the plain fields of one bolt, processor or writer.
type Set struct {
	*catalog
	root     reflect.Value // a pointer to the user's value
	rootInfo *info
	shared   map[unsafe.Pointer]bool // see Shared
	given    map[string]bool         // see Shared
	owner    uint64                  // of its claims

	baseline *node
	paths    map[string]reflect.Value // the references of the baseline, by their paths
	anchors  map[reference]string     // the paths of its handles and its shared memory
	settings map[string]setting       // by their paths
	buffers  map[unsafe.Pointer]bool  // the addresses of its byte buffers and string builders
	locks    []sync.Locker
}

// Covers reports whether user code can have plain fields. Askback's own bolts and writers look after theirs.
func Covers(user any) bool {
	if user == nil || isLibrary(packageOf(user)) {
		return false
	}
	v := reflect.Indirect(reflect.ValueOf(user))
	return v.IsValid() && v.Kind() != reflect.Func && v.Type().Size() > 0
}

// New records the baseline of user code that Covers accepts. It adds to shared.
func New(user any, shared Shared) *Set {
	s := &Set{catalog: newCatalog(user), shared: shared.memory, given: shared.given, owner: owners.Add(1)}
	s.root = addressable(reflect.ValueOf(user))
	s.rootInfo = s.catalog.root(user)
	if s.root.Kind() != reflect.Pointer { // its methods get a copy, and can change only what that refers to
		s.root = addressable(s.root.Addr())
		s.rootInfo = s.info(s.root.Type())
	}
	s.record()
	return s
}

func (s *Set) lock() {
	for _, l := range s.locks {
		l.Lock()
	}
}

func (s *Set) unlock() {
	for _, l := range slices.Backward(s.locks) {
		l.Unlock()
	}
}

// A trail names the field that is being read or written. It has no keys of maps, which are the user's data.
type trail []string

func (t *trail) push(name string) { *t = append(*t, name) }
func (t *trail) pop()             { *t = (*t)[:len(*t)-1] }

// maxTrail is how many names an error shows.
const maxTrail = 6

func (t trail) String() string { return strings.Join(t[:min(len(t), maxTrail)], ".") }

// problem returns an error about the field at the end of a trail.
func (s *Set) problem(at trail, err error) error {
	if len(at) == 0 {
		return fmt.Errorf("the value of %v %w", s.rootInfo.Type.Elem(), err)
	}
	return fmt.Errorf("field %v of %v %w", at, s.rootInfo.Type.Elem(), err)
}
