package read

import (
	"context"
	"errors"
	"io"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
)

// A Reader reads one listed file.
type Reader struct {
	*scan.Scanner[Evidence]
	of    *Input
	file  *fsys.Opened
	space *[scan.ReadBytes + fsys.MarkBuffer]byte
	disk  *fsys.Cursor
	form  fsys.Form
	seen  *Evidence
}

// seek reads the header, and goes to a position.
func (r *Reader) seek(ctx context.Context, at scan.End[Evidence]) (err error) {
	if err := r.file.Resume(at.File.Extent); err != nil {
		return err
	}
	form := fsys.FormLF
	if r.Binary {
		form = fsys.FormBinary
	}
	if err := r.textFrom(form, 0); err != nil {
		return err
	}
	if !r.Binary {
		if form, err = r.file.FormOf(&r.Buffer, r.GivesUpAfter(ctx, at.Offset)); err == nil && form == fsys.FormCR {
			err = r.textFrom(form, 0)
		}
		if err != nil {
			return err
		}
	}
	if _, err := r.Header(); err != nil || at.Offset <= r.Offset() {
		return err
	}
	r.Line = at.Line
	return r.textFrom(form, at.Offset)
}

func (r *Reader) textFrom(f fsys.Form, offset int64) error {
	if u, ok := r.Splitter.(format.Unpacker); ok {
		text, disk, err := r.file.UnpackWhole(u, offset)
		if err == nil {
			r.disk, r.form = disk, f
			r.Attach(text, offset)
		}
		return err
	}
	unpacker, _ := r.Splitter.(plaintext.Unpacker)
	text, disk, err := r.file.Unpacked(unpacker, f, offset)
	if err != nil {
		if r.file.Failed == nil { // its words are those of Lines; this brings the cause itself
			if _, cause := plaintext.Decode(&fsys.Cursor{Of: r.file}); cause != nil {
				r.Failed, err = cause, cause
			}
		}
		return err
	}
	if r.disk, r.form = disk, f; f == fsys.FormCR {
		text = scan.ReturnsAsFeeds{Reader: text}
	}
	r.Attach(text, offset)
	return nil
}

// Read implements connect.Reader.
func (r *Reader) Read(ctx context.Context, into *connect.Batch[source.InPlace, scan.End[Evidence]]) error {
	r.file.Ctx = ctx
	if r.Src == nil {
		if err := r.textFrom(r.form, r.Offset()); err != nil {
			return r.blame(err)
		}
	}
	_, err := r.Scan(ctx, into, r.Evidence)
	return r.blame(err)
}

// Evidence returns what a position holds of the file now.
func (r *Reader) Evidence() *Evidence {
	if read, whole := r.file.Extent, r.file.Whole != nil; read.Read != r.seen.Read || whole {
		seen := *r.seen
		seen.Extent = read
		r.seen = &seen
		if text := r.Base + int64(r.To); (whole || !plaintext.Verbatim(r.file.Head) || plaintext.Packed(r.file.Head)) && r.disk.At > 0 {
			r.of.lengths.Store(r.Path, int64(float64(text)/float64(r.disk.At)*float64(r.file.Size)))
		}
	}
	return r.seen
}

// blame returns the cause of an error in the text: the file system, or else the content.
func (r *Reader) blame(err error) error {
	switch {
	case err == nil || err == io.EOF:
		return err
	case err != r.Failed:
	case r.file.Failed != nil:
		err = r.file.Failed
	default:
		err = fsys.DamagedAt(r.Where(r.Line+1), err, "or leave it out with Exclude")
	}
	if damage, is := errors.AsType[*fsys.Damage](err); is {
		return &source.Unreadable{Name: r.Name, Cause: damage, Err: fsys.Final(err)}
	}
	return r.Unreadable(fsys.Final(err))
}

// Close closes the file.
func (r *Reader) Close() error {
	r.Release()
	fileSpaces.Put(r.space)
	return r.file.Close()
}
