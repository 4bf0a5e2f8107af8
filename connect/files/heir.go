package files

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
)

// This file carries an output from plan to plan; see package lineage. A cell is two notes in the
// directory: the receipt, and the run that has taken the cell over.
//
// A series is the parts that share the name before their number: that of an index, or the lone one of a
// sink with one task. Each goes on where it was, also after other plans. The open part of a task goes to
// the task that has its cell, as segments.

const lone = -1

// A bequest is lineage.Legacy.More.
type bequest struct {
	Next     map[int]int  `json:"next"` // part, by series
	Segments []stagedFile `json:"segments,omitempty"`
	Header   []byte       `json:"header,omitempty"`
}

func (o *output) kind() string {
	if o.single {
		return "files.Single"
	}
	return "files"
}

func (o *output) series() int { return seriesOf(o.lineage.Task().Alias.Index, o.lineage.Tasks()) }

// seriesOf returns the series of one of so many tasks.
func seriesOf(index, tasks int) int {
	if tasks == 1 {
		return lone
	}
	return index
}

// namesFor returns the names of a series. The lone one shares its staged names and notes with cell 0.
func (o *output) namesFor(series int) fileNames {
	task := o.lineage.TaskOf(max(series, 0))
	if task.Parallel = 2; series == lone {
		task.Parallel = 1
	}
	return namesOf(filepath.Base(o.path), task, o.single)
}

// cell returns the notes of a cell.
func (o *output) cell(index int) (owner, receipt string, err error) {
	names := o.namesFor(index)
	if owner, _, err = o.readNote(names.note(ownerNote)); err == nil {
		receipt, _, err = o.readNote(names.note(receiptNote))
	}
	return owner, receipt, err
}

func cellMark(owner, receipt string) string { return strings.TrimSpace(owner + " " + receipt) }

// owner returns the task's note of ownership; "" in the job's first plan. Its length is fixed, since it
// may be written over another one.
func (o *output) owner() string {
	if !o.lineage.Moved() {
		return ""
	}
	return fmt.Sprintf("%016x", o.lineage.Run)
}

// checkOwner refuses to go on where another start has taken over. A run that begins afresh has nothing to
// do with the owners before it.
func (o *output) checkOwner() error {
	note := o.names.note(ownerNote)
	owner, _, err := o.readNote(note)
	if err != nil || owner == o.owner() {
		return err
	}
	run, _ := strconv.ParseUint(owner, 16, 64)
	switch fresh := o.lineage.Task().Run; {
	case owner == "": // the directory was copied without its attributes
		return o.writeNote(note, o.owner())
	case !o.lineage.Moved() && !o.restored && !stored.RunBegan(run).After(stored.RunBegan(fresh)):
		return o.dropNote(note)
	}
	return o.lineage.Replaced("directory " + o.dir)
}

// Leave implements savepoint.Carrier.
func (o *output) Leave() ([]byte, error) {
	return o.lineage.Leave(func(left *lineage.Legacy) (*string, error) {
		if len(o.buf) > 0 || len(o.state.Closed) > 0 {
			return nil, o.lineage.Unsettled()
		}
		if err := o.begin(); err != nil { // a task without a snapshot may have the notes of an earlier run
			return nil, err
		}
		if err := o.checkOwner(); err != nil {
			return nil, err
		}
		b := bequest{Next: map[int]int{o.series(): o.state.Part}, Segments: o.state.Segments, Header: o.header}
		if maps.Copy(b.Next, o.state.Others); o.file != nil {
			b.Segments = append(slices.Clip(b.Segments), o.staged)
		}
		owner, receipt, err := o.cell(o.lineage.Task().Alias.Index)
		if err == nil {
			left.More, err = json.Marshal(b)
		}
		return new(cellMark(owner, receipt)), err
	})
}

