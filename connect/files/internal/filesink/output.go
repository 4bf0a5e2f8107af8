package filesink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
)

// An output is one task's files: it stages lines, and publishes what a snapshot covers. It is the core of both forms of
// the sink. It writes one part at a time. A part consists of, in this order:
//
//	segments   what earlier incarnations staged of it, as far as the snapshot covers it
//	file       what this incarnation has staged
//	buf        what is not written yet
//
// Each incarnation stages to files of its own, so a paused predecessor that comes back spoils nothing: it may
// only append to a segment, behind the bytes that the snapshot covers.
type output struct {
	sink.TwoPhase
	Options
	path     string
	operator string        // the present name of the step
	header   []byte        // what each staged part begins with
	blocks   parts.Merger  // may be nil; it joins what is written at once, so a snapshot covers only whole blocks
	packer   format.Packer // may be nil
	form     partForm      // of new parts
	spelling uint32        // a checksum of their format, as far as no header tells it
	code     uint32        // see codeOf; 0 if the format is not the user's own
	dir      string
	names    fileNames
	derive   func() error // makes the shell ready to format values
	leave    func()       // see running
	restored bool         // from a snapshot
	broken   error        // a sync has failed: the content of the disk is unknown from then on

	state   outputState
	file    *os.File // nil: this incarnation has staged nothing
	staged  stagedFile
	buf     []byte
	ended   bool     // the input has ended
	garbage []string // staged files that the present snapshot needs no more
	// See leftovers.go.
	unrecorded bool // no snapshot has named file
	leftovers  []string
	listedAt   time.Time

	// earlier are the segments of a part that an earlier plan or form has left open. The next snapshot ends it; see renumber.
	earlier []stagedFile

	// For what a pending task tells the user; see finding.go.
	left   []openPart // of each task of the savepoint; nil if this one is restored
	lacked int        // how many missing segments it has told of
}

// outputState is what a snapshot holds, as JSON.
type outputState struct {
	Part     int          `json:"part"`               // number of the part being written, from 1
	Segments []stagedFile `json:"segments,omitempty"` // its staged parts
	Closed   []stagedFile `json:"closed,omitempty"`   // complete parts that Commit makes visible
	Garbage  []string     `json:"garbage,omitempty"`  // staged files that were joined to closed parts, which Commit removes
	Since    int64        `json:"since,omitempty"`    // when the part got its first line, in Unix ns; only with RollEvery
	Framing  int64        `json:"framing,omitempty"`  // its bytes that are not published; see spool.go
	// Run is the job's, in its receipts; 0 if the task was begun by a release up to 0.4.
	Run uint64 `json:"run,omitempty,string"`
	// Lean is set if packed files leave out the columns of their folders. A sink that was begun by a release up to 0.3
	// keeps them for its readers.
	Lean bool `json:"lean,omitempty"`

	// Of a task that has moved; see series.go.
	Others    map[int]int `json:"others,omitempty"`    // the next part of each other series
	Inherited string      `json:"inherited,omitempty"` // the receipt that it has found
	Spared    []string    `json:"spared,omitempty"`    // staged files of its cells that are segments of other tasks
}

// stagedFile is a file in the sink's directory, or its beginning.
type stagedFile struct {
	Name string `json:"name"`
	Part int    `json:"part"`
	Size int64  `json:"size"`
	Skip int64  `json:"skip,omitempty"` // a header, in the segment of another task
	partForm
	Spelling uint32 `json:"spelling,omitempty"` // see output; 0: not known
	Code     uint32 `json:"code,omitempty"`
	// Of a closed part that goes into folders: that of this file, and the size of the list of the others.
	Folder string `json:"folder,omitempty"`
	List   int64  `json:"list,omitempty"`
}

