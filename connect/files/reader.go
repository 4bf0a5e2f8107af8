package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
)

// A reader is one task's part of the input: the files numbered index, index+parallel, index+2*parallel … It is the core
// of the typed source and of the spout.
type reader struct {
	lineOptions
	input           *input
	task            bolt.Task
	index, parallel int
	byName          bool // see rules.Rules.FilesByName
	lenient         bool // its faults become dead letters

	list    *fileList
	settled bool            // it keeps that list; see input
	waited  time.Time       // since when it waits for the other tasks
	leave   func()          // see running
	earlier position.Passed // what the tasks of earlier plans have read, from number on

	number int         // of the file that is read now or next; len(list.files) or more at the end
	file   *openedFile // nil: not opened yet
	space  []byte      // for the opened file
	form   form
	disk   *cursor // from which lines gets its text
	lines  lines
	above  int64 // ends of lines before lines.offset() in the file
	limit  int   // the longest line that is emitted whole
	total  int64 // bytes on disk of this task's files
	before int64 // those of them that are wholly read

	// Fields of a call of Next; see scan.
	ctx   context.Context
	yield *atomic.Bool // see reading.Task
	room  int          // bytes that it may still emit, about
	found bool         // it has found a line
	ended error        // why it ends
	text  []byte       // the present line
	size  int          // bytes of the file that text stands for; 0: there is no present line
	whole bool         // the line ends with text
}

func newReader(in *input) *reader { return &reader{input: in, lineOptions: in.lineOptions} }

// Open makes or shares the list of files.
func (r *reader) Open(ctx bolt.Context) error {
	r.limit = r.maxLine
	switch {
	case r.cut && r.cutMax < 1:
		return bolt.Permanent(fmt.Errorf("Cut(%d) must allow at least 1 byte", r.cutMax))
	case r.cut && r.maxPiece < r.cutMax:
		return bolt.Permanent(fmt.Errorf("MaxPiece(%d) is less than Cut(%d): raise it", r.maxPiece, r.cutMax))
	case r.cut:
		r.limit = r.cutMax
	case r.maxLine < 1:
		return bolt.Permanent(fmt.Errorf("MaxLine(%d) must allow at least 1 byte", r.maxLine))
	}
	if i := slices.IndexFunc(r.input.patterns, func(p string) bool { return !filepath.IsAbs(p) }); i >= 0 && ctx.Task().Strategy.InCluster {
		return bolt.Permanent(fmt.Errorf("%w: %q is relative, and the working directory of a cluster's worker is empty: give an absolute path", ErrNoFiles, r.input.patterns[i]))
	}
	r.task = ctx.Task()
	r.index, r.parallel, r.byName = r.task.Alias.Index, max(r.task.Parallel, 1), rules.Rules(r.task.Rules).FilesByName()
	list, err := r.input.expand(r.byName)
	if err != nil {
		return err
	}
	r.adopt(list)
	r.number = r.index
	r.lines.keepCR, r.lines.Chunk = r.keepCR, scan.ReadBytes
	if r.task.Run != 0 { // it has no snapshot
		r.input.attend(r.index)
	}
	return nil
}

// adopt makes a list the reader's.
func (r *reader) adopt(list *fileList) {
	r.list = list
	r.total = r.bytesBefore(len(list.files))
}

// bytesBefore returns the bytes on disk of this task's files with a lower number.
func (r *reader) bytesBefore(number int) (n int64) {
	for i := r.index; i < min(number, len(r.list.files)); i += r.parallel {
		n += r.list.files[i].size
	}
	return n
}

// patience is how long a restarted task without a snapshot waits for the others to be restored. They may never be, as when one
// task is executed again for a debugger.
const patience = 5 * time.Second

// settle finds the list of a task that has none from a position. It returns spout.ErrIdle while it waits for the others.
func (r *reader) settle() error {
	list, quorum := r.list, 0
	if r.task.Incarnation > 1 && r.parallel > 1 && r.task.Strategy.Name != "" && !r.task.Strategy.InCluster {
		if r.waited.IsZero() {
			r.waited = time.Now()
		}
		if time.Since(r.waited) < patience {
			quorum = r.parallel
		}
	}
	if !r.byName {
		r.input.attend(r.index)
		if list = r.input.propose(r.index, list, quorum); list == nil {
			return spout.ErrIdle
		}
	}
	if err := r.settleOn(list); err != nil || r.byName || r.task.Strategy.Name == "" {
		return err
	}
	return errors.Join(spout.ErrIdle, position.ErrAnchor) // no line leaves before the list is durable
}

