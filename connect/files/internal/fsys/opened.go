package fsys

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/scan"
)

// An Opened reads the bytes of a listed file, and makes sure that they are those of that file:
//
//	when it is opened         its mark is the one on the list
//	when a task is restored   what the predecessor has read is still there
//	after each read           both its ends are as they were, which shows a file that is written anew in place
//	at its end                if it was modified meanwhile, all that was read is still there
//	at both moments           with KeepsTime, it has not got a later time at the same length
//
// A program can set the time of modification back, but not the inode's time of change. That also moves with a new mode,
// name or host, so it is only a reason to compare checksums.
type Opened struct {
	File
	f      *os.File
	Ctx    context.Context // of the running call
	Head   []byte          // its beginning, or all of it: a small file takes one read
	buf    []byte          // for marks
	ends   uint32          // the mark of endsBytes, if head is not all
	Extent Extent
	sample int64
	Failed error // of the last read; a decoder may hide it
	// KeepsTime has it fail if it was written to since it was listed; see CheckTime.
	KeepsTime bool
	Whole     io.Closer       // see unpackWhole; may be nil
	unpacker  format.Unpacker // of Whole
	unproven  bool            // the text that a predecessor has unpacked is yet to be compared
}

// An Extent is the beginning of a file, as far as it was read.
type Extent struct {
	Read     int64  `json:"read,omitempty"` // its size
	Sum      uint32 `json:"sum,omitempty"`
	Modified int64  `json:"time,omitempty"`  // the file's time when it was opened, in Unix ns; 0 for a small file
	Changed  int64  `json:"ctime,omitempty"` // its inode's time of change then; see changeTime

	// The same of the text that a format has unpacked from it; see unpack.go.
	Text    int64  `json:"text,omitempty"`
	TextSum uint32 `json:"text_sum,omitempty"`
}

