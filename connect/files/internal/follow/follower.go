package follow

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
)

const pollRotated = 100 * time.Millisecond // a deleted file sends no events

// Open implements connect.Input. The reader opens its file at its first Read, so that the readers of
// a restored task share a survey.
func (in *Input) Open(ctx context.Context, name string, at End) (connect.Reader[source.InPlace, End], error) {
	t, g := in.join(ctx), in.Generation(name, at, false)
	if g == nil || t.leavesOut(g, at.File) {
		return nil, io.EOF
	}
	s, err := fsys.NewScanner[Evidence](t.Records, g.found())
	if err != nil {
		return nil, fsys.Final(err)
	}
	s.Bound(ctx)
	s.Skip, s.Name = at.File.Skip, string(cmp.Or(at.File.Name, at.File.Log))
	return &follower{Scanner: s, of: t, g: g, name: name, start: at}, nil
}

// A follower reads one generation, from whichever file holds it.
type follower struct {
	*scan.Scanner[Evidence]
	of     *tracker
	g      *generation
	name   string // of its partition
	start  End
	headed bool // the scanner has got to start

	file    *os.File // it stays open, so that a deleted file can be read to its end
	home    home     // of file
	stale   bool     // the last home has failed: it takes a new survey
	rotated bool
	quiet   time.Time // since when it has not grown, or since it is rotated
	alarm   *time.Timer

	compared int64 // how much of the text was read at the last compareOriginal
	wasLive  bool  // the file could be written to since, so its end is yet to be compared
}

// Read implements connect.Reader.
func (r *follower) Read(ctx context.Context, into *connect.Batch[source.InPlace, End]) error {
	_, r.Chunk = into.Room()
	for pause := (retry.Backoff{Min: time.Millisecond, Max: pollRotated}); ; {
		again, err := r.step(ctx, into)
		switch {
		case err == errMoved:
			r.disconnect()
			r.stale = true
			r.of.relist() // a truncated file holds a new generation
			if err := pause.Wait(ctx); err != nil {
				return err
			}
		case err == io.EOF:
			into.Skip(r.position())
			r.linger()
			return err
		case err != nil && err == r.Failed && r.home.packed && isDamage(ctx, err):
			return fsys.Final(fsys.DamagedAt(r.Where(r.Line+1), err, "or leave it out with Exclude"))
		case err != nil:
			if r.evidence().Edited {
				into.Skip(r.position())
			}
			return fsys.Final(fsys.Outage(err))
		case !again:
			return nil
		}
	}
}

// step adds records, or catches up, or asks to be called again.
func (r *follower) step(ctx context.Context, into *connect.Batch[source.InPlace, End]) (again bool, err error) {
	if r.file == nil {
		if err := r.connect(ctx); err != nil {
			return false, err
		}
	}
	dryBefore := r.Dry // then the scanner does not look at the file in this step
	if !r.headed {
		err = r.begin(ctx)
	}
	if err == nil && r.headed && r.Src == nil {
		err = r.textFrom(ctx, r.Offset())
	}
	if err != nil {
		return false, err
	}
	if r.evidence().Edited {
		if err := r.compareOriginal(ctx, false); err != nil {
			return false, err
		}
		r.g.note(func(file *Evidence) { file.Edited = false })
		into.Skip(r.position())
		return false, nil
	}
	if r.headed {
		// It is live under another name, beside which its copies will appear.
		file, h, _ := r.g.state()
		if h.live && h.Inode == r.home.Inode && h.base != string(file.Base) {
			if r.adopt(h); r.Long == nil {
				into.Skip(r.position())
			}
		}
		moved, err := r.Scan(ctx, into, r.evidence)
		if err == io.EOF {
			_, h, _ := r.g.state()
			if r.adopt(h); h.LogFile == nil { // the file may be deleted, and have more than its archive
				r.g.note(func(file *Evidence) { file.Lost = time.Now().UnixNano() })
			}
		}
		if moved || err != nil {
			return false, err
		}
		if dryBefore && r.resized() { // the wake for that may have come during the last Read, and is spent
			r.Release()
			return true, nil
		}
		if h.yields == r.name && !r.outgrown(h) {
			return false, io.EOF
		}
	}
	holds := r.Long != nil || len(bytes.Trim(r.Rest(), " \t\r\n,]}")) > 0 // the end of a JSON document is no record
	r.Release()
	if again, err = r.caughtUp(ctx); !again && err == nil {
		r.sleep(ctx, holds)
	}
	return again, err
}