// Prepare derives the form of a record, and checks the path.
func (o *output) Prepare(ctx bolt.Context) error {
	if err := o.derive(); err != nil {
		return bolt.Permanent(err)
	}
	o.dir = filepath.Dir(o.path)
	o.Attach(ctx, o.kind(), o)
	o.names = o.namesFor(o.series())
	o.state.Part, o.rules = 1, rules.Rules(ctx.Task().Rules)
	o.state.Lean = true
	o.state.Run, o.operator = ctx.Task().Run, ctx.Task().Alias.Operator
	if o.unwritten != nil && o.rules.RefusesRisks() {
		return bolt.Permanent(fmt.Errorf("the default format of the file sink loses data: %w", o.unwritten))
	}
	if o.roll.Every > 0 && o.Unreachable() {
		o.Notice("RollEvery cannot end a part while no values come, since a wrapper gives the file sink a context of its own: pass on the one that Prepare gets")
	}
	info, err := os.Stat(o.dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return bolt.Permanent(fmt.Errorf("directory of the sink: %w: create it first", err))
	case err != nil:
		return fsys.Outage(fmt.Errorf("directory of the sink: %w", err))
	case !info.IsDir():
		return bolt.Permanent(fmt.Errorf("directory of the sink: %s is not a directory", o.dir))
	}
	path := o.path
	if o.single && o.form.Ext != "" {
		path = filepath.Join(o.dir, o.names.final(1))
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return bolt.Permanent(fmt.Errorf("sink: %s is a directory: want the beginning of a file name", path))
	} else if err == nil && !info.Mode().IsRegular() && o.single {
		return bolt.Permanent(fmt.Errorf("sink: %s is a device, a pipe or a socket, and the output would take its place: give the path of a file", path))
	}
	if task := ctx.Task(); task.Strategy.Name != "" {
		o.leave, err = o.writes(task.Topology, task.Alias.Operator).Enter()
	}
	return err
}

// Verify refuses a strategy under which nothing would ever be published, and a path at which no user would find it.
func (o *output) Verify(s bolt.Strategy) error {
	if err := o.derive(); err != nil {
		return err
	}
	if o.path == "" || os.IsPathSeparator(o.path[len(o.path)-1]) {
		return fmt.Errorf("sink %q: there is no name in its path: give the beginning of a file name", o.path)
	}
	if s.InCluster && !filepath.IsAbs(o.path) {
		return fmt.Errorf("sink %s: the working directory of a cluster's worker is removed with the worker, and a file in it would be lost: give an absolute path", o.path)
	}
	if !s.Snapshots {
		return fmt.Errorf("sink %s publishes its files together with snapshots, and strategy %q takes none of bolts: choose another strategy, or another sink", o.path, s.Name)
	}
	if s.InCluster { // a worker has one topology, and its sources must know of the sinks of other workers
		_, err := o.writes("", "").Enter()
		return err
	}
	return nil
}

func (o *output) strict() bool { return rules.Rules(o.Task().Rules).RefusesRisks() }

// accept is called before each line is formatted.
func (o *output) accept(ctx context.Context) error {
	if o.broken != nil {
		return sink.Blameless(o.broken)
	}
	if err := o.Begin(ctx); err != nil {
		return sink.Blameless(err)
	}
	if o.ended || o.complete() {
		return fmt.Errorf("sink %s: a line after the end of the input", o.path)
	}
	return nil
}

// add adds a line, with its line feed. First comes what may fail, then what changes something: a call may be repeated.
func (o *output) add(folder, line []byte) error {
	if len(o.buf) > 0 && len(o.buf)+len(line) > o.buffer {
		if err := o.flush(); err != nil {
			return sink.Blameless(err)
		}
	}
	if o.beginPart(); !o.form.Spool {
		o.buf = append(o.buf, line...)
		return nil
	}
	before := len(o.buf)
	o.buf = parts.AppendSpooled(o.buf, folder, line)
	o.state.Framing += int64(len(o.buf) - before - len(line))
	return nil
}

// beginPart adds the header if the part is empty. The header is then staged like a line, so a snapshot
// need not say whether it was written.
func (o *output) beginPart() {
	if len(o.buf) == 0 && o.file == nil && len(o.state.Segments) == 0 {
		o.buf, o.state.Since, o.state.Framing = append(o.buf, o.header...), 0, 0
		if o.roll.Every > 0 {
			o.state.Since = time.Now().UnixNano()
		}
	}
}

// Finish lets the next snapshot end the last part.
func (o *output) Finish(ctx context.Context, _ bolt.Emitter) error {
	o.ended = true
	return cmp.Or(o.broken, o.Begin(ctx))
}

