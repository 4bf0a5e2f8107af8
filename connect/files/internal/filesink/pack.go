package filesink

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/stored"
)

// This file serves the formats whose files are made and read whole, such as Parquet.
//
// A sink stages their records like any others. The snapshot that ends the part packs its segments into a new staged
// file, where it would else join them. So a closed part is always ready for its rename.

// checkPacker refuses an open part that this program cannot complete.
func (o *output) checkPacker(segments []stagedFile) error {
	if len(segments) == 0 || !segments[0].Pack || o.packer != nil {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("restore sink %s: its open part was begun in a format such as Parquet, and only that can complete it: %s, or start the topology afresh",
		o.path, o.howToEndPart()))
}

// packSegments writes the file of some segments, and returns its size.
func (o *output) packSegments(to *os.File, segments []stagedFile) (int64, error) {
	var readers []io.Reader
	for _, seg := range segments {
		if there, err := o.holds(seg.Name, seg.Size); err != nil {
			return 0, err
		} else if !there {
			return 0, o.lost(seg)
		}
		readers = append(readers, &segmentReader{filepath.Join(o.dir, seg.Name), seg.Skip, seg.Size})
	}
	staged := bufio.NewReaderSize(io.MultiReader(readers...), max(len(o.header), o.buffer))
	var whole io.Reader = staged
	if begins, err := staged.Peek(len(o.header)); err != nil && err != io.EOF {
		return 0, fsys.Outage(fmt.Errorf("sink: %w", err))
	} else if !o.foreign(segments[0]) && !bytes.Equal(begins, o.header) { // the segment with the header was given up
		whole = io.MultiReader(bytes.NewReader(o.header), staged)
	}
	return o.pack(to, segments[0], func() error { return o.packer.Pack(to, whole) })
}

// A segmentReader keeps no file open: a part has a segment for each incarnation.
type segmentReader struct {
	path    string
	at, end int64
}

func (r *segmentReader) Read(p []byte) (int, error) {
	if r.at == r.end {
		return 0, io.EOF
	}
	f, err := os.Open(r.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := f.ReadAt(p[:min(int64(len(p)), r.end-r.at)], r.at)
	if r.at += int64(n); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// pack returns the size of the file that write has made. An error names of.
func (o *output) pack(to *os.File, of stagedFile, write func() error) (size int64, err error) {
	var cause error
	err = o.try("pack", func() error {
		if cause = write(); cause == nil {
			size, cause = to.Seek(0, io.SeekCurrent)
		}
		return cause
	})
	switch {
	case cause == nil || errors.As(cause, new(*fs.PathError)):
		return size, err
	case errors.Is(cause, stored.ErrNewer) || bolt.IsPermanent(cause):
		return 0, bolt.Permanent(fmt.Errorf("sink %s: %w", o.path, cause))
	}
	return 0, bolt.Permanent(fmt.Errorf("%w (%v)", o.damaged(of), cause))
}

// packPiece is extendPiece for a part that is packed. Records that do not fit into memory wait in a file whose number
// is that of the piece behind a 0. No snapshot knows of it.
func (s *spoolSplitter) packPiece(number int, last bool) (err error) {
	o, p := s.of, s.pieces[number]
	waiting := folderPiece{stagedFile{Name: fmt.Sprintf("%s0%d.tmp", s.first.stem(), number), Size: p.Size}, p.buf}
	if p.buf = nil; !last {
		err = o.extendPiece(&waiting, false)
		p.Size = waiting.Size
		return err
	}
	var f *os.File
	err = o.try("write piece", func() (err error) {
		f, err = os.OpenFile(filepath.Join(o.dir, p.Name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
		return err
	})
	if err != nil {
		return err
	}
	defer f.Close()
	staged := func() io.Reader {
		onDisk := &segmentReader{filepath.Join(o.dir, waiting.Name), 0, waiting.Size}
		return io.MultiReader(onDisk, bytes.NewReader(waiting.buf))
	}
	folder := ""
	if o.state.Lean {
		folder = p.Folder
	}
	var levels []parts.Level
	if o.strict() {
		levels = o.levels
	}
	p.Size, err = o.pack(f, s.spool, func() error { return parts.PackIn(o.packer, folder, f, staged, levels) })
	if err == nil {
		err = o.sync(f)
	}
	if err == nil && waiting.Size > 0 {
		err = o.remove("remove records", waiting.Name)
	}
	if err != nil {
		return err
	}
	return o.try("close", f.Close)
}
