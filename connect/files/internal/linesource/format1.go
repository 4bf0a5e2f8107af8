package linesource

import (
	"bytes"
	"fmt"
	"io"
	"strconv"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// filePrint1 is the fingerprint of name and length.
func filePrint1(f fsys.File) uint64 { return tuple.Hash(fmt.Appendf(nil, "%d %s", f.Size, f.Path)) }

// print1 is the fingerprint of all names and lengths.
func print1(files []fsys.File) uint64 {
	var prints []byte
	for _, f := range files {
		prints = strconv.AppendUint(append(prints, ' '), filePrint1(f), 16)
	}
	return tuple.Hash(prints)
}

// seek1 goes to a position of format 0 or 1, of which the version and the parallelism are read. The files must have
// the same names and lengths: it has nothing else of the list. That list stays under later rules, and so does the form
// of a file that is begun.
func (r *Reader) seek1(data []byte) error {
	p, ok := upgrade.Files(data)
	if !ok {
		return fmt.Errorf("%w: it is cut short, or too long", spout.ErrPosition)
	}
	list, err := r.Input.Expand(true)
	if err != nil {
		return err
	}
	if p.List != list.print1 || p.Files != uint64(len(list.Files)) {
		was := fmt.Sprintf("the snapshot was taken over %d files with %d bytes, and there are %d files with %d bytes now",
			p.Files, p.Bytes, len(list.Files), list.bytes)
		if p.Number < min(p.Files, uint64(len(list.Files))) && filePrint1(list.Files[p.Number]) != p.File {
			was += fmt.Sprintf("; file number %d, being read, is not the present %s", p.Number, list.Files[p.Number].Path)
		}
		return fmt.Errorf("%w: %s: put the files back, or start the topology afresh", fsys.ErrChanged, was)
	}
	if err := r.settleOn(list); err != nil {
		return err
	}
	at := spot{number: int(p.Number), offset: p.Offset, above: max(0, p.Lines), form: fsys.FormByName}
	if err = r.goTo(at); err == nil && p.Lines < 0 && r.File != nil {
		r.above, err = lineFeeds(r.File, at.offset)
	}
	return err
}

// lineFeeds counts the line feeds before an offset, which a position of format 0 does not hold.
func lineFeeds(o *fsys.Opened, offset int64) (n int64, err error) {
	text, _, err := o.Text(fsys.FormByName, 0)
	for b := (scan.Buffer{Src: io.LimitReader(text, offset), Chunk: scan.ReadBytes}); err == nil && !b.Dry; b.From = b.To {
		if err := b.Fill(); err != nil {
			return 0, o.Blame(err, n+1)
		}
		n += int64(bytes.Count(b.Rest(), []byte{'\n'}))
	}
	return n, err
}
