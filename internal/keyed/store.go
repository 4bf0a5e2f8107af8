package keyed

import (
	"errors"
	"fmt"
	"hash/maphash"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
)

// The errors of package state, which says when they occur.
var (
	ErrNoStore    = errors.New("state: no store")
	ErrName       = errors.New("state: invalid name of a map")
	ErrOpen       = errors.New("state: map is open already")
	ErrValue      = errors.New("state: unsupported type of value")
	ErrKind       = failure.New(failure.ProgramDiffers, "state: snapshot holds another type")
	ErrCorrupt    = failure.New(failure.Damaged, "state: damaged snapshot")
	ErrEncode     = errors.New("state: value cannot be encoded")
	ErrNoSnapshot = errors.New("state: no snapshot is in progress")
	ErrBusy       = errors.New("state: a snapshot is in progress")
	ErrOrder      = errors.New("state: increment does not follow")
)

// A Store is a state.Store, whose methods have the documentation of those with the same names.
type Store struct {
	rules rules.Rules // those of its task
	disk  *diskStore  // nil: its maps are in memory

	tables []*Map    // in the order of opening
	kept   []section // sections restored for maps that are not open yet, in the order restored
	seed   maphash.Seed
	epoch  uint32

	phase  phase
	number uint64 // of the last snapshot begun or applied
	stored chain  // as of the last stored snapshot
	taken  chain  // as of the snapshot in progress or taken
	frozen []*Map // the maps in it
	join   joiner

	of     *Store // of a view: the store whose maps it opens
	prefix string // of a view: of their names
	user   bool   // of a view: user code has it

	caller  *Caller // see CalledBy
	ofUsers []*Map  // those that were opened through such a view

	tidied, allOfUser bool     // see OfTask
	journal           *Journal // nil until it is asked for
}

// Used reports whether a map was opened or restored.
func (s *Store) Used() bool {
	if s.of == nil {
		return len(s.tables) > 0 || len(s.Unopened()) > 0
	}
	own := func(name string) bool { return strings.HasPrefix(name, s.prefix) }
	return slices.ContainsFunc(s.of.tables, func(t *Map) bool { return own(t.name) }) ||
		slices.ContainsFunc(s.of.Unopened(), own)
}

// HoldsText reports whether the values of an open map may have strings. The store may be nil.
func (s *Store) HoldsText() bool {
	if s != nil && s.of != nil {
		s = s.of
	}
	return s != nil && slices.ContainsFunc(s.tables, func(t *Map) bool { return holdsText(t.memory.value, map[reflect.Type]bool{}) })
}

// Unopened returns the maps that were restored and are not open.
func (s *Store) Unopened() (names []string) {
	names = s.disk.unopened()
	for _, k := range s.kept {
		if !slices.Contains(names, k.name) {
			names = append(names, k.name)
		}
	}
	return slices.DeleteFunc(names, hidden) // each goes with a map of the user's
}

// Within returns a view, which puts a prefix before the names of its maps.
func (s *Store) Within(name string) *Store {
	of := s
	if s.of != nil {
		of = s.of
	}
	return &Store{of: of, prefix: s.prefix + name + ".", user: s.user, caller: s.caller}
}

// NewStore returns an empty store for a task that works under some rules.
func NewStore(under rules.Rules) *Store {
	return &Store{rules: under, seed: maphash.MakeSeed(), epoch: 1}
}

// Open makes the map of a name, or the one restored under that name. The store may be nil.
func (s *Store) Open(name string, key, value reflect.Type) (*Map, error) {
	switch {
	case s == nil:
		return nil, fmt.Errorf("open map %.80q: %w: call Open in Prepare, with the context given there", name, ErrNoStore)
	case !msgid.ValidName(name):
		return nil, fmt.Errorf("open map %.80q: %w: want 1 to 64 of A-Z a-z 0-9 _ -", name, ErrName)
	}
	user, caller, direct := s.user, s.caller, s.of == nil // the library opens its own maps through views
	if s.of != nil {
		s, name = s.of, s.prefix+name
	}
	m, err := s.open(name, key, value)
	if err != nil {
		return nil, err
	}
	if user {
		s.ofUsers = append(s.ofUsers, m)
	}
	if user || (direct || s.allOfUser) && ofStep(name) {
		if err := s.Entrust(m); err != nil {
			return nil, err
		}
	}
	if caller != nil {
		if err := s.Track(m, caller, false); err != nil {
			return nil, err
		}
		m.homes.raw = true
	}
	return m, nil
}

func (s *Store) open(name string, key, value reflect.Type) (*Map, error) {
	switch {
	case !validTitle(name):
		return nil, fmt.Errorf("open map %.200q: %w: the view's name is not 1 to 64 of A-Z a-z 0-9 _ -", name, ErrName)
	case slices.ContainsFunc(s.tables, func(t *Map) bool { return t.name == name }):
		return nil, fmt.Errorf("open map %q: %w: open it once, in Prepare", name, ErrOpen)
	}
	form, err := codec.Once(value, valueKindOf)
	if err != nil {
		return nil, fmt.Errorf("open map %q: %w: %w", name, ErrValue, err)
	}
	if s.rules.StoresByMsgpack() {
		form = formerKind(value, form)
	}
	layout, _ := codec.Once(value, func(t reflect.Type) (memory, error) { return memoryOf(t), nil })
	m := &Map{name: name, kind: keyKindOf(key, s.seed), value: form, memory: layout}
	m.reset(s.epoch)
	if s.disk != nil {
		if err := s.disk.open(m); err != nil {
			return nil, fmt.Errorf("open map %q: %w", name, err)
		}
	}
	for _, k := range s.kept {
		if k.name != name {
			continue
		}
		if err := m.load(&k); err != nil {
			return nil, fmt.Errorf("open map %q: %w", name, err)
		}
	}
	s.kept = slices.DeleteFunc(s.kept, func(k section) bool { return k.name == name })
	s.tables = append(s.tables, m)
	if s.journal != nil {
		s.journal.attach(m)
	}
	return m, nil
}

// Remains names the map in which a task keeps the dormant state of its job. It belongs to no step.
const Remains = "askback-dormant"

// RemainsBlock is the size of that map's values, in bytes. A snapshot encodes thousands of them between two frames.
const RemainsBlock = 2 << 10

// ofStep reports whether a map holds entries of one of the task's steps.
func ofStep(name string) bool { return !hidden(name) && name != Remains }

// Len counts entries.
func (s *Store) Len() (n int) {
	for _, t := range s.tables {
		if ofStep(t.name) {
			n += t.len
		}
	}
	return n
}

// Size estimates the bytes in memory.
func (s *Store) Size() (n int) {
	s.Sizes(func(_ string, _, bytes int) { n += bytes })
	for _, t := range s.tables {
		if t.name == Remains && s.disk == nil {
			n += t.len * RemainsBlock
		}
	}
	for _, k := range s.kept {
		n += len(k.raw)
	}
	return n
}

// Sizes yields Len and Size for each open map.
func (s *Store) Sizes(yield func(name string, entries, bytes int)) {
	for _, t := range s.tables {
		size := t.size()
		if t.homes != nil && t.homes.records.nextSeq > 0 {
			size += t.homes.records.size()
		}
		if ofStep(t.name) {
			yield(t.name, t.len, size)
		}
	}
}

// validTitle reports whether a name is that of a map in the store: its own, after the names of views.
func validTitle(s string) bool {
	for part := range strings.SplitSeq(s, ".") {
		if !msgid.ValidName(part) {
			return false
		}
	}
	return true
}
