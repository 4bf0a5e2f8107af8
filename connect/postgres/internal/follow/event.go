package follow

import (
	"reflect"
	"time"
	"unsafe"
)

// A Target is a step that takes the rows of one table.
type Target struct {
	Step   string
	Table  string // as SQL
	Type   reflect.Type
	Fields []Field
	Stream bool  // it passes changes on, and keeps no rows
	Unread error // names the fields of Type that have no column; may be nil
}

func (t *Target) id() uint32 { return checksum(t.Step, t.Stream) }

// A Field of a target's type takes a column.
type Field struct {
	Column, Name string
	Type         reflect.Type
	Offset       uintptr
	SortedBy     string // a step that orders rows by its text, or ""
}

// An Op is a kind of Event.
type Op uint8

// The kinds of Event. That without one changes nothing.
const (
	Insert Op = iota + 1
	Update
	Delete
	Truncate
	Copy
	End // of a round
)

// An Event is a change for one target, or for several: no position lies between those of one message.
type Event struct {
	Op          Op
	target      int32
	Key, OldKey []byte         // the texts of the key's columns, each ended by a zero; OldKey only if it differs
	Row, Old    unsafe.Pointer `json:"-"` // of the target's type; each may be nil
	Missing     []string       // fields of Row that the log does not have
	Failed      *Failure       `json:"-"` // of a table: the fields of Row that are zero because they do not fit
	LSN         uint64         // of the commit
	micros      int64          // its time since 1970
	round       int64          // see RoundTime
	next        *Event
}

// A Failure is one of a list of fields that could not be decoded.
type Failure struct {
	Field string
	Why   error
	Next  *Failure
}

// For returns the change for a target, or nil.
func (e *Event) For(target int) *Event {
	for ; e != nil && e.Op != 0 && e.Op != End; e = e.next {
		if int(e.target) == target {
			return e
		}
	}
	return nil
}

// Time returns that of the commit; the zero time if the event is not from the log.
func (e *Event) Time() time.Time {
	if e.micros == 0 {
		return time.Time{}
	}
	return time.UnixMicro(e.micros).UTC()
}

// A slab hands out zero values of a type, and allocates many at once.
type slab struct {
	of         reflect.Type
	first      unsafe.Pointer
	size, left uintptr
}

func (s *slab) new() unsafe.Pointer {
	if s.left == 0 {
		s.size, s.left = s.of.Size(), 64
		s.first = reflect.MakeSlice(reflect.SliceOf(s.of), int(s.left), int(s.left)).UnsafePointer()
	}
	s.left--
	return unsafe.Add(s.first, s.left*s.size)
}

// An arena holds keys.
type arena []byte

// key joins some of the values of a row.
func (a *arena) key(values [][]byte, columns []int) []byte {
	if cap(*a)-len(*a) < 256 {
		*a = make([]byte, 0, 16<<10)
	}
	key := *a
	for _, c := range columns {
		key = append(append(key, values[c]...), 0)
	}
	*a = key[len(key):]
	return key[:len(key):len(key)]
}
