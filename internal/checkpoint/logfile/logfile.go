// Package logfile keeps a copy of some tasks' logs in a file, so that a task of a cluster can be executed again on another machine:
//
//	w, err := logfile.NewWriter(file, logfile.Header{Topology: "wordcount"})
//	err = w.Add(alias, entry)    // each alias's entries in order
//	err = w.Close(cut)
//	header, log, err := logfile.Read(file)
//
// The entries keep their positions. An alias whose newest entries were purged while the others were copied begins again, by Restart. A file that was cut
// short is refused.
package logfile

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// ErrFile occurs when a file is no copy of a log, or is damaged.
var ErrFile = errors.New("not a copy of a task log, or cut short")

// A Header describes the topology of a log.
type Header struct {
	Format    int // the stored format that a reader needs
	Topology  string
	Plan      uint64         // version of the plan that its frames carry
	Rules     int            // the stored format whose rules hold for the log; 0: unknown
	Written   uint64         // version of the plan under these; 0: Plan
	Parallel  map[string]int // numbers of tasks that differ from the program's own, by operator
	Rescaled  map[string]int // and by step
	FrameSize int            // bytes; 0 is the default
	Task      string         // the one that can be executed again
}

// An item is one step in the making of the copy.
type item struct {
	Kind  kind
	Alias string
	File  *changelog.ID // nil: the entry is the task's own
	Pos   uint64        // of the entry; of the end: the newest position that counts
	Data  []byte
}

type kind uint8

const (
	add     kind = iota + 1
	restart      // what came of the alias does not count
	end
)

// A Writer writes a file. It belongs to one goroutine.
type Writer struct{ out *gob.Encoder }

// NewWriter begins a file.
func NewWriter(out io.Writer, h Header) (*Writer, error) {
	w := &Writer{gob.NewEncoder(out)}
	h.Format = stored.Format
	return w, w.out.Encode(h)
}

// Add adds the next entry of an alias, which may be a checkpoint.FileAlias.
func (w *Writer) Add(alias msgid.Alias, e checkpoint.Entry) error {
	task, id, isFile := checkpoint.FileOf(alias)
	next := item{Kind: add, Alias: task.String(), Pos: uint64(e.Pos), Data: e.Data}
	if isFile {
		next.File = &id
	}
	return w.out.Encode(next)
}

// Restart drops the entries of a task, and not those of its files.
func (w *Writer) Restart(alias msgid.Alias) error {
	return w.out.Encode(item{Kind: restart, Alias: alias.String()})
}

// Close ends the file. Entries behind the cut do not count: other aliases may lack some of that time.
func (w *Writer) Close(cut checkpoint.Pos) error {
	return w.out.Encode(item{Kind: end, Pos: uint64(cut)})
}

// Read reads a file. It fails with ErrFile and stored.ErrNewer.
func Read(in io.Reader) (h Header, log *memlog.Log, err error) {
	d := gob.NewDecoder(in)
	if err := d.Decode(&h); err != nil {
		return h, nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	if err := stored.Check("the file", h.Format); err != nil {
		return h, nil, err
	}
	if h.Format < 1 {
		return h, nil, fmt.Errorf("%w: it names no format", ErrFile)
	}
	entries := map[msgid.Alias][]checkpoint.Entry{}
	for {
		var next item
		if err := d.Decode(&next); err != nil {
			return h, nil, fmt.Errorf("%w: %w", ErrFile, err)
		}
		if next.Kind == end {
			return h, memlog.Of(entries, checkpoint.Pos(next.Pos)), nil
		}
		alias, err := msgid.ParseAlias(next.Alias)
		if err != nil {
			return h, nil, fmt.Errorf("%w: %w", ErrFile, err)
		}
		if next.File != nil {
			alias = checkpoint.FileAlias(alias, *next.File)
		}
		switch next.Kind {
		case add:
			entries[alias] = append(entries[alias], checkpoint.Entry{Pos: checkpoint.Pos(next.Pos), Data: next.Data})
		case restart:
			delete(entries, alias)
		default:
			return h, nil, fmt.Errorf("%w: item of kind %d", ErrFile, next.Kind)
		}
	}
}