// Precommit makes what is staged durable, and ends the part if it is time.
func (o *output) Precommit() error {
	if o.broken != nil {
		return o.broken
	}
	if o.single && o.ended && !o.complete() && o.file == nil && len(o.state.Segments) == 0 {
		o.beginPart()
		if err := o.create(); err != nil { // no output at all is an empty file
			return err
		}
	}
	if err := cmp.Or(o.flush(), o.closeEarlier()); err != nil {
		return err
	}
	segments := o.segments()
	if o.file != nil {
		if err := o.sync(o.file); err != nil {
			return err
		}
	}
	if len(segments) > 0 && o.rolls(segments) {
		if err := o.closePart(segments); err != nil {
			return err
		}
	}
	o.remind()
	o.findLeftovers()
	return o.syncDir() // a created file must survive by name too
}

// segments returns all staged files of the open part.
func (o *output) segments() []stagedFile {
	if o.file == nil {
		return o.state.Segments
	}
	return append(slices.Clip(o.state.Segments), o.staged)
}

// Checkpoint implements sink.Output.
func (o *output) Checkpoint() ([]byte, error) {
	o.unrecorded = false
	state := o.state
	state.Segments, state.Garbage = o.segments(), o.garbage
	return json.Marshal(state)
}

// RenameSafe declares that the files do not depend on the topology's name.
func (o *output) RenameSafe() {}

// Commit gives the parts that the last snapshot closed their names.
func (o *output) Commit() error {
	if len(o.state.Closed)+len(o.leftovers) == 0 {
		return nil
	}
	if err := o.own(); err != nil {
		return err
	}
	for i := range o.state.Closed {
		if err := o.publishClaimed(o.state.Closed[i:]); err != nil {
			return err
		}
	}
	if err := o.syncFolders(o.state.Closed); err != nil {
		return err
	}
	if _, err := o.checkOwner(); err != nil { // see checkOvertaken
		return err
	}
	o.state.Closed = nil
	for _, name := range slices.Concat(o.garbage, o.leftovers) {
		if err := o.remove("remove segment", name); err != nil {
			return err
		}
	}
	o.garbage, o.leftovers = nil, nil
	return nil
}

// Recover implements sink.Output.
func (o *output) Recover(data []byte) error {
	o.names = o.namesFor(o.series())
	var state outputState
	if err := json.Unmarshal(data, &state); err != nil {
		return bolt.Permanent(fmt.Errorf("restore sink %s: %w", o.path, err))
	}
	for _, f := range slices.Concat(state.Segments, state.Closed) {
		if !o.staging(f.Name) || !f.valid() || f.Part < 1 || f.Part > state.Part || f.Skip < 0 || f.Size < f.Skip {
			return bolt.Permanent(fmt.Errorf("restore sink %s: the snapshot names %.100q, which is no staged file of it", o.path, f.Name))
		}
	}
	for _, name := range state.Garbage {
		if !o.staging(name) {
			return bolt.Permanent(fmt.Errorf("restore sink %s: the snapshot names %.100q, which is no staged file of it", o.path, name))
		}
	}
	o.state = state
	if err := o.checkPacker(state.Segments); err != nil || o.Pending != nil { // Survey looks at the segments of a pending task
		return err
	}
	for _, seg := range state.Segments {
		if there, err := o.holds(seg.Name, seg.Size); !there {
			return cmp.Or(err, o.lost(seg))
		}
	}
	if o.single && len(state.Segments) > 0 && state.Segments[0].Spool {
		return bolt.Permanent(fmt.Errorf("restore sink %s: its open part is meant for folders, and it now has files.Single: go on with the earlier program, or start the topology afresh", o.path))
	}
	if len(state.Segments) > 0 && len(o.header) > 0 && !o.stale(state.Segments) {
		if err := o.checkHeader(o.state.Segments); err != nil {
			return err
		}
	}
	if err := o.checkSingle(state.Segments, false); err != nil {
		return err
	}
	o.garbage, o.restored = state.Garbage, true
	o.remind()
	if o.Clean() {
		_, err := o.checkOutput()
		return err
	}
	return nil
}

