package filesink

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/sink"
)

// This file deals parts out to the tasks of another plan. A cell of package sink is two notes in the
// directory: the receipt, and the run that has taken the cell over.
//
// A series is the parts that share the name before their number: that of an index, or the lone one of a
// sink with one task. The open part of a task goes to the task that has its cell, as segments.
//
// Invariant: a key's later lines are in a part with a higher number, or later in the same part. See renumber.

const lone = -1

// savedParts is sink.Saved.More.
type savedParts struct {
	Next     map[int]int  `json:"next"` // part, by series
	Segments []stagedFile `json:"segments,omitempty"`
	Header   []byte       `json:"header,omitempty"`
	Stale    bool         `json:"stale,omitempty"` // the segments are of an earlier form, and may have another header
	Lean     bool         `json:"lean,omitempty"`  // see outputState
	Since    int64        `json:"since,omitempty"` // see outputState
}

func (o *output) kind() string {
	if o.single {
		return "files.Single"
	}
	return "files"
}

func (o *output) series() int { return seriesOf(o.Task().Alias.Index, o.Tasks()) }

// seriesOf returns the series of one of so many tasks.
func seriesOf(index, tasks int) int {
	if tasks == 1 {
		return lone
	}
	return index
}

// namesFor returns the names of a series. The lone one shares its staged names and notes with cell 0.
func (o *output) namesFor(series int) fileNames {
	task := o.TaskOf(max(series, 0))
	base := filepath.Base(o.path)
	own := base + "." + task.Alias.String()
	n := fileNames{single: o.single, finalPrefix: own, stagedPrefix: own + ".", incarnation: task.Incarnation, partForm: o.form}
	if series == lone {
		n.finalPrefix = base
	}
	return n
}

// Save implements sink.Output.
func (o *output) Save(left *sink.Saved) (*string, error) {
	if len(o.buf) > 0 || len(o.state.Closed) > 0 || len(o.earlier) > 0 && o.file != nil {
		return nil, o.Unsettled()
	}
	if err := cmp.Or(o.broken, o.Begin(context.Background())); err != nil { // a task without a snapshot may have the notes of an earlier run
		return nil, err
	}
	if err := o.own(); err != nil {
		return nil, err
	}
	b := savedParts{Next: map[int]int{o.series(): o.state.Part}, Segments: slices.Concat(o.earlier, o.segments()), Header: o.header}
	b.Stale = o.stale(b.Segments)
	b.Lean = o.state.Lean
	b.Since = o.state.Since
	maps.Copy(b.Next, o.state.Others)
	owner, receipt, err := o.cell(o.Task().Alias.Index)
	if err == nil {
		left.More, err = json.Marshal(b)
	}
	return new(cellMark(owner, receipt)), err
}

// Load implements sink.Output.
func (o *output) Load(all []sink.Saved) error {
	next, complete, stale := map[int]int{}, 0, false
	for i, was := range all {
		var b savedParts
		if json.Unmarshal(was.More, &b) != nil || slices.ContainsFunc(b.Segments, func(f stagedFile) bool { return !o.staging(f.Name) || !f.valid() || f.Skip < 0 || f.Size < f.Skip }) {
			return bolt.Permanent(fmt.Errorf("sink %s: the savepoint has an open part under another path: let the earlier program end its parts first, or give up their lines with --drop-state", o.path))
		}
		o.state.Lean = o.state.Lean && b.Lean
		for series, part := range b.Next {
			next[series] = max(next[series], part)
		}
		series := seriesOf(i, len(all))
		if o.left = append(o.left, openPart{cell: i}); len(b.Segments) > 0 {
			first := b.Segments[0]
			o.left[len(o.left)-1] = openPart{i, o.namesFor(series).as(first.partForm).final(first.Part), int64(len(b.Header)), slices.Clone(b.Segments)}
		}
		if o.single && max(b.Next[lone], b.Next[i]) > 1 {
			complete++
		}
		for _, seg := range b.Segments {
			if cell, _ := o.cellOf(seg.Name); o.Has(cell) && !o.Has(i) {
				o.state.Spared = append(o.state.Spared, seg.Name)
			}
		}
		if len(b.Segments) == 0 || !o.Has(i) {
			continue
		}
		if err := cmp.Or(o.checkPacker(b.Segments), o.checkSingle(b.Segments, o.Pending.Again)); err != nil {
			return err
		}
		if !o.stale(b.Segments) {
			if err := o.meetHeader(b.Segments, b.Header); err != nil {
				return err
			}
		}
		if stale = stale || b.Stale; len(o.state.Segments) > 0 {
			if stale {
				return bolt.Permanent(fmt.Errorf("sink %s: the savepoint has open parts from before its format, its extension or its folders were changed: give the sink as many tasks as before (%d)", o.path, len(all)))
			}
			b.Segments[0].Skip = int64(len(b.Header))
		}
		if len(o.state.Segments) == 0 || b.Since < o.state.Since { // a joined part is as old as its oldest line
			o.state.Since = b.Since
		}
		o.state.Segments = append(o.state.Segments, b.Segments...)
	}
	if complete > 0 && len(all) != o.Tasks() {
		return bolt.Permanent(fmt.Errorf("sink %s: its input has ended, and a file is complete: give the sink as many tasks as before (%d)", o.path, len(all)))
	}
	o.names, o.state.Part, o.state.Others = o.namesFor(o.series()), max(1, next[o.series()]), next
	delete(next, o.series())
	for i := range o.state.Segments {
		o.state.Segments[i].Part = o.state.Part
	}
	return nil
}