func (r *follower) position() End {
	if !r.headed {
		return End{Offset: r.start.Offset, Line: r.start.Line, File: r.evidence()}
	}
	if x := r.Long; x != nil {
		return End{Offset: x.Offset, Line: x.Line, File: r.evidence()}
	}
	return End{Offset: r.Offset(), Line: r.Line, File: r.evidence()}
}

func (r *follower) evidence() *Evidence {
	file, _, _ := r.g.state()
	return file
}

// connect opens the home. It returns io.EOF if there is nothing more to be read from it.
func (r *follower) connect(ctx context.Context) (err error) {
	file, h, judged := r.g.state()
	if judged == 0 || r.stale || h.LogFile == nil {
		if h, err = r.of.Locate(ctx, r.g); err != nil {
			return err
		}
	}
	done := max(r.position().Offset, r.Skip)
	if h.LogFile == nil {
		return r.lost(ctx, file, h, max(file.Size, h.length)-done)
	}
	// Only the original may still have a writer.
	original := !h.packed && h.Inode.Number == file.Inode
	if !h.live && h.length <= done && (!original || h.length <= r.Skip) {
		if err := r.compareCopy(ctx, file, h, nil); err != nil {
			return err
		}
		r.adopt(h)
		r.hold(true)
		return io.EOF
	}
	if h.foreign && !r.Binary {
		return fmt.Errorf("%w: %s is neither UTF-8 nor an archive of it (gzip, zstd, bzip2, xz, lz4, or zip with one file): leave %s out with Exclude", fsys.ErrContent, h.path, r.Path)
	}
	if r.file, err = h.openToRead(); err != nil {
		return err
	}
	if err := r.compareCopy(ctx, file, h, r.file); err != nil {
		r.disconnect()
		return err
	}
	r.adopt(h)
	r.hold(true)
	r.home, r.stale, r.Growing, r.rotated, r.quiet = h, false, h.live || original, !h.live, time.Now()
	r.wasLive = h.live || r.start.Offset > 0
	if modified := time.Unix(0, h.Modified); modified.Before(r.quiet) {
		r.quiet = modified // else each old file of a backlog would take the grace
	}
	return nil
}

// adopt makes the evidence that of another file.
func (r *follower) adopt(h home) {
	if h.LogFile == nil {
		return
	}
	r.g.note(func(file *Evidence) {
		if h.Inode.Number != file.Inode || h.Born != file.Born {
			file.Fingerprint, file.Most, file.Modified, file.Inode, file.Born = h.text, h.most, h.Modified, h.Inode.Number, h.Born
		}
		if file.Name == "" && h.log != string(file.Log) {
			file.Name = file.Log
		}
		file.Log, file.Base, file.Shape, file.Lost, file.Unproven = anyText(h.log), anyText(h.base), h.shape, 0, false
	})
}

func (r *follower) hold(held bool) {
	r.g.mu.Lock()
	defer r.g.mu.Unlock()
	r.g.held = held
}

// begin reads the header, if it is complete, and goes to the start.
func (r *follower) begin(ctx context.Context) error {
	if r.Splitter != nil || r.start.Offset == 0 {
		r.Line = 0
		if err := r.textFrom(ctx, 0); err != nil {
			return err
		}
		// A writer without O_APPEND keeps its offset after a truncation, and leaves a hole of zeros.
		for !r.Binary && len(r.Rest()) == 0 && !r.Dry {
			if err := r.Fill(); err != nil {
				return err
			}
			r.From = r.To - len(bytes.TrimLeft(r.Rest(), "\x00"))
		}
		if complete, err := r.Header(); !complete {
			return err
		}
	}
	if r.headed = true; r.start.Offset > r.Offset() {
		r.Line = r.start.Line
		r.Attach(nil, r.start.Offset)
	}
	return nil
}

func (r *follower) textFrom(ctx context.Context, offset int64) error {
	if !r.home.packed {
		r.Attach(&growingText{r, offset}, offset)
		return nil
	}
	text, err := unpack(ctx, r.file, r.home.Bytes)
	if err == nil {
		_, err = io.CopyN(io.Discard, text, offset)
	}
	if r.Attach(text, offset); err != nil {
		r.Failed = err
	}
	return err
}