// settleOn makes a list the reader's for good.
func (r *reader) settleOn(list *fileList) (err error) {
	if !r.byName {
		if err := r.input.insist(r.index, list); err != nil {
			return err
		}
	}
	r.adopt(list)
	if r.leave == nil && r.task.Strategy.Name != "" && !list.byName {
		r.leave, err = reads{r.task.Topology, list, &r.input.selection}.enter()
	}
	r.settled = err == nil
	return err
}

// begin prepares a call of Next, in which scan returns one line after the other.
func (r *reader) begin(ctx context.Context) {
	r.ctx, r.room, r.found, r.ended, r.size = ctx, r.batch, false, nil, 0
	if r.yield == nil {
		r.yield = reading.TaskOf(ctx).Yield()
	}
	if limit := r.runLimit(); limit != 0 {
		r.limit = int(limit)
	}
	if r.file != nil {
		r.file.ctx = ctx
	}
}

// runLimit returns the limit of the run, if that bounds the lines; else 0.
func (r *reader) runLimit() sizes.Limit {
	if r.cut || r.maxLineGiven {
		return 0
	}
	return sizes.LimitOf(r.ctx)
}

// scan goes to the next line, which text and place then describe. It returns false when Next is to return r.ended: after
// about a frame's worth, at the end of the input, or at an error.
//
// The line counts as read with the following call: the position stays before a line that could not be emitted.
func (r *reader) scan() bool {
	if r.size > 0 {
		r.pass()
	}
	for r.room > 0 && !(r.found && r.yield.Load()) {
		if r.file == nil {
			if !r.next() {
				return false
			}
			continue
		}
		text, size, whole, err := r.lines.view(r.limit)
		if !whole {
			text, size, whole, err = r.beginning(text, err)
		}
		if err == nil && size == 0 {
			err = r.nextFile()
		}
		if err != nil {
			r.ended = err
			return false
		}
		r.text, r.size, r.whole = text, size, whole
		if len(text) > 0 || r.keepEmpty && size > 0 {
			r.found = true
			return true
		}
		if size > 0 {
			r.pass()
		}
	}
	return false
}

// pass takes the line that text describes.
func (r *reader) pass() {
	r.lines.From += r.size
	if r.whole {
		r.above++
	}
	r.room -= r.size + 16
	r.size = 0
}

// next opens the next file, or passes it. It returns false when there is none, or an error.
func (r *reader) next() bool {
	switch {
	case r.list == nil:
		r.ended = errors.New("Next before Open")
	case !r.settled:
		r.ended = r.settle()
	case r.number < len(r.list.files):
		r.ended = r.beginFile(r.list.files[r.number])
	case r.found:
		return false
	default:
		r.ended = io.EOF
		r.warnOfOtherNames()
	}
	return r.ended == nil
}

// warnOfOtherNames looks at the files once more. Each worker of a cluster has listed them by itself.
func (r *reader) warnOfOtherNames() {
	if !r.task.Strategy.InCluster || r.parallel == 1 || r.list.times == nil {
		return
	}
	if now, err := r.input.list(r.byName); err == nil && now.names != r.list.names {
		reading.TaskOf(r.ctx).Warn("files were added, renamed or removed after the task listed them",
			fmt.Errorf("it had %d files, and there are %d now: if that was before all tasks of the source had begun, some were read twice or never; files.Read reads none twice", len(r.list.files), len(now.files)))
	}
}

// beginFile opens the file whose turn it is, or passes it.
func (r *reader) beginFile(f inputFile) error {
	if has, err := r.resumeEarlier(); has {
		return err
	}
	switch {
	case r.input.excludes(f.path): // since it was listed
		return r.nextFile()
	case f.size == 0:
		if !r.byName {
			if err := f.checkEmpty(); err != nil {
				return err
			}
		}
		return r.nextFile()
	case f.mark == 0 && r.lenient:
		return fmt.Errorf("%s %w", f.path, errUnread)
	case r.byName:
		return r.open(spot{form: formByName})
	case r.raw:
		return r.open(spot{form: formRaw})
	}
	if err := r.open(spot{form: formLF}); err != nil {
		return err
	}
	form, err := r.file.formOf(&r.lines.Buffer)
	if err != nil {
		return errors.Join(err, r.closeFile())
	}
	r.form, r.lines.end = form, form.end()
	if bytes.HasPrefix(r.lines.Buf[:r.lines.To], []byte(plaintext.Mark)) {
		r.lines.From = len(plaintext.Mark)
	}
	return nil
}

