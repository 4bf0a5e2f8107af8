package follow

import (
	"context"
	"io"
	"os"

	"github.com/askback/askback/connect/files/internal/fsys"
)

// A readSum is the checksum of the part of a text that was read. A Fingerprint looks only at both ends, so that a
// survey is cheap. The sum proves the middle when a reader goes on in another file. That reads the text once more for
// each copy, which costs no more than the making of the copy did.
type readSum struct {
	From int64  `json:"from,omitempty"` // not 0 if the reader began at a position without a sum
	To   int64  `json:"to"`
	Sum  uint32 `json:"sum"`
}

// with returns the sum after some bytes were read at an offset.
func (s readSum) with(p []byte, at int64) readSum {
	end := at + int64(len(p))
	if end <= s.To || len(p) == 0 {
		return s
	}
	if at > s.To {
		s = readSum{From: at, To: at}
	}
	return readSum{From: s.From, To: end, Sum: fsys.ExtendSum(s.Sum, p[s.To-at:])}
}

// in returns the sum of the same part of a home; io.EOF if its text is shorter.
func (s readSum) in(ctx context.Context, h home, file *os.File) (_ readSum, err error) {
	var text io.Reader = io.NewSectionReader(cancellable{ctx, file}, s.From, s.To-s.From)
	if h.packed {
		if text, err = unpack(ctx, file, h.Bytes); err != nil {
			return s, err
		}
		if _, err = io.CopyN(io.Discard, text, s.From); err != nil {
			return s, err
		}
	}
	now := readSum{From: s.From, To: s.From}
	buf := make([]byte, fsys.MarkBuffer)
	for now.To < s.To && err == nil {
		var n int
		n, err = text.Read(buf[:min(int64(len(buf)), s.To-now.To)])
		now = now.with(buf[:n], now.To)
	}
	if now.To < s.To {
		return s, err
	}
	return now, nil
}

// compareCopy fails if a home is not the original, and has another text than the one that was read. Open is the home's
// file, if the reader has opened it.
func (r *follower) compareCopy(ctx context.Context, known *Evidence, h home, open *os.File) (err error) {
	if known.Read.To == 0 || known.isIn(h.LogFile) && !h.packed {
		return nil
	}
	if open == nil {
		if open, err = h.openToRead(); err != nil {
			return err
		}
		defer open.Close()
	}
	now, err := known.Read.in(ctx, h, open)
	switch {
	case err == io.EOF: // it was copied before the last lines were written
	case err != nil && h.packed && isDamage(ctx, err): // that is reported if records are to be read from it
	case err != nil:
		return err
	case now != known.Read:
		if err := r.edited(ctx, h.path); err != nil {
			return err
		}
		r.g.note(func(file *Evidence) { file.Read = now })
	}
	return nil
}

// compareOriginal fails if the open file was overwritten in place, where its fingerprint does not look. That cannot be
// told from an append without reading all again. So it does that only when the text has doubled, at its end,
// and after a task has failed for it.
func (r *follower) compareOriginal(ctx context.Context, atEnd bool) error {
	known := r.evidence()
	if r.compared == 0 { // a backlog is not read twice
		r.compared = known.Read.To
	}
	due := known.Edited || known.Read.To >= 2*r.compared || atEnd && r.wasLive
	if !due || r.home.packed || known.Read.To <= headSize {
		return nil
	}
	r.compared, r.wasLive = known.Read.To, r.wasLive && !atEnd
	now, err := known.Read.in(ctx, r.home, r.file)
	if err == io.EOF || err == nil && now == known.Read {
		return nil
	}
	if err != nil {
		return err
	}
	// A file that was truncated meanwhile holds another generation, which the next read finds out.
	if still, err := fingerprintOf(r.file, known.Size, nil); err == nil && still == known.Fingerprint {
		if err := r.edited(ctx, r.home.path); err != nil {
			return err
		}
		r.g.note(func(file *Evidence) { file.Read = now })
	}
	return nil
}