// staging reports whether a name is that of a staged file of the task, or after a move of any task of the sink.
func (o *output) staging(name string) bool {
	names := o.names
	if cell, ok := o.cellOf(name); ok && o.Moved() {
		names = o.namesFor(cell)
	}
	_, _, ok := names.parseStaged(name)
	return ok
}

// cellOf returns the index in the name of a staged file, or of a part of a series that is not the lone one.
func (o *output) cellOf(name string) (cell int, ok bool) {
	rest, ok := cutHiddenPrefix(name, filepath.Base(o.path)+"."+o.Name+".")
	index, _, _ := strings.Cut(rest, ".")
	cell, err := strconv.Atoi(index)
	return cell, ok && err == nil && cell >= 0 && name == filepath.Base(name)
}

// Survey implements sink.Output.
func (o *output) Survey(context.Context) error {
	if _, err := o.survey(true); err != nil {
		return err
	}
	return o.try("write to directory "+o.dir, func() error { return fsys.Writable(o.dir) })
}

// An inventory is what a pending task has found.
type inventory struct {
	entries  []string
	cells    []int
	receipts map[int]string // by cell
	next     map[int]int    // by series: the part after those that are there
	top      int            // the highest of those, also of other tasks' series
	segments []stagedFile   // those that are still there
}

// survey looks at the task's cells and series, and may judge them. It never passes over a missing segment in silence.
func (o *output) survey(judge bool) (s inventory, err error) {
	if s.entries, err = o.list(); err != nil {
		return s, err
	}
	s.receipts, s.next = map[int]string{}, map[int]int{}
	for _, name := range s.entries {
		series, ok := o.cellOf(filepath.Base(name))
		if !ok {
			series = lone
		}
		if part, ok := o.namesFor(series).parseFinal(name); ok {
			if s.top = max(s.top, part+1); o.Has(max(series, 0)) {
				s.next[series] = max(s.next[series], part+1)
			}
		}
	}
	var found findings
	s.cells, err = o.Probe(func(cell int) (bool, error) {
		owner, receipt, err := o.cell(cell)
		if s.receipts[cell] = receipt; err == nil && judge && owner != o.owner() {
			o.judge(&found, &s, cell, owner, receipt)
		} else if err == nil && judge {
			err = o.checkSeized(cell, receipt)
		}
		return cellMark(owner, receipt) == "" && s.next[cell] == 0, err
	})
	if err != nil {
		return s, err
	}
	for _, seg := range o.state.Segments {
		if there, err := o.holds(seg.Name, seg.Size); err != nil {
			return s, err
		} else if there {
			s.segments = append(s.segments, seg)
		}
	}
	if len(s.segments) > 0 {
		s.segments[0].Skip = 0 // the one before may be gone, with the header
	}
	if lacks := len(o.state.Segments) - len(s.segments); judge || lacks > o.lacked {
		o.lacked, err = lacks, o.refuse(found)
	}
	return s, err
}