// place returns the line with its place.
func (r *reader) place() Line {
	return Line{Text: r.text, File: r.file.path, Number: r.above + 1, Offset: r.lines.Offset()}
}

// unemitted names the line that could not be emitted. It is the next one again.
func (r *reader) unemitted(err error) error {
	r.size = 0
	return fmt.Errorf("emit line %d of %s: %w", r.above+1, r.file.path, err)
}

// beginning returns the first piece of a line that is longer than text, or why there is none.
func (r *reader) beginning(text []byte, err error) ([]byte, int, bool, error) {
	switch {
	case err != nil:
		return nil, 0, false, r.failed(err)
	case r.cut:
		return r.piece(text)
	}
	return nil, 0, false, r.tooLong()
}

// piece cuts the beginning of a line that is longer than b. The view is widened by doubling, so that a function
// which looks at all of it costs in proportion to the piece. It depends on the position alone, as replay demands.
func (r *reader) piece(b []byte) (text []byte, size int, whole bool, err error) {
	for width := r.cutMax; ; {
		n := r.cutAt(b)
		if n < 0 || n > len(b) {
			return nil, 0, false, fmt.Errorf("the function given to Cut returned %d for %d bytes", n, len(b))
		}
		if n > 0 {
			return b[:n], n, false, nil
		}
		if width >= r.maxPiece {
			return nil, 0, false, fmt.Errorf("%w: %s at byte %d has no place to cut within %d bytes: raise MaxPiece, or let Cut cut there",
				ErrLongPiece, r.file.path, r.lines.Offset(), r.maxPiece)
		}
		width = min(2*width, r.maxPiece)
		wider, size, whole, err := r.lines.view(width)
		if err != nil {
			return nil, 0, false, r.failed(err)
		}
		if whole {
			if n := r.cutAt(wider); n > 0 && n < len(wider) {
				return wider[:n], n, false, nil
			}
			return wider, size, true, nil
		}
		b = wider
	}
}

// failed names the place where reading failed.
func (r *reader) failed(err error) error { return r.file.blame(err, r.above+1) }

// tooLong describes the line at the present position. Its length is measured only now, and only once in a run.
func (r *reader) tooLong() error {
	const far = 1 << 30
	offset, length := r.lines.Offset(), fmt.Sprint("over ", r.limit)
	if !r.lenient {
		if n, _, err := r.file.measure(r.form, offset, far); err == nil && n < far {
			length = fmt.Sprint(n)
		}
	}
	setting := "MaxLine"
	if r.runLimit() != 0 {
		setting = sizes.Flag
	}
	return fmt.Errorf("%w: %s:%d: %s bytes, at byte %d; the limit is %d: raise %s, or give Cut to emit it in pieces",
		ErrLongLine, r.file.path, r.above+1, length, offset, r.limit, setting)
}

// open opens the file that is next, at a spot in it.
func (r *reader) open(at spot) error {
	if r.space == nil {
		r.space = make([]byte, scan.ReadBytes+markBuffer)
	}
	f, err := r.list.files[r.number].open(r.ctx, fence{}, r.list.sample, r.space)
	if err != nil {
		return err
	}
	if r.list.times != nil {
		f.noteTime(r.list.times[r.number])
	}
	var text io.Reader
	if err = f.resume(at.read); err == nil {
		text, r.disk, err = f.text(at.form, at.offset)
	}
	if err != nil {
		f.Close()
		return err
	}
	r.file, r.form, r.above, r.lines.end = f, at.form, at.above, at.form.end()
	r.lines.Attach(text, at.offset)
	return nil
}

// nextFile ends the present file and goes to the next.
func (r *reader) nextFile() error {
	r.room -= 1024 // a million empty files do not make one call
	r.before += r.list.files[r.number].size
	r.number += r.parallel
	return r.closeFile()
}

func (r *reader) closeFile() error {
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file = nil
	return err
}

// Close closes the file that is open.
func (r *reader) Close() error {
	if r.leave != nil {
		r.leave()
	}
	return r.closeFile()
}

// Progress is in bytes on disk. Of a file that is decoded it counts those that have been read.
func (r *reader) Progress() (done, total int64) {
	switch {
	case r.file == nil:
		return r.before, r.total
	case r.lines.Src == r.disk:
		return r.before + r.lines.Offset(), r.total
	}
	return r.before + r.disk.at, r.total
}

var (
	_ spout.Opener     = (*reader)(nil)
	_ spout.Progresser = (*reader)(nil)
	_ io.Closer        = (*reader)(nil)
)
