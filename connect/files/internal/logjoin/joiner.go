package logjoin

import (
	"bytes"
	"errors"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/stream"
)

// A Joiner is one task of JoinLog.
type Joiner struct {
	Rules
	open *stream.State[uint8, []openEntry] // by group
}

// An openEntry is what one stream of one file has not emitted yet.
type openEntry struct {
	Entry Entry // without its text; Partial: the last line is open
	Next  Entry // where the last line begins, until it is known whether that continues Entry
	Text  []byte
	Last  int // where the last line begins in Text

	Task, Tasks int    // of the source, whose pulses count
	Pulses      int    // since the last line
	Heard       []bool // see pulse
}

// Needs has the topology refuse what would mix the lines of a file, or the pulses of two sources.
func (*Joiner) Needs(operator.InOrder) {}

// Open opens the state.
func (j *Joiner) Open(c *stream.Context) (err error) {
	if j.err != nil {
		return bolt.Permanent(j.err)
	}
	j.open, err = stream.OpenState[uint8, []openEntry](c, "open")
	if err != nil {
		return err
	}
	_, err = stream.OpenState[uint8, []flushedEntry](c, "flushed")
	return err
}

// A flushedEntry is in a state of release 0.4 that nothing reads. A task must open each state that its snapshot has.
type flushedEntry struct {
	File, Stream string
	Line         int64
	Partial      bool
	Gist         []byte
}

// Take adds a line, or acts on a signal, and emits the entries that are complete then.
func (j *Joiner) Take(l Entry, route Route, out func(Entry)) error {
	signal := route.Pulse || route.End
	if !signal && l.Line == 0 {
		return bolt.Permanent(errors.New("a line has no place in a file: give JoinLog the stream of files.Follow, Read or Watch"))
	}
	known, _ := j.open.Get(route.Group)
	i := slices.IndexFunc(known, func(e openEntry) bool { return e.Entry.File == l.File && e.Entry.Stream == l.Stream })
	switch {
	case signal && len(known) == 0:
		return nil
	case !signal && i < 0 && j.continues == nil && !l.Partial && len(l.Text) <= j.MaxEntry:
		if l.Text != "" {
			out(l)
		}
		return nil
	}
	all := j.open.At(route.Group)
	if signal {
		for i := 0; i < len(*all); i++ {
			if e := &(*all)[i]; route.End && e.Entry.File == l.File || route.Pulse && e.pulse(route) {
				j.flush(e, out)
				*all, i = slices.Delete(*all, i, i+1), i-1
			}
		}
	} else {
		if i < 0 {
			i, *all = len(*all), append(*all, openEntry{Entry: Entry{File: l.File, Stream: l.Stream}})
		}
		if j.add(&(*all)[i], &l, route, out); j.continues == nil && !l.Partial {
			j.flush(&(*all)[i], out)
			*all = slices.Delete(*all, i, i+1)
		}
	}
	if len(*all) == 0 {
		j.open.Delete(route.Group)
	}
	return nil
}

// End emits what is left of files that were given up before their end.
func (j *Joiner) End(out func(Entry)) error {
	for group := range uint8(logGroups) {
		all, _ := j.open.Get(group)
		for _, e := range all {
			j.flush(&e, out)
		}
		j.open.Delete(group)
	}
	return nil
}

// pulse counts a pulse, and reports whether the entry has waited long enough. When the source has been
// rescaled, any task may have the file, so each must have caught up once.
func (e *openEntry) pulse(from Route) (due bool) {
	if from.Tasks != e.Tasks {
		if len(e.Heard) != from.Tasks {
			e.Heard = make([]bool, from.Tasks)
		}
		if e.Heard[from.Task] = true; slices.Contains(e.Heard, false) {
			return false
		}
		e.Task, e.Tasks, e.Heard = from.Task, from.Tasks, nil
	}
	if from.Task == e.Task {
		e.Pulses++
	}
	return e.Pulses >= partPulses || e.Pulses >= entryPulses && !e.Entry.Partial
}

func (j *Joiner) add(e *openEntry, l *Entry, route Route, out func(Entry)) {
	if !e.Entry.Partial {
		if e.Entry.Line != 0 {
			e.Text = append(e.Text, '\n')
		}
		e.Last, e.Next = len(e.Text), Entry{Line: l.Line, Time: l.Time}
	}
	e.Text, e.Entry.Partial = append(e.Text, l.Text...), l.Partial
	e.Task, e.Tasks, e.Pulses, e.Heard = route.Task, route.Tasks, 0, nil
	if !l.Partial || len(e.Text)-e.Last > j.MaxEntry {
		j.judge(e, out)
	}
}

// judge emits what is before the last line if that begins an entry, and all if that is too long.
func (j *Joiner) judge(e *openEntry, out func(Entry)) {
	before, line := e.Text[:e.Last], e.Text[e.Last:]
	blank := len(before) <= 1 && !e.Entry.Oversize
	if e.Next.Line != 0 && (blank || !j.joins(before, line)) {
		e.emit(before, false, out)
		e.Entry.Line, e.Entry.Time, e.Entry.Oversize = e.Next.Line, e.Next.Time, false
		e.Text, e.Last = e.Text[:copy(e.Text, line)], 0
	}
	if e.Next = (Entry{}); len(e.Text) > j.MaxEntry {
		e.Entry.Oversize = true
		e.emit(e.Text, false, out)
		e.Text, e.Last = nil, 0
	}
}

func (j *Joiner) flush(e *openEntry, out func(Entry)) {
	j.judge(e, out)
	e.emit(e.Text, e.Entry.Partial, out)
}

func (e *openEntry) emit(text []byte, partial bool, out func(Entry)) {
	entry := e.Entry
	if entry.Text, entry.Partial = string(bytes.TrimRight(text, "\n")), partial; entry.Text != "" {
		out(entry)
	}
}