// caughtUp decides how to go on when the file has no further complete record.
func (r *follower) caughtUp(ctx context.Context) (again bool, err error) {
	_, h, _ := r.g.state()
	over := !h.live && r.rotated && time.Since(r.quiet) >= r.of.Grace
	if err := r.compareOriginal(ctx, over); err != nil {
		return false, err
	}
	if over {
		// A survey for each of many old files would take quadratic time.
		if h.LogFile == nil || h.Stat != r.home.Stat || h.length != r.evidence().Size {
			if h, err = r.of.Locate(ctx, r.g); err != nil {
				return false, err
			}
		}
		if !h.live && r.grown() {
			return true, nil
		} else if r.outgrown(h) {
			return false, errMoved
		}
		r.Growing = h.live // if not, a last record without its end counts
		return true, nil
	}
	if r.outgrown(h) {
		return false, errMoved
	}
	if !h.live && !r.rotated {
		r.quiet = time.Now()
	}
	r.rotated = !h.live
	return false, nil
}

// outgrown reports whether the text goes on in another file than the open one.
func (r *follower) outgrown(h home) bool {
	return h.LogFile != nil && h.Inode != r.home.Inode && (h.live || h.length > r.evidence().Size)
}

// grown reports whether the file has more than was seen of it.
func (r *follower) grown() bool {
	info, err := r.file.Stat()
	return err == nil && info.Size() > r.evidence().Size
}

// resized reports whether the file may have another length than was seen of it.
func (r *follower) resized() bool {
	info, err := r.file.Stat()
	return err != nil || info.Size() != r.evidence().Size
}

// sleep has the reader woken when time alone brings news. Holds tells of a record without its end.
func (r *follower) sleep(ctx context.Context, holds bool) {
	pause := min(pollRotated, r.of.Grace)
	if !r.rotated {
		if pause = r.of.HeldAfter - time.Since(r.quiet); holds && pause <= 0 {
			r.report(ctx, sayHeld, r.home.path, r.position().Line+1)
		}
		if !holds || pause <= 0 {
			return
		}
	}
	if r.alarm == nil {
		r.alarm = time.AfterFunc(pause, r.g.wake)
	}
	r.alarm.Reset(pause)
}

// Close implements io.Closer. The generation stays held: a listing may not know yet that it has ended.
func (r *follower) Close() error {
	if r.Release(); r.alarm != nil {
		r.alarm.Stop()
	}
	file := r.file
	if r.file = nil; file == nil {
		return nil
	}
	return file.Close()
}

func (r *follower) disconnect() {
	r.Close()
	r.hold(false)
}

// A growingText reads a plain file. After each read it checks that the file still has the text that
// it had before: it may have been truncated, and have grown beyond the offset again.
type growingText struct {
	of *follower
	at int64
}

func (t *growingText) Read(p []byte) (n int, err error) {
	r := t.of
	r.g.mu.Lock()
	defer r.g.mu.Unlock()
	known := r.g.file
	seen, most, modified := known.Fingerprint, known.Most, known.Modified
	if r.Growing {
		info, err := r.file.Stat()
		if err != nil {
			return 0, err
		}
		seen.Size, modified = max(seen.Size, info.Size()), info.ModTime().UnixNano()
	}
	p = p[:max(0, min(int64(len(p)), seen.Size-t.at))]
	if _, err = r.file.ReadAt(p, t.at); err == nil && seen.Size > known.Size {
		size := seen.Size
		seen, err = fingerprintOf(r.file, size, func(head []byte) { most = mostOf(head, size) })
	}
	var still Fingerprint
	if err == nil {
		still, err = fingerprintOf(r.file, known.Size, nil)
	}
	if err == io.EOF || err == nil && still != known.Fingerprint {
		return 0, errMoved
	} else if err != nil {
		return 0, err
	}
	file := *known
	file.Read = known.Read.with(p, t.at)
	if seen.Size > known.Size {
		file.Fingerprint, file.Most, file.Modified = seen, most, modified
		r.quiet = time.Now()
	}
	if file != *known {
		r.g.file = new(file)
	}
	if t.at += int64(len(p)); t.at >= seen.Size {
		err = io.EOF
	}
	return len(p), err
}