// checkHeader keeps lines out of a part that an earlier program began with other columns.
func (o *output) checkHeader(segments []stagedFile) error {
	first := segments[0]
	f, err := os.Open(filepath.Join(o.dir, first.Name))
	if err != nil {
		return fsys.Outage(fmt.Errorf("restore sink: %w", err))
	}
	defer f.Close()
	begins := make([]byte, min(int64(len(o.header)), first.Size))
	if _, err := io.ReadFull(f, begins); err != nil {
		return fsys.Outage(fmt.Errorf("restore sink: %w", err))
	}
	return o.meetHeader(segments, begins)
}

func (o *output) howToEndPart() string {
	if o.single {
		return "let the earlier program finish"
	} else if o.state.Since != 0 {
		return "drain the earlier program"
	}
	return "run the earlier program without files.Roll until the part has appeared"
}

// otherHeader is the error of a single file whose header changes. It quotes headers only if they are text.
func (o *output) otherHeader(begins []byte) error {
	what := "has another header than the format now writes, as after a change of the schema"
	if isText(begins) && isText(o.header) {
		what = fmt.Sprintf("begins with %.200q, and the header is now %.200q", begins, o.header)
	}
	return bolt.Permanent(fmt.Errorf("restore sink %s: its open part %s: %s, or start the topology afresh",
		o.path, what, o.howToEndPart()))
}

// isText reports whether a header has no control characters but tabs and line ends.
func isText(header []byte) bool {
	return !slices.ContainsFunc(header, func(b byte) bool { return b < ' ' && b != '\t' && b != '\r' && b != '\n' })
}

// Close closes the file that is open, and removes it if no snapshot can count on it. It commits nothing.
func (o *output) Close() error {
	if o.leave != nil {
		o.leave()
	}
	if o.file == nil || !o.unrecorded {
		return o.closeFile()
	}
	err := o.closeFile()
	_ = os.Remove(filepath.Join(o.dir, o.staged.Name)) // else a successor does
	return err
}

func (o *output) closeFile() error {
	if o.file == nil {
		return nil
	}
	err := o.file.Close()
	o.file = nil
	return err
}

// Abort implements sink.Stager.
func (o *output) Abort(context.Context) error {
	entries, err := o.checkOutput()
	if err != nil {
		return err
	}
	if o.fresh() && o.strict() {
		if err := cmp.Or(o.checkStrays(), o.checkOwnReceipt()); err != nil {
			return err
		}
	}
	if err := o.own(); err != nil {
		return err
	}
	if o.outdated(o.state.Segments) {
		o.earlier, o.state.Segments = o.state.Segments, nil
		o.state.Part++
	}
	if err := o.sweep(entries, o.Task().Alias.Index); err != nil || !o.fresh() {
		return err
	}
	return o.dropNote(o.names.note(receiptNote))
}

// list returns the files whose names begin as the sink's do, by their paths from its directory. Only a
// sink with folders looks below that: another one may write beside a large tree.
func (o *output) list() ([]string, error) {
	return o.listBelow(func(string) bool { return o.form.Spool })
}

func (o *output) listBelow(enters func(folder string) bool) (names []string, err error) {
	prefix := filepath.Base(o.path) + "."
	var read func(folder string) error
	read = func(folder string) error {
		entries, err := os.ReadDir(filepath.Join(o.dir, folder))
		if folder != "" && (fsys.Absent(err) || errors.Is(err, fs.ErrPermission)) {
			return nil
		}
		for _, e := range entries {
			if _, own := cutHiddenPrefix(e.Name(), prefix); own {
				names = append(names, filepath.Join(folder, e.Name()))
			}
			if err == nil && e.IsDir() && !parts.Hidden(e.Name()) && enters(e.Name()) {
				err = read(filepath.Join(folder, e.Name()))
			}
		}
		return err
	}
	err = o.try("list", func() error { return read("") })
	return names, err
}

