package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"

	"github.com/askback/askback/internal/keyed/changelog"
)

// An Upload is a snapshot on its way into the log. It counts when its commit record is there, which is its last step;
// without it the uploaded chunks are passed over and purged in time.
type Upload struct {
	w      *Writer
	id     uint64
	full   bool
	parts  [][]byte // the rest
	inline [][]byte // all parts, if the commit record holds them
	chunks uint32
	sum    uint32
	size   uint64
	first  Pos
	after  uint64 // the content of the commit record
	keep   Pos
	tried  bool // the commit record may be in the log
	done   bool
	needs  changelog.Needs // of a full one
}

// Begin begins to upload a snapshot, given in parts that are joined. It must not be changed until the upload is done. An
// upload that is under way is abandoned; if that was a full one whose last step has failed, the new one must be full. An
// increment builds on the last snapshot whose upload is done, and must hold all changes since then.
//
// The caller's duties: snapshots are captured one after another, each after the upload of the one before is done or
// abandoned; and all determinants that led to the captured state are appended before the upload's last step, although the
// snapshot covers it. Otherwise a damaged snapshot could not be passed over for the one before.
func (w *Writer) Begin(parts [][]byte, full bool) *Upload {
	if u := w.upload; u != nil && u.full && u.tried {
		w.chain = link{} // if it is in the log after all, a restore begins there, and reads no older entry
	}
	w.number++
	w.upload = &Upload{w: w, id: w.number, full: full, parts: append([][]byte(nil), parts...), after: w.after, keep: w.next}
	if !full {
		w.upload.inlineIfSmall()
	}
	if full {
		var snapshot []byte
		if w.files.used { // else it lists none, and may be large
			snapshot = bytes.Join(parts, nil)
		}
		w.upload.needs, _ = w.opt.needs(snapshot, w.line)
	}
	return w.upload
}

// inlineIfSmall moves the whole snapshot to its commit record, if that has room for it.
func (u *Upload) inlineIfSmall() {
	size := 0
	for _, part := range u.parts {
		size += len(part)
	}
	if overhead+commitSize+size > u.w.opt.MaxRecord {
		return
	}
	for _, part := range u.parts {
		u.sum = crc32.Update(u.sum, castagnoli, part)
	}
	u.inline, u.parts, u.size = u.parts, nil, uint64(size)
}

// Step appends the next record, and reports whether the snapshot is committed now. Determinant records may be appended
// between steps. It fails as Writer.Append does, with ErrNeedsFull and with ErrAbandoned. After ErrFull and
// ErrUnknown the step may be repeated.
func (u *Upload) Step(ctx context.Context) (done bool, err error) {
	if u.done {
		return true, nil
	}
	switch {
	case u.w.upload != u:
		err = ErrAbandoned
	case !u.full && u.w.chain.pos == 0:
		err = ErrNeedsFull
	case u.left():
		err = u.chunk(ctx)
	default:
		err = u.commit(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("snapshot of %s: %w", u.w.alias, err)
	}
	return u.done, nil
}

// left reports whether the upload is unfinished.
func (u *Upload) left() bool {
	for len(u.parts) > 0 && len(u.parts[0]) == 0 {
		u.parts = u.parts[1:]
	}
	return len(u.parts) > 0
}

// chunk appends the next chunk.
func (u *Upload) chunk(ctx context.Context) error {
	room := u.w.opt.MaxRecord - overhead - chunkHead
	pieces := [][]byte{chunk{upload: u.id, index: u.chunks}.appendHead(nil)}
	rest := append([][]byte(nil), u.parts...)
	size, sum := 0, u.sum
	for size < room && len(rest) > 0 {
		n := min(room-size, len(rest[0]))
		pieces = append(pieces, rest[0][:n])
		sum = crc32.Update(sum, castagnoli, rest[0][:n])
		size += n
		if rest[0] = rest[0][n:]; len(rest[0]) == 0 {
			rest = rest[1:]
		}
	}
	pos, err := u.w.put(ctx, kindChunk, u.w.keep, pieces...)
	if err != nil {
		return err
	}
	if u.chunks == 0 {
		u.first = pos
	}
	u.parts, u.sum, u.size, u.chunks = rest, sum, u.size+uint64(size), u.chunks+1
	return nil
}

// commit appends the commit record, unless an earlier try turns out to be in the log.
func (u *Upload) commit(ctx context.Context) error {
	w := u.w
	if w.landed.upload != u.id {
		c := commit{upload: u.id, chunks: u.chunks, sum: u.sum, size: u.size, after: u.after, first: u.first, full: u.full}
		if !u.full {
			c.prev = w.chain
		}
		u.tried = true
		body := append([][]byte{c.append(nil)}, u.inline...)
		if _, err := w.put(ctx, kindCommit, u.keep, body...); err != nil {
			return err
		}
	}
	at := w.landed
	w.commits++
	if u.full {
		w.fulls = append(w.fulls, full{commit: at.pos, keep: u.keep, number: w.commits, needs: u.needs})
	}
	w.chain = link{id: at.id, pos: at.pos, first: cmp.Or(u.first, at.pos)}
	w.keep = u.keep
	w.after, w.next = at.count, at.pos+1
	w.upload, u.done, u.parts, u.inline = nil, true, nil, nil
	return nil
}