// Enter implements savepoint.Carrier.
func (o *output) Enter(left [][]byte, again bool) error {
	all, err := o.lineage.Enter(left, again)
	if err != nil {
		return err
	}
	next, complete := map[int]int{}, 0
	for i, was := range all {
		var b bequest
		if json.Unmarshal(was.More, &b) != nil || slices.ContainsFunc(b.Segments, func(f stagedFile) bool { return !o.staging(f.Name) || f.Skip < 0 || f.Size < f.Skip }) {
			return bolt.Permanent(fmt.Errorf("sink %s: the savepoint has an open part under another path: let the earlier program end its parts first, or give up their lines with --drop-state", o.path))
		}
		for series, part := range b.Next {
			next[series] = max(next[series], part)
		}
		series := seriesOf(i, len(all))
		o.left = append(o.left, openPart{i, o.namesFor(series).final(b.Next[series]), int64(len(b.Header)), slices.Clone(b.Segments)})
		if o.single && max(b.Next[lone], b.Next[i]) > 1 {
			complete++
		}
		for _, seg := range b.Segments {
			if cell, _ := o.cellOf(seg.Name); o.lineage.Has(cell) && !o.lineage.Has(i) {
				o.state.Spared = append(o.state.Spared, seg.Name)
			}
		}
		if len(b.Segments) == 0 || !o.lineage.Has(i) {
			continue
		}
		if string(b.Header) != string(o.header) {
			return o.otherHeader(b.Header)
		}
		if len(o.state.Segments) > 0 {
			b.Segments[0].Skip = int64(len(b.Header))
		}
		o.state.Segments = append(o.state.Segments, b.Segments...)
	}
	if complete > 0 && len(all) != o.lineage.Tasks() {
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
	if cell, ok := o.cellOf(name); ok && o.lineage.Moved() {
		names = o.namesFor(cell)
	}
	_, _, ok := names.parseStaged(name)
	return ok
}

// cellOf returns the index in the name of a staged file, or of a part of a series that is not the lone one.
func (o *output) cellOf(name string) (cell int, ok bool) {
	rest, ok := strings.CutPrefix(name, filepath.Base(o.path)+"."+o.lineage.Name+".")
	index, _, _ := strings.Cut(rest, ".")
	cell, err := strconv.Atoi(index)
	return cell, ok && err == nil && cell >= 0 && name == filepath.Base(name)
}

// LastingName implements savepoint.Named.
func (o *output) LastingName() string { return o.lineage.Name }

// Inspect implements gather.Heir.
func (o *output) Inspect(context.Context) error {
	if o.lineage.Pending == nil {
		return nil
	}
	if _, err := o.survey(true); err != nil {
		return err
	}
	return o.try("write to directory "+o.dir, func() error { return writable(o.dir) })
}

// An estate is what a pending task has found.
type estate struct {
	entries  []os.DirEntry
	receipts map[int]string // of all its cells
	next     map[int]int    // by series: the part after those that are there
	segments []stagedFile   // those that are still there
}

// survey looks at the task's cells and series, and may judge them. It never passes over a missing segment in silence.
func (o *output) survey(judge bool) (s estate, err error) {
	l := &o.lineage
	if err := o.try("list", func() (err error) { s.entries, err = os.ReadDir(o.dir); return err }); err != nil {
		return s, err
	}
	s.receipts, s.next = map[int]string{}, map[int]int{}
	for _, e := range s.entries {
		series, ok := o.cellOf(e.Name())
		if !ok {
			series = lone
		}
		if part, ok := o.namesFor(series).parseFinal(e.Name()); ok && l.Has(max(series, 0)) {
			s.next[series] = max(s.next[series], part+1)
		}
	}
	var found findings
	for cell := l.Task().Alias.Index; ; cell += l.Tasks() {
		owner, receipt, err := o.cell(cell)
		if err != nil {
			return s, err
		}
		_, known := l.Marks[cell]
		if !known && cellMark(owner, receipt) == "" && s.next[cell] == 0 && cell >= l.Tasks() {
			break
		}
		if s.receipts[cell] = receipt; judge && owner != o.owner() {
			o.judge(&found, &s, cell, owner, receipt)
		}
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

func (o *output) next(series int) int {
	if series == o.series() {
		return o.state.Part
	}
	return max(1, o.state.Others[series])
}

// TakeOver implements gather.Heir. The sink calls it too, before it writes.
func (o *output) TakeOver(context.Context) error {
	l := &o.lineage
	if l.Pending == nil {
		return nil
	}
	s, err := o.survey(!l.Pending.Again)
	if err != nil {
		return err
	}
	cells := slices.Sorted(maps.Keys(s.receipts))
	for _, cell := range cells {
		if err := o.writeNote(o.namesFor(cell).note(ownerNote), o.owner()); err != nil {
			return err
		}
	}
	if err := o.syncDir(); err != nil {
		return err
	}
	// The receipt counts the parts that were taken away. That of cell 0 may be of the lone series.
	o.state.Segments, o.state.Inherited = s.segments, s.receipts[cells[0]]
	if part, _, ok := o.names.parseStaged(o.state.Inherited); ok && !o.single && (l.Pending.New || l.Pending.Again) {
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
	if err := o.sweep(s.entries, cells[1:]); err != nil {
		return err
	}
	l.Taken(cells, func(cell int) string { return cellMark(o.owner(), s.receipts[cell]) })
	return nil
}

// sweep removes what the tasks of retired cells have staged, and the savepoint does not cover.
func (o *output) sweep(entries []os.DirEntry, retired []int) error {
	for _, e := range entries {
		cell, _ := o.cellOf(e.Name())
		_, by, staged := o.namesFor(max(cell, 0)).parseStaged(e.Name())
		kept := slices.ContainsFunc(o.state.Segments, func(f stagedFile) bool { return f.Name == e.Name() })
		if staged && !kept && !slices.Contains(o.state.Spared, e.Name()) && by <= o.names.incarnation && slices.Contains(retired, cell) {
			if err := o.remove("remove leftover", e.Name()); err != nil {
				return err
			}
		}
	}
	return nil
}

var (
	_ savepoint.Carrier = (*output)(nil)
	_ savepoint.Named   = (*output)(nil)
	_ gather.Heir       = (*output)(nil)
)
