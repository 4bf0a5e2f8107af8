package s3

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
)

// A reader reads one content of an object. The ETag is the condition of each request.
type reader struct {
	*scan.Scanner[listed]
	of       *input
	name     string
	evidence *listed
	ctx      context.Context // of its requests, which outlast a call
	cancel   context.CancelFunc

	body     *bucket.Reader
	at       int64 // of body; or how much a format.Unpacker has read
	broken   error // of the store or the temporary file; a decoder may hide it
	verbatim bool  // the text is the object
	lineEnd  byte  // 0 until one is met
	far      int64 // see scan.LineEnd
	copy     temp  // of an object for a format.Unpacker
	unpacked io.Closer
}

// Open implements connect.Input.
func (in *input) Open(ctx context.Context, name string, at position) (connect.Reader[source.InPlace, position], error) {
	key, _ := cutName(name)
	if in.excludes(key) || at.File.Done {
		return nil, io.EOF
	}
	s, err := scan.New[listed](in.records, in.bucket.Address(key))
	if err != nil {
		return nil, bolt.Permanent(err)
	}
	s.Bound(ctx)
	r := &reader{Scanner: s, of: in, name: name, evidence: at.File, far: s.GivesUpAfter(ctx, at.Offset)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, r.cancel)()
	if err := cmp.Or(r.seek(at), r.broken); err != nil {
		defer r.Close()
		if in.watch && at.Offset == 0 && bucket.Changed(r.broken) {
			return nil, io.EOF // nothing of it was read, and a later listing finds the new content
		}
		return nil, r.blame(ctx, err)
	}
	return r, nil
}

// seek reads the header, and goes to a position.
func (r *reader) seek(at position) error {
	if err := r.textFrom(0); err != nil {
		return err
	}
	if _, err := r.Header(); err != nil || at.Offset <= r.Offset() {
		return err
	}
	r.Line = at.Line
	if ahead := at.Offset - r.Offset(); ahead <= int64(len(r.Rest())) {
		r.From += int(ahead)
		return nil
	}
	return r.textFrom(at.Offset)
}

// textFrom attaches the text from an offset. Only that of a plain object can be asked for by range.
func (r *reader) textFrom(offset int64) (err error) {
	var text io.Reader
	skip := offset
	whole, unpacks := r.Splitter.(format.Unpacker)
	switch {
	case unpacks:
		text, err = r.unpack(whole)
	case r.verbatim:
		text, skip = objectBytes{r}, 0
		r.rewind(offset)
	default:
		text, err = r.decode()
	}
	if err == nil {
		_, err = io.CopyN(io.Discard, text, skip)
	}
	if !r.Binary && !unpacks {
		text = withFeeds{r, text}
	}
	r.Attach(text, offset)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	r.Failed = err
	return err
}

// withFeeds reads carriage returns as line feeds if the whole text has none of those. It searches only
// when it meets one, so that a single long line, as of a JSON array, is not downloaded twice.
type withFeeds struct {
	*reader
	text io.Reader
}

func (r withFeeds) Read(p []byte) (int, error) {
	n, err := r.text.Read(p)
	switch {
	case r.lineEnd != 0:
	case bytes.IndexByte(p[:n], '\n') >= 0:
		r.lineEnd = '\n'
	case bytes.IndexByte(p[:n], '\r') >= 0:
		if r.lineEnd = r.findLineEnd(); r.broken != nil {
			return 0, r.broken
		}
	}
	if r.lineEnd == '\r' {
		scan.ToFeeds(p[:n])
	}
	return n, err
}

// findLineEnd makes a request of its own. A damaged text counts as far as it can be read.
func (r *reader) findLineEnd() byte {
	other := r.apart()
	defer other.rewind(0)
	text, err := other.decode()
	if err == nil && scan.LineEnd(text, r.far) == '\n' {
		return '\n'
	}
	r.broken = cmp.Or(r.broken, other.broken)
	return '\r'
}

func (r *reader) decode() (text io.Reader, err error) {
	r.rewind(0)
	content := bufio.NewReader(objectBytes{r})
	head, _ := content.Peek(512) // its error is r.broken
	r.verbatim = plaintext.Verbatim(head) && !plaintext.Packed(head)
	if r.Binary {
		text, err = plaintext.Decompress(ranged{content, r})
	} else {
		text, err = plaintext.Decode(ranged{content, r})
	}
	if container, is := r.Splitter.(plaintext.Unpacker); is && err == nil {
		text = container.Unpack(text)
	}
	return text, cmp.Or(r.broken, err)
}

// ranged is the content of an object as plaintext.Ranged. Each range is a request of its own.
type ranged struct {
	io.Reader
	of *reader
}

func (r ranged) Size() int64 { return r.of.evidence.Size }

func (r ranged) ReadAt(p []byte, at int64) (int, error) {
	other := r.of.apart()
	defer other.rewind(0)
	other.rewind(at)
	n, err := io.ReadFull(objectBytes{other}, p)
	if err != nil {
		r.of.broken = cmp.Or(r.of.broken, other.broken)
	}
	return n, err
}