// checkSeized refuses a cell in which the pending task's own run has published. That follows a
// snapshot that is not pending, so the log has gone back. A single file is replaced by a whole one.
func (o *output) checkSeized(cell int, receipt string) error {
	part, by, published := o.namesFor(cell).parseStaged(receipt)
	if _, saved := cutMark(o.Marks[cell]); !published || receipt == saved || by <= o.Floor || o.Pending.Again || o.single {
		return nil
	}
	return o.Older(fmt.Sprintf("directory %s has published %s", o.dir, o.names.final(part)))
}

func (o *output) next(series int) int {
	if series == o.series() {
		return o.state.Part
	}
	return max(1, o.state.Others[series])
}

// Seize implements sink.Output.
func (o *output) Seize(context.Context) (map[int]string, error) {
	s, err := o.survey(!o.Pending.Again)
	if err != nil {
		return nil, err
	}
	cells, marks := s.cells, map[int]string{}
	for _, cell := range cells {
		if _, known := o.Marks[cell]; !known && !o.Pending.New && !o.Pending.Again && s.receipts[cell] != "" {
			s.receipts[cell] = "" // an earlier run's, which checkSeized would take for this one's
			if err := o.dropNote(o.namesFor(cell).note(receiptNote)); err != nil {
				return nil, err
			}
		}
		marks[cell] = cellMark(o.owner(), s.receipts[cell])
		if err := o.writeNote(o.namesFor(cell).note(ownerNote), o.owner()); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(o.syncDir(), o.checkOvertaken(s)); err != nil {
		return nil, err
	}
	// The receipt counts the parts that were taken away. That of cell 0 may be of the lone series.
	o.state.Segments, o.state.Inherited = s.segments, s.receipts[cells[0]]
	if part, _, ok := o.names.parseStaged(o.state.Inherited); ok && !o.single && (o.Pending.New || o.Pending.Again) {
		s.next[o.series()] = max(s.next[o.series()], part+1)
	}
	for series, next := range s.next {
		if next = max(next, o.next(series)); series == o.series() {
			o.state.Part = next
		} else if o.state.Others == nil {
			o.state.Others = map[int]int{series: next}
		} else {
			o.state.Others[series] = next
		}
	}
	if err := o.sweep(s.entries, cells[1:]...); err != nil || o.single {
		return marks, err
	}
	o.remind()
	return marks, o.renumber(s.top)
}

// checkOvertaken refuses cells in which the earlier job has published between the survey and the notes of
// ownership. That job reads its note after it has published, so one of the two sees the other.
func (o *output) checkOvertaken(s inventory) error {
	if o.Pending.Again || o.single {
		return nil
	}
	for _, cell := range s.cells {
		_, receipt, err := o.cell(cell)
		if err != nil {
			return err
		}
		names := o.namesFor(cell)
		was, _, _ := names.parseStaged(s.receipts[cell])
		if part, _, _ := names.parseStaged(receipt); part > was {
			return o.Older(fmt.Sprintf("directory %s has just published part %d", o.dir, part))
		}
	}
	return nil
}

// renumber goes on above all parts of the earlier plans, since any key may have come from another task.
// Listed is the number after those in the directory.
//
// With several tasks, the open parts that this one has inherited end as they are, and below the first
// part of any task: their keys may go on in another one.
func (o *output) renumber(listed int) error {
	own, top := o.state.Part, o.state.Part
	for series, next := range o.state.Others {
		if top = max(top, next); o.Has(max(series, 0)) {
			own = max(own, next)
		}
	}
	if o.Pending.New || o.Pending.Again { // the savepoint does not know all parts, and some may have been taken away
		top = max(top, listed)
		for cell, last := 0, max(o.Tasks(), len(o.Marks)); cell <= last+idleCells; cell++ {
			_, receipt, err := o.cell(cell)
			if err != nil {
				return err
			}
			if part, _, ok := o.namesFor(cell).parseStaged(receipt); ok {
				top, last = max(top, part+1), max(last, cell)
			}
		}
	}
	if o.Tasks() > 1 && !o.Pending.New {
		o.earlier, o.state.Segments = o.state.Segments, nil
		top++
	}
	o.state.Part = top
	for i := range o.earlier {
		o.earlier[i].Part = own
	}
	for i := range o.state.Segments {
		o.state.Segments[i].Part = top
	}
	return nil
}

// idleCells is how many cells without a receipt renumber looks past.
const idleCells = 64
