package follow

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"time"
	"unicode/utf8"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/plaintext"
)

// errMoved: a file has been renamed, removed or truncated since it was looked at.
var errMoved = errors.New("the file is being rotated")

// A LogFile is a file as one survey has found it.
type LogFile struct {
	fsys.Stat
	*content
	path string // as the user knows it
	real string // without links
	log  string // the path of the file that it was rotated from, or else its own
	base string // the same without links
	role role
	of   *fsys.Selection // which tells where links may lead

	// What matching makes of it.
	taken  bool  // it is the home of a generation
	needed bool  // by its inode it is that of one that has not ended, and Exclude does not name it
	err    error // it cannot be told what the file holds
}

// A role says why a survey has a file.
type role byte

const (
	roleStray   role = iota // only as the possible home of a known generation
	roleSibling             // its name is a rotated one of a followed file
	roleRotated             // a pattern matches it, and it is rotated or compressed
	roleLive                // a pattern matches it, and a writer may append to it at any time
)

// A content is what has been read of a file. It is kept for as long as the fsys.Stat is the same.
type content struct {
	Fingerprint // of the text; of an archive only Heads until it is measured
	since       time.Time
	group       string // see groupOf
	partial     bool   // there is no complete record yet, so the group may change
	packed      bool
	most        uint32 // see mostOf
	garbled     bool   // its text is not UTF-8
	foreign     bool   // it is UTF-16, or an archive of another kind
	stated      uint32 // the length by the trailer of gzip
	measured    bool
	told        bool             // see reportUnread
	damage      error            // of an archive, which may still be written
	tails       map[int64]uint32 // by size
}

// open opens the file, unless its path has become that of another.
func (f *LogFile) open() (*os.File, error) { return f.openSame(false) }

// openToRead is open for a reader, which may come long after the survey. By then a later archive may have both the
// name and the inode, so an archive must be unchanged. A plain file may grow, and growingText checks its text.
func (f *LogFile) openToRead() (*os.File, error) { return f.openSame(f.packed) }

