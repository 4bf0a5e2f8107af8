package files

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// A manifest is a list as a position holds it, so that a restored task goes on with the files and lengths that its
// predecessor had, whatever was added since. It is made once, and has a bounded size, since every snapshot repeats it:
//
//	flags, sample, number of files, the list's fingerprint, and then
//	a short list    of each file: bytes in common with the path before, the rest of its path, size, mark
//	a long list     the latest time of modification, and a sketch
const (
	flagByName = 1 << iota
	flagSketch
)

// encode returns the manifest.
func (l *fileList) encode(newest int64) []byte {
	b := []byte{0}
	if l.byName {
		b[0] |= flagByName
	}
	b = binary.AppendUvarint(b, uint64(l.sample))
	b = binary.AppendUvarint(b, uint64(len(l.files)))
	b = binary.BigEndian.AppendUint64(b, l.print)
	head, before := len(b), ""
	for _, f := range l.files {
		n := 0
		for n < min(len(before), len(f.path)) && before[n] == f.path[n] {
			n++
		}
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(n)), uint64(len(f.path)-n))
		b = binary.AppendUvarint(append(b, f.path[n:]...), uint64(f.size))
		b, before = binary.AppendUvarint(b, uint64(f.mark)), f.path
		if len(b)-head > sketchBytes {
			s := new(sketch)
			for _, f := range l.files {
				s.toggle(entryOf(f))
			}
			b[0] |= flagSketch
			b, _ = binary.Append(binary.BigEndian.AppendUint64(b[:head], uint64(newest)), binary.BigEndian, s) // its size is fixed
			return b
		}
	}
	return b
}

// decode returns the list of a manifest.
func (s selection) decode(manifest []byte) (*fileList, error) {
	p := position.Reader{B: manifest}
	flags, sample, count, print := p.Byte(), int64(p.Uvarint()), p.Uvarint(), p.BigEndian(8)
	bad := fmt.Errorf("%w: its list of files is damaged", spout.ErrPosition)
	if p.Bad || flags > flagByName|flagSketch || sample < minSample || sample > maxSample {
		return nil, bad
	}
	byName := flags&flagByName != 0
	var files []inputFile
	if flags&flagSketch != 0 {
		newest, of := int64(p.BigEndian(8)), new(sketch)
		n, err := binary.Decode(p.B, binary.BigEndian, of)
		if err != nil || n != len(p.B) {
			return nil, bad
		}
		if files, err = s.reconcile(of, count, sample, newest, byName); err != nil {
			return nil, err
		}
		p.B = nil
	}
	for before := ""; len(p.B) > 0; {
		common, rest := p.Uvarint(), p.Text()
		if p.Bad || common > uint64(len(before)) {
			return nil, bad
		}
		before = before[:common] + string(rest)
		files = append(files, inputFile{path: before, size: int64(p.Uvarint()), mark: uint32(p.Uvarint())})
	}
	l := newList(files, sample, byName)
	if p.Bad || l.print != print {
		return nil, bad
	}
	l.manifest = slices.Clone(manifest)
	return l, nil
}

// reconcile finds a long list again: it is the files that are there now, but for the differences that its sketch shows.
func (s selection) reconcile(of *sketch, count uint64, sample, newest int64, byName bool) ([]inputFile, error) {
	whole := s
	whole.exclude = nil
	if byName {
		s = whole
	}
	found, _, err := s.scan(sample)
	if err != nil {
		return nil, err
	}
	now := found
	if !byName {
		now = distinct(found, sample)
	}
	entries, ok := of.against(now)
	if !ok { // however many files were added: unless the input is a copy, their times tell them
		entries, ok = of.against(slices.DeleteFunc(slices.Clone(now), func(f foundFile) bool { return f.modified > newest }))
	}
	if !ok {
		differ := fmt.Errorf("%w: the run began with %d files, there are %d now, and more than %d differ",
			ErrChanged, count, len(now), sketchFinds)
		return nil, failure.WithRemedy(differ, "undo the changes, or "+listAnew)
	}
	files := named(entries, found)
	if len(files) < len(entries) && len(s.exclude) > 0 { // Exclude may be newer than the list
		if found, _, err := whole.scan(sample); err == nil {
			files = named(entries, found)
		}
	}
	if len(files) < len(entries) {
		gone := fmt.Errorf("%w: of the %d files that the run began with, %d are not there any more",
			ErrChanged, count, len(entries)-len(files))
		return nil, failure.WithRemedy(gone, "put them back, or "+listAnew)
	}
	return files, nil
}

// named returns the files of those entries whose path is among found, sorted.
func named(entries map[entry]bool, found []foundFile) (files []inputFile) {
	paths := make(map[uint64]string, len(found))
	for _, f := range found {
		paths[tuple.Hash([]byte(f.path))] = f.path
	}
	for e := range entries {
		if path, ok := paths[e.Name]; ok {
			files = append(files, inputFile{path: path, size: int64(e.Size), mark: e.Mark})
		}
	}
	slices.SortFunc(files, func(a, b inputFile) int { return strings.Compare(a.path, b.path) })
	return files
}
