package linesource

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/spout"
)

// A spot is a place in a list of files.
type spot struct {
	number int   // of the file
	offset int64 // in its text; at 0 the rest is zero too
	above  int64 // ends of lines before that
	form   fsys.Form
	read   fsys.Extent
}

// formChanged is added to the form of a stored spot if that ends with fsys.Extent.Changed.
const formChanged = 64

func (at spot) append(dst []byte) []byte {
	form := int64(at.form)
	if at.read.Changed != 0 {
		form |= formChanged
	}
	read := at.read
	numbers := [...]int64{int64(at.number), at.offset, at.above, form, read.Read, int64(read.Sum), read.Modified}
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	if read.Changed != 0 {
		dst = binary.AppendUvarint(dst, uint64(read.Changed))
	}
	return dst
}

func readSpot(p *position.Reader) spot {
	next := func() int64 { return int64(p.Uvarint()) }
	at := spot{number: int(next()), offset: next(), above: next(), form: fsys.Form(next())}
	at.read = fsys.Extent{Read: next(), Sum: uint32(next()), Modified: next()}
	if at.form&formChanged != 0 {
		at.form &^= formChanged
		at.read.Changed = next()
	}
	return at
}

// How far a task is with its list.
const (
	listUnsettled = iota
	listSettled
	listInherited // settled, and what earlier tasks have read follows the spot

	listTimed = 4 // added to one of those: Reader.newest precedes the spot
)

// A place is what a position has between the parallelism and the manifest. The fields are those of a Reader.
type place struct {
	settled bool
	newest  int64
	at      spot
	earlier position.Passed
}

func readPlace(p *position.Reader) (pl place) {
	how := p.Uvarint()
	if how&listTimed != 0 {
		pl.newest = int64(p.Uvarint())
	}
	how &^= listTimed
	pl.settled = how != listUnsettled
	pl.at = readSpot(p)
	if how == listInherited {
		pl.earlier = position.ReadPassed(p)
	}
	return pl
}

func (r *Reader) spot() spot {
	if r.File == nil || r.Lines.Offset() == 0 {
		return spot{number: r.number}
	}
	return spot{r.number, r.Lines.Offset(), r.above, r.form, r.File.Extent}
}

// Position appends: version, parallelism, whether the task has settled on its list, the spot, and the list's manifest.
func (r *Reader) Position(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, stored.FilesPosition), uint64(r.Parallel))
	r.earlier = r.earlier.From(uint64(r.number))
	how := byte(listUnsettled)
	switch {
	case len(r.earlier) > 0:
		how = listInherited
	case r.settled:
		how = listSettled
	}
	if r.newest > 0 {
		dst = binary.AppendUvarint(append(dst, how|listTimed), uint64(r.newest))
	} else {
		dst = append(dst, how)
	}
	dst = r.spot().append(dst)
	if how == listInherited {
		dst = r.earlier.Append(dst)
	}
	return append(dst, r.List.Manifest...)
}

// Seek goes to a position, in the files that were listed when it was taken.
func (r *Reader) Seek(at []byte) error { return fsys.Final(r.seek(at)) }

func (r *Reader) seek(data []byte) error {
	if r.List == nil {
		return errors.New("Seek before Open")
	}
	p := &position.Reader{B: data}
	version, parallel := p.Byte(), p.Uvarint()
	switch {
	case p.Bad || version != upgrade.FirstPosition && version != stored.FilesPosition:
		return fmt.Errorf("%w: %.40x", spout.ErrPosition, data)
	case parallel != uint64(r.Parallel):
		return fmt.Errorf("%w: it was made by one of %d tasks, and there are %d now", spout.ErrPosition, parallel, r.Parallel)
	case version == upgrade.FirstPosition:
		return r.seek1(p.B)
	}
	pl := readPlace(p)
	settled, at := pl.settled, pl.at
	if p.Bad || at.form > fsys.FormCR || !settled && at.offset != 0 {
		return fmt.Errorf("%w: %.40x", spout.ErrPosition, data)
	}
	r.earlier = pl.earlier
	if r.settled && !settled {
		return r.goTo(at) // it reads its files once more, as for spout.Repeat: those that it has settled on since
	}
	list, err := r.Input.restore(p.B)
	if err != nil {
		return err
	}
	if !settled {
		r.adopt(list)
		r.Input.attend(r.Index)
	} else if err := r.settleOn(list); err != nil {
		return err
	}
	r.newest = pl.newest
	return r.goTo(at)
}

// goTo goes to a spot in the reader's list.
func (r *Reader) goTo(at spot) error {
	files := r.List.Files
	if at.number < 0 || at.number%r.Parallel != r.Index || at.number >= len(files)+r.Parallel || at.above < 0 || at.above > at.offset {
		return fmt.Errorf("%w: file number %d at byte %d, line %d", spout.ErrPosition, at.number, at.offset, at.above)
	}
	if err := r.closeFile(); err != nil {
		return err
	}
	r.number, r.before = at.number, r.bytesBefore(at.number)
	if at.number >= len(files) || at.offset == 0 || r.Input.Excludes(files[at.number].Path) {
		return nil
	}
	r.ctx = context.Background()
	return r.open(at)
}