const (
	MarkBuffer = 32 << 10
	endsBytes  = 4 << 10
	// A restored task reads so much again in any case, and more only if one of the file's times has changed.
	rereadBytes = 16 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Open does not wait for a writer if the name has become that of a pipe.
func Open(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

// MarkOf returns a checksum of the first size bytes of a file, or of both their ends if they are more than sample. It is
// never 0. The error is io.EOF if the file is shorter.
func MarkOf(f io.ReaderAt, size, sample int64, buf []byte) (mark uint32, err error) {
	if size <= sample {
		mark, err = Checksum(0, f, 0, size, buf)
	} else if mark, err = Checksum(0, f, 0, sample/2, buf); err == nil {
		mark, err = Checksum(mark, f, size-sample/2, size, buf)
	}
	if err != nil {
		return 0, err
	}
	return max(mark, 1), nil
}

// Checksum continues sum with a range of a file.
func Checksum(sum uint32, f io.ReaderAt, from, to int64, buf []byte) (uint32, error) {
	for from < to {
		b := buf[:min(int64(len(buf)), to-from)]
		if _, err := f.ReadAt(b, from); err != nil {
			return 0, err
		}
		sum, from = crc32.Update(sum, castagnoli, b), from+int64(len(b))
	}
	return sum, nil
}

// Open opens a file of a list. Space has scan.ReadBytes+MarkBuffer bytes, and is the file's until it is closed.
func (f File) Open(ctx context.Context, within Fence, sample int64, space []byte) (*Opened, error) {
	file, err := within.Open(f.Path)
	switch {
	case Absent(err):
		return nil, failure.WithRemedy(fmt.Errorf("%w: %w", ErrChanged, err), putBack)
	case errors.Is(err, ErrOutside):
		return nil, OutsideError(f.Path)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w: allow it, or leave the file out with Exclude", Outage(err))
	case err != nil:
		return nil, Outage(err)
	}
	o := &Opened{File: f, f: file, Ctx: ctx, Head: space[:min(f.Size, scan.ReadBytes)], buf: space[scan.ReadBytes:], sample: sample}
	if err := o.begin(); err != nil {
		file.Close()
		return nil, o.fail(err)
	}
	return o, nil
}

// errOther: the content is not what it was.
var errOther = errors.New("other content")

func (o *Opened) begin() (err error) {
	if o.Size > scan.ReadBytes {
		if o.Extent.Modified, err = o.modified(); err != nil {
			return err
		}
		o.Extent.Changed = changeTime(o.f)
		if o.ends, err = MarkOf(o.f, o.Size, endsBytes, o.buf); err != nil {
			return err
		}
	}
	if _, err := o.f.ReadAt(o.Head, 0); err != nil {
		return err
	}
	o.Extent.Read, o.Extent.Sum = int64(len(o.Head)), crc32.Checksum(o.Head, castagnoli)
	return o.has(o, o.Mark, o.sample)
}

// has checks a mark, if there is one.
func (o *Opened) has(f io.ReaderAt, mark uint32, sample int64) error {
	if mark == 0 {
		return nil
	}
	now, err := MarkOf(f, o.Size, sample, o.buf)
	if err == nil && now != mark {
		return errOther
	}
	return err
}

// Resume takes over what a predecessor has read.
func (o *Opened) Resume(read Extent) error {
	if err := o.CheckTime(read.Modified); err != nil {
		return err
	}
	if read.Read == 0 { // nothing, or a position of format 1 does not say
		return nil
	}
	touched := read.Modified != o.Extent.Modified || read.Changed != o.Extent.Changed
	if read.Read <= rereadBytes || touched {
		if err := o.holds(o, read); err != nil {
			return o.fail(err)
		}
	}
	o.Extent.Read, o.Extent.Sum = read.Read, read.Sum
	o.Extent.Text, o.Extent.TextSum = read.Text, read.TextSum
	o.unproven = touched
	return nil
}

// holds checks that the file begins with an extent.
func (o *Opened) holds(f io.ReaderAt, read Extent) error {
	sum, err := Checksum(0, f, 0, read.Read, o.buf)
	if err == nil && sum != read.Sum {
		return errOther
	}
	return err
}

// finish is the check at the end.
func (o *Opened) finish() error {
	if o.Size <= scan.ReadBytes {
		return nil
	}
	modified, err := o.modified()
	if err != nil || modified == o.Extent.Modified && changeTime(o.f) == o.Extent.Changed {
		return err
	}
	if err := o.has(o.f, o.Mark, o.sample); err != nil {
		return err
	}
	if err := o.holdsText(); err != nil {
		return err
	}
	if err := o.holds(o.f, o.Extent); err != nil {
		return err
	}
	return o.checkTime(o.Extent.Modified)
}

// CheckTime fails if the file was written to after an earlier time of it, and neither growth explains that nor the mark
// rules out a change. Was is 0 if it is not known. A file that was born after that time is a copy, as on another host.
func (o *Opened) CheckTime(was int64) error {
	err := o.checkTime(was)
	if err == nil {
		return nil
	}
	if now, _ := StatFile(o.Path); now.Born > was { // after an error it is 0
		return nil
	}
	return o.fail(err)
}

func (o *Opened) checkTime(was int64) error {
	if !o.KeepsTime || was == 0 || o.Size <= o.sample {
		return nil
	}
	info, err := o.f.Stat()
	if err != nil || info.Size() != o.Size || info.ModTime().UnixNano() <= was {
		return err
	}
	edited := fmt.Errorf("%w: %s was written to after it was listed: it has a new time and the same length",
		ErrChanged, o.Path)
	remedy := fmt.Sprintf("to have it read as it is now, give it its time back with touch -m -d %s; or %s",
		time.Unix(0, was).UTC().Format(time.RFC3339Nano), putBack)
	return failure.WithRemedy(edited, remedy)
}

func (o *Opened) modified() (int64, error) {
	info, err := o.f.Stat()
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixNano(), nil
}

// fail puts an error of reading into words, and keeps it.
func (o *Opened) fail(err error) error {
	switch err {
	case io.EOF:
		err = fmt.Errorf("%w: %s had %d bytes and is shorter now", ErrChanged, o.Path, o.Size)
		err = failure.WithRemedy(err, putBack)
	case errOther:
		err = fmt.Errorf("%w: %s has other content than when the run began", ErrChanged, o.Path)
		err = failure.WithRemedy(err, putBack)
	}
	o.Failed = Outage(err)
	return o.Failed
}

// ReadAt reads without any check.
func (o *Opened) ReadAt(p []byte, at int64) (int, error) {
	if at+int64(len(p)) <= int64(len(o.Head)) {
		return copy(p, o.Head[at:]), nil
	}
	return o.f.ReadAt(p, at)
}

// A Cursor reads an opened file up to the length on the list.
type Cursor struct {
	Of *Opened
	At int64
}

// Size implements plaintext.Ranged.
func (c *Cursor) Size() int64 { return c.Of.Size }

// ReadAt implements plaintext.Ranged. It does not move the cursor.
func (c *Cursor) ReadAt(p []byte, at int64) (int, error) {
	o := c.Of
	n, err := o.ReadAt(p, at)
	if err == nil && o.Size > scan.ReadBytes {
		err = o.has(o.f, o.ends, endsBytes)
	}
	if err != nil {
		return 0, o.fail(err)
	}
	return n, nil
}

func (c *Cursor) Read(p []byte) (int, error) {
	o := c.Of
	switch {
	case c.At < int64(len(o.Head)):
		n := copy(p, o.Head[c.At:])
		c.At += int64(n)
		return n, nil
	case c.At >= o.Size:
		if err := o.finish(); err != nil {
			return 0, o.fail(err)
		}
		return 0, io.EOF
	case o.Ctx.Err() != nil: // a search for the end of a line may take long
		return 0, o.fail(o.Ctx.Err())
	}
	p = p[:min(int64(len(p)), o.Size-c.At)]
	_, err := o.f.ReadAt(p, c.At)
	if err == nil {
		err = o.has(o.f, o.ends, endsBytes)
	}
	if err != nil {
		return 0, o.fail(err)
	}
	if known := o.Extent.Read - c.At; 0 <= known && known < int64(len(p)) {
		o.Extent.Read, o.Extent.Sum = c.At+int64(len(p)), crc32.Update(o.Extent.Sum, castagnoli, p[known:])
	}
	c.At += int64(len(p))
	return len(p), nil
}

// Close closes the file.
func (o *Opened) Close() error {
	o.closeText()
	return Outage(o.f.Close())
}

// CheckEmpty refuses a file that was listed without a byte because its file system tells no lengths, as /proc does.
func (f File) CheckEmpty() error {
	file, err := Open(f.Path)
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
	return fmt.Errorf("%w: %s has content and no length, so it cannot be read twice alike: read a copy, or leave it out with Exclude", ErrContent, f.Path)
}

// SumOf returns a checksum that is never 0.
func SumOf(b []byte) uint32 { return max(crc32.Checksum(b, castagnoli), 1) }

// ExtendSum continues a checksum with more bytes.
func ExtendSum(sum uint32, b []byte) uint32 { return crc32.Update(sum, castagnoli, b) }
