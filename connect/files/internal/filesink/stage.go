package filesink

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/askback/askback/internal/base/dirsync"
)

// create begins to stage a part.
func (o *output) create() (err error) {
	o.file, o.staged, err = o.stage(o.state.Part, o.form)
	o.unrecorded = true
	return err
}

// stage makes a new staged file for a part.
func (o *output) stage(part int, f partForm) (file *os.File, staged stagedFile, err error) {
	name := o.names.as(f).staged(part)
	err = o.try("create", func() (err error) {
		file, err = os.OpenFile(filepath.Join(o.dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
		return err
	})
	return file, stagedFile{Name: name, Part: part, partForm: f, Spelling: o.spelling, Code: o.code}, err
}

// flush writes what is buffered. When it fails, half a write perhaps, the next flush writes the same place again.
func (o *output) flush() error {
	if len(o.buf) == 0 {
		return nil
	}
	if o.file == nil {
		if err := o.create(); err != nil {
			return err
		}
	}
	if o.blocks != nil && !o.form.Spool {
		o.buf = o.blocks.Merge(o.buf)
	}
	err := o.try("write", func() error {
		_, err := o.file.WriteAt(o.buf, o.staged.Size)
		return err
	})
	if err != nil {
		return err
	}
	o.staged.Size += int64(len(o.buf))
	o.buf = o.buf[:0]
	return nil
}

// sync makes what is written durable. After a failure the kernel may have dropped what it could not write, and
// would not report that again: only a restored task can write it once more.
func (o *output) sync(f *os.File) error {
	o.broken = o.try("sync", func() error { return o.fsync(f) })
	return o.broken
}

// syncDir makes the names in the directory durable.
func (o *output) syncDir() error { return o.syncFolder("") }

func (o *output) syncFolder(folder string) error {
	var d *os.File
	err := o.try("open directory", func() (err error) {
		d, err = dirsync.Open(filepath.Join(o.dir, folder))
		return err
	})
	if err != nil {
		return err
	}
	defer d.Close()
	if err := o.sync(d); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	o.broken = nil // the file system has no such thing, as some of those on a network
	return nil
}

// closePart completes the part. It is joined from its segments if earlier incarnations began it, even if there is
// only one: a paused predecessor may still append to that.
func (o *output) closePart(segments []stagedFile) error {
	whole := o.staged
	if len(o.state.Segments) > 0 || whole.Spool || whole.Pack {
		var err error
		if whole, err = o.join(o.state.Part, segments); err != nil {
			return err
		}
	}
	if err := o.try("close", o.closeFile); err != nil {
		return err
	}
	o.state.Closed = append(slices.Clip(o.state.Closed), whole)
	o.state.Part++
	o.state.Segments, o.state.Since, o.state.Framing = nil, 0, 0
	return nil
}

// closeEarlier completes the part that an earlier plan has left open.
func (o *output) closeEarlier() error {
	if len(o.earlier) == 0 {
		return nil
	}
	whole, err := o.join(o.earlier[0].Part, o.earlier)
	if err == nil {
		o.state.Closed, o.earlier = append(slices.Clip(o.state.Closed), whole), nil
	}
	return err
}

// join copies segments, as far as they are covered, into a new staged file. They are garbage then.
func (o *output) join(part int, segments []stagedFile) (stagedFile, error) {
	form := segments[0].partForm
	if form.Spool {
		return o.split(part, segments)
	} else if o.single {
		form = o.form
	}
	f, whole, err := o.stage(part, form)
	if err != nil {
		return whole, err
	}
	defer f.Close()
	if form.Pack {
		whole.Size, err = o.packSegments(f, segments)
	}
	for i := 0; i < len(segments) && !form.Pack && err == nil; i++ {
		err = o.copySegment(f, segments[i])
		whole.Size += segments[i].Size - segments[i].Skip
	}
	if err != nil {
		return whole, err
	}
	if err := o.sync(f); err != nil {
		return whole, err
	}
	o.discard(segments)
	return whole, nil
}

// discard has the next Commit remove some segments.
func (o *output) discard(segments []stagedFile) {
	for _, seg := range segments {
		o.garbage = append(o.garbage, seg.Name)
	}
}

func (o *output) copySegment(to io.Writer, seg stagedFile) error {
	err := o.try("copy segment", func() error {
		from, err := os.Open(filepath.Join(o.dir, seg.Name))
		if err != nil {
			return err
		}
		defer from.Close()
		if _, err = from.Seek(seg.Skip, io.SeekStart); err == nil {
			_, err = io.CopyN(to, from, seg.Size-seg.Skip)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) {
		return o.lost(seg)
	}
	return err
}
