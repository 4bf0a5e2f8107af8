package fields

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// Some values that are never saved show from outside that they hold state. Save refuses them.

var (
	errQueue = errors.New("is a channel that holds values, which cannot be saved: " +
		"keep a queue in a slice; " + orTag)
	errWriter = errors.New("is a writer that holds back bytes for a buffer, and they cannot be saved: " +
		"flush it before the call returns, and close it if it compresses; " + orTag)
	errCaptured = errors.New("is a map that has changed, and cannot be saved because the factory gives the same map " +
		"to each task: make the map in the factory or in Prepare; if it gathers results for the rest of the program, " +
		"keep it in a field with the tag `askback:\"transient\"`")
)

// entriesOf copies a sync.Map.
func entriesOf(v reflect.Value) map[any]any {
	return maps.Collect(v.Addr().Interface().(*sync.Map).Range)
}

// checkSyncMap refuses a sync.Map that has other keys or values than after Prepare. A handle in it may be reopened.
func (d *differ) checkSyncMap(v reflect.Value, n *node) {
	same := func(now, was any) bool {
		if now != nil && d.info(reflect.TypeOf(now)).class == handleClass {
			return true
		}
		a, b := reflect.ValueOf(&now).Elem(), reflect.ValueOf(&was).Elem()
		return identical(a, b) || a.Comparable() && now == was
	}
	if !maps.EqualFunc(entriesOf(v), n.stored, same) {
		d.fail(errSyncMap)
	}
}

// checkQueue refuses a member of a struct if it is a channel in which the task keeps data for itself.
func (d *differ) checkQueue(v reflect.Value, t *info, n *node, i int) {
	m := t.members[i]
	if m.Kind() != reflect.Chan || m.ChanDir() != reflect.BothDir {
		return
	}
	queue, elem := m.of(v), d.info(m.Elem())
	if queue.Len() <= n.parts[i].len || d.shared[target(queue)] || slices.ContainsFunc(t.members, servesGoroutine) {
		return
	}
	if elem.class != handleClass && elem.class != fixedClass {
		d.fail(errQueue)
	}
}

// servesGoroutine reports whether a field is of a kind that stops a goroutine or waits for it. The channels beside it
// are likely to lead to that goroutine.
func servesGoroutine(m member) bool {
	switch m.Type {
	case reflect.TypeFor[sync.WaitGroup](), reflect.TypeFor[*sync.WaitGroup](), reflect.TypeFor[context.CancelFunc]():
		return true
	}
	if m.Kind() != reflect.Chan {
		return false
	}
	return m.Elem().Size() == 0 || m.Elem().Kind() == reflect.Bool || m.Elem() == errorType
}

// noteBuffer notes a struct of the baseline that a writer may write to.
func (r *recorder) noteBuffer(v reflect.Value) {
	if v.Type() == reflect.TypeFor[bytes.Buffer]() || v.Type() == reflect.TypeFor[strings.Builder]() {
		r.buffers[address(v)] = true
	}
}

// destinations names the field in which a writer of the standard library has the next writer.
var destinations = map[string]string{"*bufio.Writer": "wr", "*csv.Writer": "w", "*gzip.Writer": "w"}

// checkWriter refuses a handle that holds back bytes for a buffer of the baseline. The buffer would be restored
// without them.
func (d *differ) checkWriter(v reflect.Value) {
	var writers []reflect.Value
	for len(d.buffers) > 0 && v.IsValid() && len(writers) <= len(destinations) {
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		if v.Kind() != reflect.Pointer || v.IsNil() || d.shared[v.UnsafePointer()] {
			return
		}
		name, isWriter := destinations[v.Type().String()]
		if !isWriter {
			if d.buffers[v.UnsafePointer()] && slices.ContainsFunc(writers, holdsBack) {
				d.fail(errWriter)
			}
			return
		}
		writers = append(writers, v)
		v = v.Elem().FieldByName(name)
	}
}

// holdsBack reports whether a pointer leads to a bufio.Writer that is not flushed, or to a gzip.Writer that is in use.
func holdsBack(writer reflect.Value) bool {
	if writer.Type() == reflect.TypeFor[*bufio.Writer]() {
		return (*bufio.Writer)(writer.UnsafePointer()).Buffered() > 0
	}
	begun, closed := writer.Elem().FieldByName("wroteHeader"), writer.Elem().FieldByName("closed")
	return begun.IsValid() && closed.IsValid() && !begun.IsZero() && closed.IsZero()
}

// checkCaptured refuses a map that the factory has captured, if its size has changed and the user's code has no lock.
// Under a lock, such a map gathers the results of several tasks.
func (d *differ) checkCaptured(v reflect.Value, n *node) {
	if v.Kind() == reflect.Map && n.claim == nil && referenceOf(v) == n.ref && sizeOf(v) != n.len && !d.hasLock() {
		d.fail(errCaptured)
	}
}

// hasLock reports whether there is a lock among the types that the user's code refers to.
func (c *catalog) hasLock() bool {
	for t, x := range c.infos {
		if x.class == lockClass || t.Implements(reflect.TypeFor[sync.Locker]()) {
			return true
		}
	}
	return false
}

// sizeOf returns the length of a channel or of an addressable map, and 0 for any other value.
func sizeOf(v reflect.Value) int {
	switch v.Kind() {
	case reflect.Chan:
		return v.Len()
	case reflect.Map:
		return mapLen(address(v))
	}
	return 0
}

// mapLen reads the length of a map that another goroutine may be writing under a lock unknown to us. That reads one
// word, whereas reading the entries could end the process.
//
//go:norace
func mapLen(at unsafe.Pointer) int { return len(*(*map[int]int)(at)) }
