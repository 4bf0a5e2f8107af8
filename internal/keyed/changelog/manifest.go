package changelog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/stored"
)

// A mark names a piece. As in Raft, two changelogs that share a mark are equal up to it.
type mark struct{ number, writer uint64 }

// A run is a file of the pieces from first to last.
type run struct {
	File
	first, last uint64
}

// A Manifest is the stored state as of one snapshot.
type Manifest struct {
	base []File
	from mark  // the base has all pieces up to this one
	runs []run // those up to from are only for standbys that lag
	tail []byte
	head mark // the last piece
	next ID   // see Needs.From
}

// The keyed part of a snapshot is, with numbers as varints and counts before lists and bytes:
//
//	"AS" version  full?  from  head  next  base  runs  tail  xxHash64 of all before it
//
// In an increment, from is the head of the snapshot before, and there is no base. It has the new
// runs and the whole tail; or no run, and the new part of the tail.
//
// A piece, in a run or the tail, is
//
//	number  writer  writer of the piece before  bytes
func (m *Manifest) encode(full bool) []byte {
	b := append(make([]byte, 0, 128+48*(len(m.base)+len(m.runs))+len(m.tail)), 'A', 'S', stored.Manifest, 0)
	if full {
		b[3] = 1
	}
	b = appendNumbers(b, m.from.number, m.from.writer, m.head.number, m.head.writer)
	b = appendNumbers(appendID(b, m.next), uint64(len(m.base)))
	for _, f := range m.base {
		b = appendFile(b, f)
	}
	b = appendNumbers(b, uint64(len(m.runs)))
	for _, r := range m.runs {
		b = appendNumbers(appendFile(b, r.File), r.first, r.last)
	}
	b = append(appendNumbers(b, uint64(len(m.tail))), m.tail...)
	return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b))
}

// Is reports whether the keyed part of a snapshot is a manifest. Otherwise it holds the state itself.
func Is(keyed []byte) bool {
	return len(keyed) > 2 && string(keyed[:2]) == "AS" && keyed[2] == stored.Manifest
}

func decode(keyed []byte) (m *Manifest, full bool, err error) {
	body := len(keyed) - 8
	if body < 4 || !Is(keyed) || xxhash.Sum64(keyed[:body]) != binary.LittleEndian.Uint64(keyed[body:]) {
		return nil, false, fmt.Errorf("%w: the checksum of a manifest does not match", ErrDamaged)
	}
	r := stored.Reader{B: keyed[4:body]}
	m = &Manifest{from: readMark(&r), head: readMark(&r), next: readID(&r)}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		m.base = append(m.base, readFile(&r))
	}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		m.runs = append(m.runs, run{readFile(&r), r.Uvarint(), r.Uvarint()})
	}
	if m.tail = r.Text(); r.Bad || len(r.B) > 0 {
		return nil, false, fmt.Errorf("%w: the parts of a manifest do not add up", ErrDamaged)
	}
	return m, keyed[3] == 1, nil
}

// Read returns the manifest of a chain: the keyed parts of a full snapshot and of its increments.
func Read(chain [][]byte) (*Manifest, error) {
	all := new(Manifest)
	for i, keyed := range chain {
		m, full, err := decode(keyed)
		switch {
		case err != nil:
			return nil, err
		case full:
			all = m
		case i == 0 || m.from != all.head:
			return nil, fmt.Errorf("%w: a manifest does not follow the one before", ErrDamaged)
		case len(m.runs) > 0:
			all.runs, all.tail, all.head = append(all.runs, m.runs...), m.tail, m.head
		default:
			all.tail, all.head = append(all.tail, m.tail...), m.head
		}
	}
	return all, nil
}

// NeedsOf returns the needs of a full snapshot, by its keyed part; false if that is no manifest, or damaged.
// Of an increment it returns only the files that this adds.
func NeedsOf(keyed []byte) (Needs, bool) {
	m, _, err := decode(keyed)
	if err != nil {
		return Needs{}, false
	}
	needs := Needs{Files: make(map[ID]bool, len(m.base)+len(m.runs)), From: m.next}
	for _, f := range m.Files() {
		needs.Files[f.ID] = true
	}
	return needs, true
}

// Files returns all that the manifest lists.
func (m *Manifest) Files() []File { return slices.Concat(m.base, m.runsAfter(0)) }

// runsAfter returns the files with the pieces after a number.
func (m *Manifest) runsAfter(number uint64) (files []File) {
	for _, r := range m.runs {
		if r.last > number {
			files = append(files, r.File)
		}
	}
	return files
}

// Size returns the bytes that a restore reads: those of the base, and those of the pieces after it.
func (m *Manifest) Size() (base, pieces int64) {
	for _, f := range m.base {
		base += f.Size
	}
	return base, m.sizeAfter(m.from.number)
}

func (m *Manifest) sizeAfter(number uint64) int64 {
	n := int64(len(m.tail))
	for _, r := range m.runs {
		if r.last > number {
			n += r.Size
		}
	}
	return n
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendID(b []byte, id ID) []byte {
	return appendNumbers(b, uint64(id.Incarnation), id.Writer, id.Number)
}

func appendFile(b []byte, f File) []byte {
	b = append(appendNumbers(appendID(b, f.ID), uint64(len(f.Name))), f.Name...)
	return appendNumbers(b, uint64(f.Size), f.Sum)
}

func readMark(r *stored.Reader) mark { return mark{r.Uvarint(), r.Uvarint()} }
func readID(r *stored.Reader) ID     { return ID{uint32(r.Uvarint()), r.Uvarint(), r.Uvarint()} }

func readFile(r *stored.Reader) File {
	f := File{readID(r), Content{string(r.Text()), int64(r.Uvarint()), r.Uvarint()}}
	r.Bad = r.Bad || f.Size < 0
	return f
}
