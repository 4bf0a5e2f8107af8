package checkpoint

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// A FileUpload is a file on its way into the log:
//
//	the file's entries   chunk chunk chunk      seal
//	the task's entries                     note
//
// Each entry of the file is a compare-and-set on the one before, so the seal proves that the file was whole
// after the note. A power cut that takes a chunk later takes the note too, and the writer's next append
// fails with ErrWentBack. So no snapshot is committed whose files are gone.
type FileUpload struct {
	w     *Writer
	up    changelog.Upload
	alias msgid.Alias
	epoch uint64 // of the log, at the beginning

	from    io.ReadCloser
	sum     xxhash.Digest
	read    int64
	entry   []byte // read, and not known to be in the log
	last    Pos    // of the file's last entry
	unnoted int    // chunks since the last note
	failed  error  // of the local file
	done    bool
}

// noteEvery is how many chunks a fenced writer appends at most: only a note tells it so.
const noteEvery = 32

// BeginFile begins to upload a file. A file that is under way is abandoned; a snapshot is not.
func (w *Writer) BeginFile(up changelog.Upload) *FileUpload {
	w.abandonFile()
	w.file = &FileUpload{w: w, up: up, alias: FileAlias(w.alias, up.ID), epoch: w.log.Epoch()}
	w.file.sum.Reset()
	w.files.used = true
	return w.file
}

func (w *Writer) abandonFile() {
	if w.file != nil {
		w.file.Close()
	}
}

// Close closes the local file, and abandons the upload unless it is done. It may be repeated.
func (u *FileUpload) Close() {
	if u.from != nil {
		_ = u.from.Close() // it was only read
		u.from = nil
	}
	if u.w.file == u {
		u.w.file = nil
	}
}

// Step appends the next chunk, and reports whether the file is stored now. Other records may be appended
// between steps. It fails as Writer.Append does, with ErrAbandoned, and with changelog.ErrLocal if the
// local file cannot be read or is not as described. After ErrFull and ErrUnknown the step may be repeated.
func (u *FileUpload) Step(ctx context.Context) (done bool, err error) {
	switch {
	case u.done:
	case u.w.file != u:
		err = ErrAbandoned
	default:
		err = u.step(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("store file %v of %s: %w", u.up.ID, u.w.alias, err)
	}
	return u.done, nil
}

func (u *FileUpload) step(ctx context.Context) error {
	if u.from == nil && u.failed == nil {
		// Garbage goes faster than files come, also if no incarnation lives until its first snapshot.
		// What fails here is left to Purge.
		if u.w.purgeEntries(ctx) == nil {
			_ = u.w.removeFiles(ctx, 2)
		}
	}
	if u.failed == nil && u.entry == nil && (u.from == nil || u.read < u.up.Size) {
		u.failed = u.readChunk()
	}
	if u.failed != nil {
		return fmt.Errorf("%w: %w", changelog.ErrLocal, u.failed)
	}
	if len(u.entry) > offsetSize {
		if err := u.append(ctx, u.entry); err != nil {
			return err
		}
		u.entry = nil
		u.unnoted++
	}
	whole := u.read == u.up.Size
	if u.unnoted >= noteEvery || whole && u.unnoted > 0 {
		if err := u.note(ctx); err != nil {
			return err
		}
		u.unnoted = 0
	}
	if !whole {
		return nil
	}
	return u.seal(ctx)
}

// readChunk makes the next entry. It makes the last one only of a file that is as described.
func (u *FileUpload) readChunk() error {
	if u.from == nil {
		from, err := u.up.Open()
		if err != nil {
			return err
		}
		u.from = from
	}
	w := u.w
	size := offsetSize + int(min(int64(w.opt.MaxRecord-offsetSize), u.up.Size-u.read))
	w.chunk = slices.Grow(w.chunk[:0], size)[:size]
	binary.LittleEndian.PutUint64(w.chunk, uint64(u.read))
	n, err := io.ReadFull(u.from, w.chunk[offsetSize:])
	if u.read += int64(n); err != nil {
		return fmt.Errorf("after %d of %d bytes: %w", u.read, u.up.Size, err)
	}
	_, _ = u.sum.Write(w.chunk[offsetSize:])
	if u.read == u.up.Size {
		switch _, err := io.ReadFull(u.from, make([]byte, 1)); {
		case err == nil:
			return fmt.Errorf("the file has more than its %d bytes", u.up.Size)
		case err != io.EOF:
			return err
		case u.sum.Sum64() != u.up.Sum:
			return errors.New("the checksum of the file does not match")
		}
	}
	u.entry = w.chunk
	return nil
}

func (u *FileUpload) note(ctx context.Context) error {
	_, err := u.w.put(ctx, kindFile, u.w.keep)
	return err
}

func (u *FileUpload) seal(ctx context.Context) error {
	if err := u.append(ctx, binary.LittleEndian.AppendUint64(nil, uint64(u.read))); err != nil {
		return err
	}
	if u.w.log.Epoch() != u.epoch { // a late chunk may have taken the position of a lost one
		if err := u.w.readFile(ctx, u.up.File, io.Discard); errors.Is(err, ErrDamaged) {
			return u.lost(ctx)
		} else if err != nil {
			return err
		}
	}
	u.done = true
	u.Close()
	return nil
}

// append appends an entry of the file. If an earlier try is in the log, the next one meets it as a conflict.
func (u *FileUpload) append(ctx context.Context, entry []byte) error {
	w, lost := u.w, false
	err := w.patiently(ctx, func() error {
		pos, err := w.append(ctx, u.alias, u.last, entry)
		if err == nil {
			u.last = pos
		}
		if !errors.Is(err, ErrConflict) {
			return err
		}
		overlooked := errors.Is(err, ErrOverlooked) // no try would ever succeed
		switch last, err := w.log.Last(ctx, u.alias); {
		case err != nil:
			return err
		case bytes.Equal(last.Data, entry):
			u.last = last.Pos
		case last.Pos == u.last && !overlooked:
			return fmt.Errorf("%w: an earlier try is still on its way", ErrUnknown)
		default:
			lost = true
		}
		return nil
	})
	if lost {
		return u.lost(ctx)
	}
	return err
}

// lost returns why chunks are gone: a successor has removed them, or the log went back.
func (u *FileUpload) lost(ctx context.Context) error {
	if err := u.note(ctx); err != nil {
		return err
	}
	return &WentBackError{Alias: u.w.alias, Known: u.last}
}