// apart returns a reader of the same content with requests of its own.
func (r *reader) apart() *reader {
	return &reader{Scanner: r.Scanner, of: r.of, name: r.name, evidence: r.evidence, ctx: r.ctx}
}

// unpack copies the object to a file, since the format would ask for many small ranges.
func (r *reader) unpack(u format.Unpacker) (text io.ReadCloser, err error) {
	if r.copy.File == nil {
		if r.copy, err = newTemp(); err == nil {
			_, err = io.Copy(r.copy, objectBytes{r})
		}
		if err != nil {
			r.broken = cmp.Or(r.broken, fmt.Errorf("the source copies %s to the temporary directory: make room there, or set TMPDIR: %w", r.Path, err))
			return nil, err
		}
	}
	if r.unpacked != nil {
		r.unpacked.Close()
	}
	r.unpacked = nil
	r.rewind(0)
	if text, err = u.Unpack(copyBytes{r}, r.evidence.Size); err == nil {
		r.unpacked = text
	}
	return text, err
}

type copyBytes struct{ *reader }

func (r copyBytes) ReadAt(p []byte, at int64) (int, error) {
	n, err := io.NewSectionReader(r.copy, 0, r.evidence.Size).ReadAt(p, at)
	if r.at = min(r.at+int64(n), r.evidence.Size); err != nil && err != io.EOF {
		r.broken = fmt.Errorf("the source reads its copy of %s: %w", r.Path, err)
	}
	return n, err
}

func (r *reader) rewind(to int64) {
	if r.body != nil {
		r.body.Close()
	}
	r.body, r.at = nil, to
}

type objectBytes struct{ *reader }

func (r objectBytes) Read(p []byte) (n int, err error) {
	if r.at >= r.evidence.Size {
		return 0, io.EOF
	}
	if r.body == nil && r.broken == nil {
		key, etag := cutName(r.name)
		r.body, r.broken = r.of.bucket.Get(r.ctx, key, etag, r.at)
	}
	if r.broken == nil && r.body.Size != r.evidence.Size {
		r.broken = fmt.Errorf("read %s: it has %d bytes, and was listed with %d", r.Path, r.body.Size, r.evidence.Size)
	}
	if r.broken == nil {
		n, r.broken = r.body.Read(p)
		r.at += int64(n)
	}
	return n, r.broken
}

// Read implements connect.Reader.
func (r *reader) Read(ctx context.Context, into *connect.Batch[source.InPlace, position]) error {
	defer context.AfterFunc(ctx, r.cancel)()
	if r.Src == nil {
		if err := r.textFrom(r.Offset()); err != nil {
			return r.blame(ctx, err)
		}
	}
	_, err := r.Scan(ctx, into, func() *listed { return r.evidence })
	if err == io.EOF && r.evidence.Modified != 0 {
		done := *r.evidence
		done.Done = true
		into.Skip(position{Offset: r.Offset(), Line: r.Line, File: &done})
	}
	if !r.verbatim && r.at > 0 {
		r.of.lengths.Store(r.name, int64(float64(r.Base+int64(r.To))/float64(r.at)*float64(r.evidence.Size)))
	}
	return r.blame(ctx, err)
}

// blame returns the cause of an error: the store, or else the content.
func (r *reader) blame(ctx context.Context, err error) error {
	switch {
	case err == nil || err == io.EOF:
		return err
	case bucket.Missing(r.broken) || bucket.Changed(r.broken):
		return r.lost(ctx)
	case bucket.Archived(r.broken):
		return &source.Unreadable{Name: r.Name, Cause: r.broken, Err: outage(r.broken)}
	case r.broken != nil:
		return outage(r.broken)
	case err == r.Failed:
		cause := fmt.Errorf("%s cannot be read: %w", r.Where(r.Line+1), err)
		err = bolt.Permanent(fmt.Errorf("%w: leave the rest of it out with Exclude, or declare DeadLetters", cause))
		return &source.Unreadable{Name: r.Name, Cause: cause, Err: err}
	}
	return r.Unreadable(err)
}

// lost returns the error of an object that is gone or replaced.
func (r *reader) lost(ctx context.Context) error {
	gone := failure.InputGone.Errorf("%s was removed or replaced, and the source still needs it", r.Path)
	if r.of.skipLost {
		reading.TaskOf(ctx).Warn("the source goes on without a file", gone)
		return io.EOF
	}
	_, etag := cutName(r.name)
	remedy := "bring back the version with the ETag " + etag + ", or leave it out with Exclude, SkipLost or " +
		"DeadLetters; if a replay needs its records, also " + reading.Restore
	return &source.Unreadable{Name: r.Name, Cause: gone, Err: bolt.Permanent(failure.WithRemedy(gone, remedy))}
}

// Close implements io.Closer.
func (r *reader) Close() error {
	r.cancel()
	r.rewind(0)
	r.Release()
	if r.unpacked != nil {
		r.unpacked.Close()
	}
	if r.copy.File != nil {
		r.copy.remove()
	}
	return nil
}
