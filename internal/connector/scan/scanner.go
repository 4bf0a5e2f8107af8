// Package scan finds and decodes the records in the text of a file or an object.
package scan

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/source"
)

const (
	DefaultMaxRecord = 1 << 20  // where no sizes.Limit holds
	aroundRecord     = 64 << 10 // its length, its end, or space
	// A format that splits its files itself must be shown a whole record to find its end.
	maxSplit  = sizes.MaxRecord + aroundRecord
	maxLetter = source.MaxRaw
	firstHead = 4096 // how much a format is shown of a header at first
)

// An End is the position behind a record. F is the evidence that the file is still the same. The
// records of a batch share it, and it is never changed.
type End[F any] struct {
	Offset int64 `json:"at,omitempty"`   // in the text: decompressed, in UTF-8, with its mark
	Line   int64 `json:"line,omitempty"` // how many lines end before it; if binary, how many records
	File   *F    `json:"file"`
}

// At implements connect.Position.
func (p End[F]) At() int64 { return p.Offset }

// ErrLongLine is the cause of a record above the limit.
var ErrLongLine = errors.New("line is too long")

// An Origin is files.Origin.
type Origin struct {
	File string
	Line int64
}

// Settings say how a source turns text into values.
type Settings struct {
	Format    source.Format
	MaxRecord int
	Given     bool // by the program
	Folders   bool // a folder such as country=DE holds a column that the files may lack

	Enrich func(v unsafe.Pointer, at Origin) // may be nil
}

// Check refuses settings that cannot work, and reports whether the format is binary.
func (f Settings) Check() (binary bool, err error) {
	if f.Format.Of == nil {
		return false, errors.New("the source was given no format")
	}
	if f.MaxRecord < 1 || f.MaxRecord > sizes.MaxRecord {
		return false, fmt.Errorf("MaxRecord(%d): give 1 to %d bytes", f.MaxRecord, sizes.MaxRecord)
	}
	d, err := f.Format.NewDecoder()
	if err != nil {
		return false, err
	}
	_, splits := d.Of.(format.FileDecoder)
	if binary = f.Format.Binary(d); binary && !splits {
		return false, errors.New("the format is binary and does not say where a record of a file ends: take one whose decoder is a format.FileDecoder")
	}
	return binary, nil
}

// A Scanner finds and decodes the records in the text of one file.
type Scanner[F any] struct {
	Settings
	Path      string
	Name      string // see Origin.File
	prefix    string // of the places of its records
	Binary    bool
	anyIsText bool // see rules.Rules.ContainersAreText
	decoders  []source.Decoder
	Splitter  format.FileDecoder // the first decoder; nil: a record is a line
	head      []byte             // what it has taken its header from, for further decoders; nil if that is not kept
	headIsAll bool

	Place             func(v unsafe.Pointer, at Origin) // tells a line of a log where it is; nil for other values
	KeepEmpty, KeepCR bool
	TellsEnd          bool // it has yet to add the line without a number that ends a finished file

	Skip int64 // records that end up to this offset are passed over

	Buffer        // its window is how much the splitter is shown of a record
	Line    int64 // see End
	Growing bool  // a dry text may have more later: a record without its end is not taken

	limit  sizes.Limit  // for the decoders
	passer sizes.Passer // the splitter; nil: a record beyond the window is the fault of its file
	Long   *longRecord  // nil unless one is being passed
	strict bool         // the source fails at any bad record
	warned int64        // of the record on this line

	spans []span
	source.Slots
}

// A span is a record that is found, and not yet added to the batch.
type span struct {
	record      []byte
	next        int   // in the buffer
	first, line int64 // the line on which it begins; see End
	err         error
}

// New returns the scanner of the file with a path. Its user attaches the text.
func New[F any](f Settings, path string) (*Scanner[F], error) {
	d, err := f.Format.NewDecoder()
	if err != nil {
		return nil, err
	}
	s := &Scanner[F]{Settings: f, Path: path, Buffer: Buffer{Chunk: ReadBytes, window: maxSplit}, Binary: f.Format.Binary(d), decoders: []source.Decoder{d}}
	s.Splitter, _ = d.Of.(format.FileDecoder)
	s.Call(path)
	return s, nil
}

// Call sets the name by which records and their errors tell the file.
func (s *Scanner[F]) Call(name string) {
	if s.Name, s.prefix = name, name+":"; s.Binary {
		s.prefix = name + ", record "
	}
}

// AtEnd reports that the buffer holds all that the text will ever have.
func (s *Scanner[F]) AtEnd() bool { return s.Dry && !s.Growing }

// Release gives up the memory. What was not taken must be attached again.
func (s *Scanner[F]) Release() {
	s.Attach(nil, s.Offset())
	if len(s.Buf) == ReadBytes {
		readBuffers.Put((*[ReadBytes]byte)(s.Buf))
	} else if len(s.Buf) == smallRead {
		smallBuffers.Put((*[smallRead]byte)(s.Buf))
	}
	s.Buf, s.spans = nil, nil
}

