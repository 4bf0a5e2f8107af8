package files

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source/reading"
)

// An openedFile reads the bytes of a listed file, and makes sure that they are those of that file:
//
//	when it is opened         its mark is the one on the list
//	when a task is restored   what the predecessor has read is still there
//	after each read           both its ends are as they were, which shows a file that is written anew in place
//	at its end                if it was modified meanwhile, all that was read is still there
type openedFile struct {
	inputFile
	f      *os.File
	ctx    context.Context // of the running call
	head   []byte          // its beginning, or all of it: a small file takes one read
	buf    []byte          // for marks
	ends   uint32          // the mark of endsBytes, if head is not all
	read   extent
	sample int64
	failed error     // of the last read; a decoder may hide it
	edited bool      // perhaps: see noteTime
	whole  io.Closer // see unpackWhole; may be nil
}

// An extent is the beginning of a file, as far as it was read.
type extent struct {
	Read     int64  `json:"read,omitempty"` // its size
	Sum      uint32 `json:"sum,omitempty"`
	Modified int64  `json:"time,omitempty"` // the file's time when it was opened, in Unix ns; 0 for a small file
}

const (
	markBuffer = 32 << 10
	endsBytes  = 4 << 10
	// A restored task reads so much again in any case, and more only if the file's time has changed.
	rereadBytes = 16 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openFile does not wait for a writer if the name has become that of a pipe.
func openFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

// markOf returns a checksum of the first size bytes of a file, or of both their ends if they are more than sample. It is
// never 0. The error is io.EOF if the file is shorter.
func markOf(f io.ReaderAt, size, sample int64, buf []byte) (mark uint32, err error) {
	if size <= sample {
		mark, err = checksum(0, f, 0, size, buf)
	} else if mark, err = checksum(0, f, 0, sample/2, buf); err == nil {
		mark, err = checksum(mark, f, size-sample/2, size, buf)
	}
	if err != nil {
		return 0, err
	}
	return max(mark, 1), nil
}

func checksum(sum uint32, f io.ReaderAt, from, to int64, buf []byte) (uint32, error) {
	for from < to {
		b := buf[:min(int64(len(buf)), to-from)]
		if _, err := f.ReadAt(b, from); err != nil {
			return 0, err
		}
		sum, from = crc32.Update(sum, castagnoli, b), from+int64(len(b))
	}
	return sum, nil
}

// open opens a file of a list. Space has scan.ReadBytes+markBuffer bytes, and is the file's until it is closed.
func (f inputFile) open(ctx context.Context, within fence, sample int64, space []byte) (*openedFile, error) {
	file, err := within.open(f.path)
	switch {
	case absent(err):
		return nil, failure.WithRemedy(fmt.Errorf("%w: %w", ErrChanged, err), putBack)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w: allow it, or leave the file out with Exclude", outage(err))
	case err != nil:
		return nil, outage(err)
	}
	o := &openedFile{inputFile: f, f: file, ctx: ctx, head: space[:min(f.size, scan.ReadBytes)], buf: space[scan.ReadBytes:], sample: sample}
	if err := o.begin(); err != nil {
		file.Close()
		return nil, o.fail(err)
	}
	return o, nil
}

// errOther: the content is not what it was.
var errOther = errors.New("other content")

func (o *openedFile) begin() (err error) {
	if o.size > scan.ReadBytes {
		if o.read.Modified, err = o.modified(); err != nil {
			return err
		}
		if o.ends, err = markOf(o.f, o.size, endsBytes, o.buf); err != nil {
			return err
		}
	}
	if _, err := o.f.ReadAt(o.head, 0); err != nil {
		return err
	}
	o.read.Read, o.read.Sum = int64(len(o.head)), crc32.Checksum(o.head, castagnoli)
	return o.has(o, o.mark, o.sample)
}

// has checks a mark, if there is one.
func (o *openedFile) has(f io.ReaderAt, mark uint32, sample int64) error {
	if mark == 0 {
		return nil
	}
	now, err := markOf(f, o.size, sample, o.buf)
	if err == nil && now != mark {
		return errOther
	}
	return err
}

// resume takes over what a predecessor has read.
func (o *openedFile) resume(read extent) error {
	o.noteTime(read.Modified)
	if read.Read == 0 { // nothing, or a position of format 1 does not say
		return nil
	}
	if read.Read <= rereadBytes || read.Modified != o.read.Modified {
		if err := o.holds(o, read); err != nil {
			return o.fail(err)
		}
	}
	o.read.Read, o.read.Sum = read.Read, read.Sum
	return nil
}

// holds checks that the file begins with an extent.
func (o *openedFile) holds(f io.ReaderAt, read extent) error {
	sum, err := checksum(0, f, 0, read.Read, o.buf)
	if err == nil && sum != read.Sum {
		return errOther
	}
	return err
}

// finish is the check at the end.
func (o *openedFile) finish() error {
	if o.size <= scan.ReadBytes {
		return nil
	}
	if o.noteTime(o.read.Modified); o.edited {
		reading.TaskOf(o.ctx).Warn("a file was written to after it was listed",
			fmt.Errorf("%s has a new time and the same length: unless it was only touched or copied, its records may be of both versions", o.path))
	}
	modified, err := o.modified()
	if err != nil || modified == o.read.Modified {
		return err
	}
	if err := o.has(o.f, o.mark, o.sample); err != nil {
		return err
	}
	return o.holds(o.f, o.read)
}

// noteTime notes a change since an earlier time of the file, if that is known, which neither growth
// explains nor the mark rules out. Only a checksum of all input, taken before the first record, could tell more.
func (o *openedFile) noteTime(was int64) {
	if was == 0 || o.size <= o.sample {
		return
	}
	if info, err := o.f.Stat(); err == nil && info.Size() == o.size && info.ModTime().UnixNano() != was {
		o.edited = true
	}
}

func (o *openedFile) modified() (int64, error) {
	info, err := o.f.Stat()
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixNano(), nil
}

// fail puts an error of reading into words, and keeps it.
func (o *openedFile) fail(err error) error {
	switch err {
	case io.EOF:
		err = fmt.Errorf("%w: %s had %d bytes and is shorter now", ErrChanged, o.path, o.size)
		err = failure.WithRemedy(err, putBack)
	case errOther:
		err = fmt.Errorf("%w: %s has other content than when the run began", ErrChanged, o.path)
		err = failure.WithRemedy(err, putBack)
	}
	o.failed = outage(err)
	return o.failed
}

// ReadAt reads without any check.
func (o *openedFile) ReadAt(p []byte, at int64) (int, error) {
	if at+int64(len(p)) <= int64(len(o.head)) {
		return copy(p, o.head[at:]), nil
	}
	return o.f.ReadAt(p, at)
}

// A cursor reads an opened file up to the length on the list.
type cursor struct {
	of *openedFile
	at int64
}

func (c *cursor) Read(p []byte) (int, error) {
	o := c.of
	switch {
	case c.at < int64(len(o.head)):
		n := copy(p, o.head[c.at:])
		c.at += int64(n)
		return n, nil
	case c.at >= o.size:
		if err := o.finish(); err != nil {
			return 0, o.fail(err)
		}
		return 0, io.EOF
	case o.ctx.Err() != nil: // a search for the end of a line may take long
		return 0, o.fail(o.ctx.Err())
	}
	p = p[:min(int64(len(p)), o.size-c.at)]
	_, err := o.f.ReadAt(p, c.at)
	if err == nil {
		err = o.has(o.f, o.ends, endsBytes)
	}
	if err != nil {
		return 0, o.fail(err)
	}
	if known := o.read.Read - c.at; 0 <= known && known < int64(len(p)) {
		o.read.Read, o.read.Sum = c.at+int64(len(p)), crc32.Update(o.read.Sum, castagnoli, p[known:])
	}
	c.at += int64(len(p))
	return len(p), nil
}

// Close closes the file.
func (o *openedFile) Close() error {
	o.closeText()
	return outage(o.f.Close())
}

// checkEmpty refuses a file that was listed without a byte because its file system tells no lengths, as /proc does.
func (f inputFile) checkEmpty() error {
	file, err := openFile(f.path)
	if err != nil {
		return nil // nothing of it is needed
	}
	defer file.Close()
	if n, _ := file.ReadAt(make([]byte, 1), 0); n == 0 {
		return nil
	}
	if info, err := file.Stat(); err != nil || info.Size() > 0 {
		return nil // it has grown
	}
	return fmt.Errorf("%w: %s has content and no length, so it cannot be read twice alike: read a copy, or leave it out with Exclude", ErrContent, f.path)
}