// openSame opens the file if it has the inode and the time of birth that the survey saw, and if unchanged is set also
// its size and time of modification.
func (f *LogFile) openSame(unchanged bool) (*os.File, error) {
	file, err := f.of.FenceFor(f.path).Open(f.real)
	switch {
	case fsys.Absent(err):
		return nil, errMoved
	case errors.Is(err, fsys.ErrOutside):
		return nil, fsys.OutsideError(f.path)
	case err != nil:
		return nil, err
	}
	info, err := file.Stat()
	if err == nil && fsys.InodeOf(f.real, info) != f.Inode {
		err = errMoved
	}
	if err == nil {
		err = f.checkBirth()
	}
	if err == nil && unchanged && (info.Size() != f.Bytes || info.ModTime().UnixNano() != f.Modified) {
		err = errMoved
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// checkBirth returns errMoved if a later file has the path. The file system may have given it the same inode.
func (f *LogFile) checkBirth() error {
	now, err := fsys.StatFile(f.real)
	if fsys.Absent(err) || err == nil && now.Born != f.Born {
		return errMoved
	}
	return err
}

// probe reads both ends of a file, and the beginning of an archive's text.
func (f *LogFile) probe(ctx context.Context, groupOf func(head []byte) (group string, partial bool)) error {
	c := &content{since: time.Now(), measured: true, partial: true}
	if f.Bytes == 0 {
		f.content = c
		return nil
	}
	file, err := f.open()
	if err != nil {
		return err
	}
	defer file.Close()
	var gzipped bool
	c.Fingerprint, err = fingerprintOf(file, f.Bytes, func(head []byte) {
		gzipped = bytes.HasPrefix(head, []byte("\x1f\x8b"))
		if c.packed = plaintext.Compressed(head); !c.packed {
			c.group, c.partial = groupOf(head)
			c.most, c.garbled = mostOf(head, f.Bytes), isGarbled(head)
			c.foreign = !plaintext.Verbatim(head)
		}
	})
	if err == io.EOF {
		return errMoved
	} else if err != nil {
		return err
	}
	if c.packed {
		var head bytes.Buffer
		text, err := unpack(ctx, file, f.Bytes)
		if err == nil {
			_, err = io.CopyN(&head, text, headSize)
		}
		if err != io.EOF && !isDamage(ctx, err) && err != nil {
			return err
		} else if err != io.EOF {
			c.damage = err
		}
		c.Fingerprint, c.measured, c.foreign = Fingerprint{Heads: headsOf(head.Bytes())}, false, !plaintext.Verbatim(head.Bytes())
		c.group, c.partial = groupOf(head.Bytes())
		c.garbled = isGarbled(head.Bytes())
		var trailer [4]byte
		if _, err := file.ReadAt(trailer[:], f.Bytes-4); err == nil && gzipped && head.Len() == headSize {
			c.stated = binary.LittleEndian.Uint32(trailer[:])
		}
	}
	f.content = c
	return nil
}

func (f *LogFile) isArchive() bool { return f.content != nil && f.packed }

func isGarbled(head []byte) bool { return !utf8.Valid(head[:bytes.LastIndexByte(head, '\n')+1]) }

// head returns the beginning of the text, as far as it can be read.
func (f *LogFile) head(ctx context.Context) []byte {
	file, err := f.open()
	if err != nil {
		return nil
	}
	defer file.Close()
	var text io.Reader = file
	if f.packed {
		if text, err = unpack(ctx, file, f.Bytes); err != nil {
			return nil
		}
	}
	head, _ := io.ReadAll(io.LimitReader(text, headSize))
	return head
}

// shares reports whether the file begins with the same first record as a text, and agrees up to a rung.
// A hole of zeros, which a writer without O_APPEND leaves after a truncation, is no evidence.
func (f *LogFile) shares(p *Evidence, rung int) bool {
	return f.content != nil && f.group == p.Group && f.Heads[0] != fsys.SumOf(make([]byte, 16)) && p.Heads[rung] != 0 && f.Heads[rung] == p.Heads[rung]
}

// hasMostOf reports whether the file begins with more of a text than a writer's banner would explain.
func (f *LogFile) hasMostOf(ctx context.Context, p *Evidence) bool {
	return f.shares(p, headRungs-1) || p.Most != 0 && f.content != nil && f.group == p.Group && mostOf(f.head(ctx), p.Size) == p.Most
}

// measure finds the Size of the text, and the Tail of its first size bytes if it has so many. That
// takes all of an archive. It reports false if the file is damaged, or has got an err.
func (f *LogFile) measure(ctx context.Context, size int64) bool {
	if f.damage != nil || f.err != nil {
		return false
	}
	if _, known := f.tails[size]; known || f.measured && (size == 0 || size >= f.Size) {
		return true
	}
	tail, err := f.readTail(ctx, size)
	switch {
	case err == nil:
		if f.tails == nil {
			f.tails = map[int64]uint32{}
		}
		f.tails[size] = tail
	case err == io.EOF:
		f.err = errMoved
	case f.packed && isDamage(ctx, err):
		f.damage = err
	default:
		f.err = err
	}
	return err == nil
}

func (f *LogFile) readTail(ctx context.Context, size int64) (uint32, error) {
	file, err := f.open()
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if !f.packed {
		return tailOf(file, size)
	}
	text, err := unpack(ctx, file, f.Bytes)
	if err != nil {
		return 0, err
	}
	var w tailWriter
	if _, err := io.CopyN(&w, text, size); err != nil && err != io.EOF {
		return 0, err
	}
	tail := fsys.SumOf(w.tail)
	if _, err := io.Copy(&w, text); err != nil {
		return 0, err
	}
	f.Size, f.Tail, f.measured = w.size, fsys.SumOf(w.tail), true
	return tail, nil
}

// A fit says how the text of a file compares with a fingerprint.
type fit byte

const (
	fitNone    fit = iota
	fitShorter     // it agrees as far as can be told
	fitLonger
	fitExact
)

// fits compares the text with a fingerprint. If no record is to be read from it, an archive is taken
// at its word: else each start would decompress all that are kept.
func (f *LogFile) fits(ctx context.Context, p *Fingerprint, done bool) fit {
	switch {
	case f.content == nil || f.Bytes == 0 || !f.beginsLike(p):
		return fitNone
	case done && f.stated != 0 && f.stated == uint32(p.Size):
		return fitExact
	case !f.measure(ctx, p.Size):
		return fitNone
	case f.Size < p.Size:
		return fitShorter
	case f.Size == p.Size && f.Tail == p.Tail:
		return fitExact
	case f.Size > p.Size && f.tails[p.Size] == p.Tail:
		return fitLonger
	}
	return fitNone
}