// sweep removes the staged files of some cells that neither the snapshot nor the savepoint covers.
func (o *output) sweep(entries []string, cells ...int) error {
	covered := slices.Concat(o.earlier, o.state.Segments, o.state.Closed)
	for _, cell := range cells {
		names := o.namesFor(cell)
		for _, name := range entries {
			// A file of a higher incarnation is in use: then this one is the paused predecessor.
			part, by, staged := names.parseStaged(name)
			if o.isClaim(name, part) && part >= o.state.Part && !o.fresh() { // another job may be publishing
				continue
			}
			if staged && by <= names.incarnation && !among(covered, name) && !slices.Contains(o.state.Spared, name) {
				if err := o.remove("remove leftover", name); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func among(files []stagedFile, name string) bool {
	return slices.ContainsFunc(files, func(f stagedFile) bool { return f.Name == name || f.List > 0 && strings.HasPrefix(name, f.stem()) })
}

// publish gives the first of some closed parts its name. Once that has happened it does nothing; a paused predecessor may
// do the same at the same time.
func (o *output) publish(parts []stagedFile) error {
	part := parts[0]
	staged, final := filepath.Join(o.dir, part.Name), filepath.Join(o.dir, o.published(part))
	// First: if the staged file is still there afterwards, no successor of this task has written the receipt.
	rival, err := o.rival()
	if err != nil {
		return err
	}
	errRival := o.Match("directory "+o.dir, sink.Receipt{Number: int64(part.Part), Writer: part.Name}, rival)
	_, errFinal := os.Stat(final)
	info, err := os.Stat(staged)
	switch {
	case errRival != nil && (!o.single || o.strict()) && (err == nil || rival.Number == int64(part.Part)):
		return errRival
	case err != nil:
		err = fsys.Outage(err)
	case errFinal == nil && !o.single:
		return nameTaken(final)
	case info.Size() < part.Size:
		return o.lost(part)
	default:
		if err = o.publishPieces(part); err == nil {
			err = o.writeNote(o.names.note(receiptNote), part.Name+"\n"+o.runText())
		}
		if err == nil {
			err = o.rename(part)
		}
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if info, err := os.Stat(final); err == nil && info.Size() == part.Size {
		return nil
	}
	if name, _, err := o.receipt(); among(parts, name) || err != nil { // it was published, and taken away
		return err
	}
	return o.lost(part)
}

// published returns the path that a closed file gets, from the directory.
func (o *output) published(f stagedFile) string {
	return filepath.Join(f.Folder, o.names.as(f.partForm).final(f.Part))
}

// rename publishes a file. Its error is fs.ErrNotExist only if the staged file is gone.
func (o *output) rename(f stagedFile) error {
	staged, final := filepath.Join(o.dir, f.Name), filepath.Join(o.dir, o.published(f))
	err := o.try("rename", func() error {
		if f.Folder != "" {
			if err := os.MkdirAll(filepath.Dir(final), 0o777); err != nil {
				return err
			}
		}
		return os.Rename(staged, final)
	})
	if errors.Is(err, fs.ErrNotExist) {
		if there, errStat := o.holds(f.Name, 0); there || errStat != nil {
			return bolt.Outage(fmt.Errorf("sink: folder %s was removed just before a part was to appear in it", filepath.Dir(final)))
		}
	}
	return err
}

func nameTaken(final string) error {
	return bolt.Permanent(fmt.Errorf("%w: %s: does another sink write to the same path?", bolt.ErrOutputExists, final))
}

// complete reports whether a single file has been closed: nothing may follow.
func (o *output) complete() bool { return o.single && o.state.Part > 1 }

// lost is the error for a staged file that is gone. The receipt tells whether a job that was ahead of
// this log has published its part.
func (o *output) lost(f stagedFile) error {
	if last, _ := o.rival(); last.Number >= int64(f.Part) {
		return o.Older(fmt.Sprintf("directory %s has published %s", o.dir, o.names.span(f.Part, int(last.Number))))
	}
	return bolt.Permanent(fmt.Errorf("%w: %s with %d bytes for %s: it was deleted, or the path differs from that of the run that goes on, or another run writes there; on a cluster the directory must be shared by all hosts that may run the task",
		fsys.ErrLost, filepath.Join(o.dir, f.Name), f.Size, o.published(f)))
}

// remove removes a file that may be gone already.
func (o *output) remove(doing, name string) error {
	return o.try(doing, func() error {
		err := os.Remove(filepath.Join(o.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// try does one thing to the file system. It is the place where tests stop, because a process may be killed there, and where
// they have the file system fail.
func (o *output) try(doing string, do func() error) error {
	var err error
	if o.step != nil {
		err = o.step(doing)
	}
	if err == nil {
		err = do()
	}
	if err != nil {
		return fsys.Outage(fmt.Errorf("sink: %s: %w", doing, err))
	}
	return nil
}
