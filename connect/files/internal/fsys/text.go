package fsys

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"

	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
)

// A Form says how the bytes of a file become lines. A position holds it: a file is read to its end as it was begun.
type Form byte

const (
	FormByName Form = iota // see rules.Rules.FilesByName
	FormRaw                // as they are
	FormLF                 // decoded by package plaintext
	FormCR                 // the same, and the text has no line feed
	FormBinary             // decompressed, and nothing else; no position holds it
)

// End returns the byte that ends a line.
func (f Form) End() byte {
	if f == FormCR {
		return '\r'
	}
	return '\n'
}

// Text returns the text of a file from an offset in it, and the cursor from which that is made.
func (o *Opened) Text(f Form, offset int64) (text io.Reader, disk *Cursor, err error) {
	disk = &Cursor{Of: o}
	switch {
	case f == FormByName && strings.HasSuffix(o.Path, ".gz"):
		text, err = gzip.NewReader(disk)
	case f == FormBinary && plaintext.Compressed(o.Head):
		text, err = plaintext.Decompress(disk)
	case (f == FormLF || f == FormCR) && !plaintext.Verbatim(o.Head):
		text, err = plaintext.Decode(disk)
	case offset > o.Size:
		return nil, nil, o.fail(errOther)
	default:
		disk.At = offset
		return disk, disk, nil
	}
	if err != nil {
		return nil, nil, o.Blame(err, 0)
	}
	return text, disk, o.discard(text, offset)
}

// Unpacked is text for a format that may unpack a container; u is nil for others.
func (o *Opened) Unpacked(u plaintext.Unpacker, f Form, offset int64) (text io.Reader, disk *Cursor, err error) {
	if u == nil || !plaintext.Packed(o.Head) && !plaintext.Compressed(o.Head) {
		return o.Text(f, offset)
	}
	if text, disk, err = o.Text(f, 0); err != nil {
		return nil, nil, err
	}
	text = u.Unpack(text)
	return text, disk, o.discard(text, offset)
}

// discard passes over the beginning of a text that cannot seek.
func (o *Opened) discard(text io.Reader, n int64) error {
	switch _, err := io.CopyN(io.Discard, text, n); {
	case err == io.EOF:
		return o.fail(errOther)
	case err != nil || o.Failed != nil:
		return o.Blame(err, 0)
	}
	return nil
}

// Blame returns the cause of an error in the text, in a line if that is known: the file system, or else the content.
func (o *Opened) Blame(err error, line int64) error {
	if o.Failed != nil {
		return o.Failed
	}
	place := o.Path
	if line > 0 {
		place = fmt.Sprintf("%s:%d", o.Path, line)
	}
	return DamagedAt(place, err, "leave it out with Exclude, or ask for its bytes with Raw")
}

// FormOf tells FormLF from FormCR, for a text in b of which no line is taken. It looks at the beginning, and only then
// at the rest. A text that is damaged counts as far as it can be read, so the answer follows from the content.
// Far is that of scan.LineEnd.
func (o *Opened) FormOf(b *scan.Buffer, far int64) (Form, error) {
	filled := len(b.Rest()) > 0 || b.Fill() == nil
	found := filled && bytes.IndexByte(b.Rest(), '\n') >= 0
	if !found && !b.Dry {
		text, _, err := o.Text(FormLF, 0) // an error of the file system is o.Failed
		found = err == nil && scan.LineEnd(text, far) == '\n'
	}
	if found {
		return FormLF, nil
	}
	return FormCR, o.Failed
}

// Measure returns how far it is from an offset to the end of a line, and whether there is one. It stops after about far bytes.
func (o *Opened) Measure(f Form, offset, far int64) (length int64, found bool, err error) {
	text, _, err := o.Text(f, offset)
	buf := make([]byte, scan.ReadBytes)
	for err == nil && length < far {
		var n int
		n, err = text.Read(buf)
		if i := bytes.IndexByte(buf[:n], f.End()); i >= 0 {
			return length + int64(i), true, nil
		}
		length += int64(n)
	}
	return length, false, o.Failed
}