// take passes over n bytes that are no record, or one that is dealt with.
func (s *Scanner[F]) take(n int) {
	if !s.Binary {
		s.Line += int64(bytes.Count(s.Buf[s.From:s.From+n], []byte{'\n'}))
	}
	s.From += n
}

// Header takes what comes before the first record of a text that is attached at its beginning. It
// reports false, and takes nothing, if a growing text has not got that far.
func (s *Scanner[F]) Header() (complete bool, err error) {
	s.tellFolders(s.decoders[0])
	for {
		text, mark, size := s.Rest(), 0, -1
		if !s.Binary && bytes.HasPrefix(text, []byte(plaintext.Mark)) {
			mark = len(plaintext.Mark)
		}
		switch {
		case !s.Binary && !s.anyIsText && (plaintext.Packed(text) || bytes.HasPrefix(text, []byte("PAR1\x15"))):
			return false, s.fault(s.Path, errors.New("it is an Avro container or a Parquet file, and the source's format reads text: read it with avro.Container or parquet.Format"))
		case !s.AtEnd() && len(text) < len(plaintext.Mark) && bytes.HasPrefix([]byte(plaintext.Mark), text):
		case s.Splitter == nil || s.AtEnd() && len(text) == mark:
			size = 0
		default:
			if size, err = s.showHeader(text[mark:]); err != nil {
				return false, s.fault(s.Path, err)
			}
		}
		switch {
		case size >= 0:
			s.take(mark + size)
			return true, nil
		case s.AtEnd() || len(text) >= maxSplit:
			return false, s.fault(s.Path, fmt.Errorf("its header does not end within %d bytes", len(text)))
		case s.Dry:
			return false, nil
		}
		if err := s.Fill(); err != nil {
			return false, err
		}
	}
}

// tellFolders tells a new decoder the path of its file.
func (s *Scanner[F]) tellFolders(d source.Decoder) {
	if reads, can := d.Of.(interface{ InFolders(path string) }); can && s.Folders {
		reads.InFolders(s.Name)
	}
}

// showHeader shows the format as little of a text as it needs, since that is kept.
func (s *Scanner[F]) showHeader(text []byte) (size int, err error) {
	for n := firstHead; ; n *= 4 {
		head := text[:min(n, len(text))]
		s.headIsAll = s.AtEnd() && len(head) == len(text)
		if size, err = s.Splitter.Header(head, s.headIsAll); size < 0 && err == nil && len(head) < len(text) {
			continue
		}
		if size >= 0 && s.Chunk >= ReadBytes && len(head) <= ReadBytes {
			s.head = bytes.Clone(head)
		}
		return size, err
	}
}

// fault returns the error of a file that its format cannot read.
func (s *Scanner[F]) fault(where string, err error) error {
	if bolt.IsOutage(err) {
		return fmt.Errorf("%s: %w", where, err)
	}
	cause := fmt.Errorf("%s: %w", where, err)
	told := fmt.Errorf("%w (to go on without this file, leave it out with Exclude)", cause)
	return fileFault{bolt.Permanent(told), cause}
}

// A fileFault is the error of a file that its format cannot read.
type fileFault struct {
	error
	cause error // without the remedy
}

func (f fileFault) Unwrap() error { return f.error }

// Unreadable lets an error become a dead letter if it is the fault of the whole file. It returns any other as it is.
func (s *Scanner[F]) Unreadable(err error) error {
	if fault, is := errors.AsType[fileFault](err); is {
		return &source.Unreadable{Name: s.Name, Cause: fault.cause, Err: err}
	}
	return err
}

// Where names the place of a record.
func (s *Scanner[F]) Where(line int64) string { return fmt.Sprint(s.prefix, line) }

// Scan adds the next records to a batch, or passes over what is none. It returns io.EOF at the end
// of the text, and adds nothing only if a growing text has no complete record. Evidence is called
// when the bytes of these records have been read.
func (s *Scanner[F]) Scan(ctx context.Context, into *connect.Batch[source.InPlace, End[F]], evidence func() *F) (moved bool, err error) {
	for {
		passing := s.Long != nil
		switch {
		case s.From == s.To && !passing:
		case passing:
			moved, err = s.skipLong(into, evidence())
		case s.Splitter != nil:
			moved, err = s.scanRecords(ctx, into, evidence())
		default:
			moved, err = s.scanLines(ctx, into, evidence())
		}
		switch {
		case moved || err != nil:
			return moved, err
		case s.Long != nil && !passing:
			continue
		case s.AtEnd() && s.TellsEnd:
			s.TellsEnd = false
			s.Reserve(1)
			s.Place(s.Slot(0), Origin{File: s.Name})
			into.AddRecord(connect.Place{Prefix: s.prefix, Number: s.Line}, nil, source.InPlace{}, End[F]{s.Offset(), s.Line, evidence()})
			return true, nil
		case s.AtEnd():
			return false, io.EOF
		case s.Dry:
			s.warnOfOpen(ctx)
			return false, nil
		}
		if err := s.Fill(); err != nil {
			return false, err
		}
	}
}

