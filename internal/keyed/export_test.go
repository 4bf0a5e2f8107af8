package keyed

import "unsafe"

// Most tests use the engine through package state, as programs do. So they are outside of this
// package, and look inside by these.

const (
	BinaryName   = binaryName
	MsgpackName  = msgpackName
	WholeName    = wholeName
	SecondMap    = secondMap
	CellSize     = cellSize
	PageSize     = pageSize
	MinIncrement = minIncrement
	SpoolChunk   = spoolChunk
)

var (
	Castagnoli  = castagnoli
	Parse       = parse
	MatchStored = matchStored
	MsgpackKind = msgpackKind
	PlainKind   = plainKind
	ValueKindOf = valueKindOf
)

type ValueKind = valueKind

func (k valueKind) Name() string                                       { return k.name }
func (k valueKind) Write(dst []byte, p unsafe.Pointer) ([]byte, error) { return k.write(dst, p) }
func (k valueKind) Read(src []byte, p unsafe.Pointer) error            { return k.read(src, p) }
func (k valueKind) OlderNamed(name string) (valueKind, error)          { return k.olderNamed(name) }

func (f field) Offset() uintptr  { return f.offset }
func (h header) Full() bool      { return h.full }
func (s *section) Value() string { return s.value }
func (s *section) Count() uint64 { return s.count }
func (s *Store) Idle() bool      { return s.phase == idle || s.phase == taken }

type Inside struct {
	Name                            string
	Pages, PageNumbers, Moves, Text int
	Omitted                         bool
	ValueOffset                     uintptr
}

func (m *Map) Inside() Inside {
	return Inside{m.name, len(m.order), len(m.pages), m.moves, m.text, m.index.omitted, m.memory.entry.Field(1).Offset}
}
