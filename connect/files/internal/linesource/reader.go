package linesource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// A Reader is one task's part of the input: the files numbered index, index+parallel, index+2*parallel …
type Reader struct {
	lineOptions
	Input           *Input
	task            bolt.Task
	Index, Parallel int
	byName          bool // see rules.Rules.FilesByName
	Lenient         bool // its faults become dead letters

	List    *FileList
	newest  int64           // see FileList.newest; it comes with a position
	settled bool            // it keeps that list; see input
	stated  *FileList       // see stateList
	Waited  time.Time       // since when it waits for the other tasks
	leave   func()          // see running
	earlier position.Passed // what the tasks of earlier plans have read, from number on

	number int          // of the file that is read now or next; len(list.files) or more at the end
	File   *fsys.Opened // nil: not opened yet
	space  []byte       // for the opened file
	form   fsys.Form
	disk   *fsys.Cursor // from which lines gets its text
	Lines  Lines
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
	Text  []byte       // the present line
	size  int          // bytes of the file that text stands for; 0: there is no present line
	whole bool         // the line ends with text
}

// NewReader returns the reader of one task.
func NewReader(in *Input) *Reader { return &Reader{Input: in, lineOptions: in.lineOptions} }

// Open makes or shares the list of files.
func (r *Reader) Open(ctx bolt.Context) error {
	r.limit = r.MaxLine
	switch {
	case r.Cut && r.CutMax < 1:
		return bolt.Permanent(fmt.Errorf("Cut(%d) must allow at least 1 byte", r.CutMax))
	case r.Cut && r.MaxPiece < r.CutMax:
		return bolt.Permanent(fmt.Errorf("MaxPiece(%d) is less than Cut(%d): raise it", r.MaxPiece, r.CutMax))
	case r.Cut:
		r.limit = r.CutMax
	case r.MaxLine < 1:
		return bolt.Permanent(fmt.Errorf("MaxLine(%d) must allow at least 1 byte", r.MaxLine))
	}
	if i := slices.IndexFunc(r.Input.Patterns, func(p string) bool { return !filepath.IsAbs(p) }); i >= 0 && ctx.Task().Strategy.InCluster {
		return bolt.Permanent(fmt.Errorf("%w: %q is relative, and the working directory of a cluster's worker is empty: give an absolute path", fsys.ErrNoFiles, r.Input.Patterns[i]))
	}
	r.task = ctx.Task()
	r.Index, r.Parallel, r.byName = r.task.Alias.Index, max(r.task.Parallel, 1), rules.Rules(r.task.Rules).FilesByName()
	list, err := r.Input.Expand(r.byName)
	if err != nil {
		return err
	}
	r.adopt(list)
	r.number = r.Index
	r.Lines.keepCR, r.Lines.Chunk = r.KeepCR, scan.ReadBytes
	if r.task.Run != 0 { // it has no snapshot
		r.Input.attend(r.Index)
	}
	return nil
}

func (r *Reader) strict() bool { return rules.Rules(r.task.Rules).RefusesRisks() }

// adopt makes a list the reader's.
func (r *Reader) adopt(list *FileList) {
	r.List = list
	if list.Times != nil {
		r.newest = list.newest()
	}
	r.total = r.bytesBefore(len(list.Files))
}

// bytesBefore returns the bytes on disk of this task's files with a lower number.
func (r *Reader) bytesBefore(number int) (n int64) {
	for i := r.Index; i < min(number, len(r.List.Files)); i += r.Parallel {
		n += r.List.Files[i].Size
	}
	return n
}

// Patience is how long a restarted task without a snapshot waits for the others to be restored. They may never be, as when one
// task is executed again for a debugger.
const Patience = 5 * time.Second

// settle finds the list of a task that has none from a position. It returns spout.ErrIdle while it waits for the others.
func (r *Reader) settle() error {
	list, quorum := r.List, 0
	if r.task.Incarnation > 1 && r.Parallel > 1 && r.task.Strategy.Name != "" && !r.task.Strategy.InCluster {
		if r.Waited.IsZero() {
			r.Waited = time.Now()
		}
		if time.Since(r.Waited) < Patience {
			quorum = r.Parallel
		}
	}
	if !r.byName {
		r.Input.attend(r.Index)
		if list = r.Input.propose(r.Index, list, quorum); list == nil {
			return spout.ErrIdle
		}
	}
	if err := r.settleOn(list); err != nil || r.byName || r.task.Strategy.Name == "" {
		return err
	}
	return errors.Join(spout.ErrIdle, position.ErrAnchor) // no line leaves before the list is durable
}

// settleOn makes a list the reader's for good.
func (r *Reader) settleOn(list *FileList) (err error) {
	if !r.byName {
		if err := r.Input.insist(r.Index, list); err != nil {
			return err
		}
	}
	r.adopt(list)
	if r.leave == nil && r.task.Strategy.Name != "" && !list.byName {
		r.leave, err = fsys.Reads{Topology: r.task.Topology, List: &list.Listing, Of: &r.Input.Selection}.Enter()
	}
	r.settled = err == nil
	return err
}