// scanLines takes the complete lines in the buffer.
func (s *Scanner[F]) scanLines(ctx context.Context, into *connect.Batch[source.InPlace, End[F]], file *F) (moved bool, err error) {
	records, room := into.Room()
	buf, at, line, spans := s.Buf[:s.To], s.From, s.Line, s.spans[:0]
	for stop := min(s.To, at+room); at < stop && len(spans) < records; {
		end := at + bytes.IndexByte(buf[at:], '\n')
		next := end + 1
		if end < at {
			if !s.AtEnd() {
				break
			}
			end, next = s.To, s.To
		}
		if end > at && buf[end-1] == '\r' && !s.KeepCR {
			end--
		}
		if line++; (end > at || s.KeepEmpty) && s.Base+int64(next) > s.Skip {
			spans = append(spans, span{record: buf[at:end:end], next: next, first: line, line: line})
		}
		at = next
	}
	if s.spans = spans; at == s.From {
		if s.To-at > s.MaxRecord+1 { // with a carriage return
			s.beginLong(sizes.PassLine)
		}
		return false, nil
	}
	s.From, s.Line = at, line
	return true, s.addSpans(ctx, into, file)
}

// addSpans decodes the spans, and moves the batch on to all that is taken.
func (s *Scanner[F]) addSpans(ctx context.Context, into *connect.Batch[source.InPlace, End[F]], file *F) error {
	s.decodeSpans(ctx)
	for i := range s.spans {
		x := &s.spans[i]
		next := End[F]{s.Base + int64(x.next), x.line, file}
		switch {
		case x.err == nil:
			into.AddRecord(connect.Place{Prefix: s.prefix, Number: x.first}, x.record, source.InPlace{}, next)
		case endsBatch(ctx, x.err):
			return fmt.Errorf("%s: %w", s.Where(x.first), x.err)
		case len(x.record) > s.MaxRecord:
			into.Reject(s.Where(x.first), x.record[:min(s.MaxRecord, maxLetter)], x.err, next)
		default:
			into.Reject(s.Where(x.first), x.record, x.err, next)
		}
	}
	into.Skip(End[F]{s.Offset(), s.Line, file})
	return nil
}

// endsBatch reports whether an error of a decoder is not the fault of its record.
func endsBatch(ctx context.Context, err error) bool {
	return ctx.Err() != nil || bolt.IsOutage(err) || bolt.IsPermanent(err)
}

// scanRecords takes the complete records in the buffer, as the format splits them.
func (s *Scanner[F]) scanRecords(ctx context.Context, into *connect.Batch[source.InPlace, End[F]], file *F) (moved bool, err error) {
	records, room := into.Room()
	from, atEnd := s.From, s.AtEnd()
	s.spans = s.spans[:0]
	for stop := min(s.To, from+room); s.From < stop && len(s.spans) < records; {
		text, first := s.Buf[s.From:min(s.To, s.From+s.window)], s.Line+1
		size, record, cause := s.Splitter.Split(text, atEnd && s.To-s.From <= s.window)
		if cause == nil && size <= 0 && len(text) == s.window && s.passer != nil {
			if s.From == from { // else the records before it go first
				s.beginLong(s.passer.Pass(text))
			}
			break
		}
		if cause == nil && size <= 0 && (atEnd || len(text) == s.window) {
			cause = fmt.Errorf("the record does not end within %d bytes", len(text))
		}
		if cause != nil {
			err = s.fault(s.Where(first), cause)
		}
		if err != nil || size <= 0 {
			break
		}
		if s.take(size); s.Binary && record != nil {
			s.Line++
		}
		if record != nil && s.Offset() > s.Skip {
			record, at := lasting(record, text)
			if at > 0 && !s.Binary { // as an element of a JSON array, behind its comma
				first += int64(bytes.Count(text[:at], []byte{'\n'}))
			}
			s.spans = append(s.spans, span{record: record, next: s.From, first: first, line: s.Line})
		}
	}
	if s.From == from {
		return false, err
	}
	return true, cmp.Or(s.addSpans(ctx, into, file), err)
}

// lasting returns a record that outlasts the next Split: itself if it lies within text, or a copy.
// At is where it lies; 0 for a copy.
func lasting(record, text []byte) (_ []byte, at int) {
	if i := cap(text) - cap(record); len(record) > 0 && 0 <= i && i < len(text) && &text[i] == &record[0] {
		return record[:len(record):len(record)], i
	}
	return bytes.Clone(record), 0
}