// Begin prepares a call of Next, in which scan returns one line after the other.
func (r *Reader) Begin(ctx context.Context) {
	r.ctx, r.room, r.found, r.ended, r.size = ctx, r.Batch, false, nil, 0
	if r.yield == nil {
		r.yield = reading.TaskOf(ctx).Yield()
	}
	if limit := r.runLimit(); limit != 0 {
		r.limit = int(limit)
	}
	if r.File != nil {
		r.File.Ctx = ctx
	}
	r.stateList()
}

// runLimit returns the limit of the run, if that bounds the lines; else 0.
func (r *Reader) runLimit() sizes.Limit {
	if r.Cut || r.MaxLineGiven {
		return 0
	}
	return sizes.LimitOf(r.ctx)
}

// Scan goes to the next line, which text and place then describe. It returns false when Next is to return: after
// about a frame's worth, at the end of the input, or at an error.
//
// The line counts as read with the following call: the position stays before a line that could not be emitted.
func (r *Reader) Scan() bool {
	if r.size > 0 {
		r.pass()
	}
	for r.room > 0 && !(r.found && r.yield.Load()) {
		if r.File == nil {
			if !r.next() {
				return false
			}
			continue
		}
		text, size, whole, err := r.Lines.View(r.limit)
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
		r.Text, r.size, r.whole = text, size, whole
		if len(text) > 0 || r.KeepEmpty && size > 0 {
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
func (r *Reader) pass() {
	r.Lines.From += r.size
	if r.whole {
		r.above++
	}
	r.room -= r.size + 16
	r.size = 0
}

// next opens the next file, or passes it. It returns false when there is none, or an error.
func (r *Reader) next() bool {
	switch {
	case r.List == nil:
		r.ended = errors.New("a call of Next before Open")
	case !r.settled:
		r.ended = r.settle()
	case r.number < len(r.List.Files):
		r.ended = r.beginFile(r.List.Files[r.number])
	case r.found:
		return false
	default:
		r.ended = io.EOF
		r.stateList() // it may have settled in this call
	}
	return r.ended == nil
}

// stateList lets nimbus compare the list with those of the other tasks: each worker of a cluster makes its own.
func (r *Reader) stateList() {
	if !r.settled || r.stated == r.List || !r.strict() {
		return
	}
	r.stated = r.List
	source := fmt.Appendf(nil, "%q %q %q", r.Input.Patterns, r.Input.Match, r.Input.Exclude) // a wrapper may have two
	facts.State(r.ctx, facts.Fact{Kind: facts.Files, Subject: tuple.Hash(source), Digest: r.List.names})
}

// beginFile opens the file whose turn it is, or passes it.
func (r *Reader) beginFile(f fsys.File) error {
	if has, err := r.resumeEarlier(); has {
		return err
	}
	switch {
	case r.Input.Excludes(f.Path): // since it was listed
		return r.nextFile()
	case f.Size == 0:
		if !r.byName {
			if err := f.CheckEmpty(); err != nil {
				return err
			}
		}
		return r.nextFile()
	case f.Mark == 0 && r.Lenient:
		return fmt.Errorf("%s %w", f.Path, errUnread)
	case r.byName:
		return r.open(spot{form: fsys.FormByName})
	case r.Raw:
		return r.open(spot{form: fsys.FormRaw})
	}
	if err := r.refuseAsBefore(f); err != nil {
		return err
	}
	if err := r.open(spot{form: fsys.FormLF}); err != nil {
		return err
	}
	if err := r.findForm(); err != nil {
		return errors.Join(err, r.closeFile())
	}
	return nil
}

// findForm finds how the lines of a new file end. If the task would fail at a long line, it first looks only as far
// as it takes to prove one. The form is then a guess, which no position may hold, so that failure comes from here.
func (r *Reader) findForm() error {
	if r.Lenient || !r.strict() {
		return r.seekForm(math.MaxInt64)
	}
	longest := r.limit
	if r.Cut {
		longest = r.MaxPiece
	}
	if err := r.seekForm(min(int64(longest), math.MaxInt64-scan.MaxSought) + scan.MaxSought); err != nil {
		return err
	}
	text, _, whole, err := r.Lines.View(r.limit)
	if whole {
		return nil
	}
	if _, _, _, err := r.beginning(text, err); err != nil {
		return err
	}
	return r.seekForm(math.MaxInt64) // Cut has found a piece
}

// seekForm sets the form, and passes a byte order mark. Far is that of scan.LineEnd.
func (r *Reader) seekForm(far int64) error {
	form, err := r.File.FormOf(&r.Lines.Buffer, far)
	r.form, r.Lines.End = form, form.End()
	if r.Lines.Offset() == 0 && bytes.HasPrefix(r.Lines.Rest(), []byte(plaintext.Mark)) {
		r.Lines.From = len(plaintext.Mark)
	}
	return err
}

// A Line has the fields of files.Line.
type Line struct {
	Text   []byte
	File   string
	Number int64
	Offset int64
}

// Err returns what a call of Next is to return, once scan has returned false.
func (r *Reader) Err() error { return fsys.Final(r.ended) }

// Place returns the line with its place.
func (r *Reader) Place() Line {
	return Line{Text: r.Text, File: r.File.Path, Number: r.above + 1, Offset: r.Lines.Offset()}
}

// Unemitted implements source.Stoppable.
func (r *Reader) Unemitted(err error) error {
	r.size, r.room = 0, 0
	return fmt.Errorf("emit line %d of %s: %w", r.above+1, r.File.Path, err)
}

// beginning returns the first piece of a line that is longer than text, or why there is none.
func (r *Reader) beginning(text []byte, err error) ([]byte, int, bool, error) {
	switch {
	case err != nil:
		return nil, 0, false, r.failed(err)
	case r.Cut:
		return r.piece(text)
	}
	return nil, 0, false, r.tooLong()
}

// piece cuts the beginning of a line that is longer than b. The view is widened by doubling, so that a function
// which looks at all of it costs in proportion to the piece. It depends on the position alone, as replay demands.
func (r *Reader) piece(b []byte) (text []byte, size int, whole bool, err error) {
	for width := r.CutMax; ; {
		n := r.CutAt(b)
		if n < 0 || n > len(b) {
			return nil, 0, false, fmt.Errorf("the function given to Cut returned %d for %d bytes", n, len(b))
		}
		if n > 0 {
			return b[:n], n, false, nil
		}
		if width >= r.MaxPiece {
			return nil, 0, false, fmt.Errorf("%w: %s at byte %d has no place to cut within %d bytes: raise MaxPiece, or let Cut cut there",
				fsys.ErrLongPiece, r.File.Path, r.Lines.Offset(), r.MaxPiece)
		}
		width = min(2*width, r.MaxPiece)
		wider, size, whole, err := r.Lines.View(width)
		if err != nil {
			return nil, 0, false, r.failed(err)
		}
		if whole {
			if n := r.CutAt(wider); n > 0 && n < len(wider) {
				return wider[:n], n, false, nil
			}
			return wider, size, true, nil
		}
		b = wider
	}
}

// failed names the place where reading failed.
func (r *Reader) failed(err error) error { return r.File.Blame(err, r.above+1) }

// tooLong describes the line at the present position. Its length is measured only now, and only once in a run.
func (r *Reader) tooLong() error {
	const far = scan.MaxSought
	offset, length := r.Lines.Offset(), fmt.Sprint("over ", r.limit)
	if !r.Lenient {
		if n, _, err := r.File.Measure(r.form, offset, far); err == nil && n < far {
			length = fmt.Sprint(n)
		}
	}
	setting := "MaxLine"
	if r.runLimit() != 0 {
		setting = sizes.Flag
	}
	return fmt.Errorf("%w: %s:%d: %s bytes, at byte %d; the limit is %d: raise %s, or give Cut to emit it in pieces",
		fsys.ErrLongLine, r.File.Path, r.above+1, length, offset, r.limit, setting)
}

// open opens the file that is next, at a spot in it.
func (r *Reader) open(at spot) error {
	if r.space == nil {
		r.space = make([]byte, scan.ReadBytes+fsys.MarkBuffer)
	}
	file, fence := r.List.Files[r.number], fsys.Fence{}
	if r.strict() {
		fence = r.Input.FenceFor(file.Path)
	}
	f, err := file.Open(r.ctx, fence, r.List.Sample, r.space)
	if err != nil {
		return err
	}
	f.KeepsTime = r.strict()
	listed := r.newest // the list's times may be of a later listing than the position's
	if r.List.Times != nil {
		listed = min(listed, r.List.Times[r.number])
	}
	if at.offset == 0 { // else the position has the time
		err = f.CheckTime(listed)
	}
	if err == nil {
		err = f.Resume(at.read)
	}
	var text io.Reader
	if err == nil {
		text, r.disk, err = f.Text(at.form, at.offset)
	}
	if err != nil {
		f.Close()
		return err
	}
	r.File, r.form, r.above, r.Lines.End = f, at.form, at.above, at.form.End()
	r.Lines.Attach(text, at.offset)
	return nil
}

// nextFile ends the present file and goes to the next.
func (r *Reader) nextFile() error {
	r.room -= 1024 // a million empty files do not make one call
	r.before += r.List.Files[r.number].Size
	r.number += r.Parallel
	return r.closeFile()
}

func (r *Reader) closeFile() error {
	if r.File == nil {
		return nil
	}
	err := r.File.Close()
	r.File = nil
	return err
}

// Close closes the file that is open.
func (r *Reader) Close() error {
	if r.leave != nil {
		r.leave()
	}
	return r.closeFile()
}

// Progress is in bytes on disk. Of a file that is decoded it counts those that have been read.
func (r *Reader) Progress() (done, total int64) {
	switch {
	case r.File == nil:
		return r.before, r.total
	case r.Lines.Src == r.disk:
		return r.before + r.Lines.Offset(), r.total
	}
	return r.before + r.disk.At, r.total
}

var (
	_ spout.Opener     = (*Reader)(nil)
	_ spout.Progresser = (*Reader)(nil)
	_ io.Closer        = (*Reader)(nil)
)
