package checkpoint

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// An entry of a file is an offset, and the bytes from there on. The last one, its seal, has no bytes,
// and no reader needs it. Package changelog has the checksum.
const offsetSize = 8

// FileAlias returns the alias under which a Log has the entries of a task's file. No task has such a one.
func FileAlias(task msgid.Alias, id changelog.ID) msgid.Alias {
	task.Operator += "~" + id.String()
	return task
}

// FileOf is the inverse of FileAlias. It returns any other alias as it is, and false.
func FileOf(alias msgid.Alias) (task msgid.Alias, id changelog.ID, ok bool) {
	operator, name, _ := strings.Cut(alias.Operator, "~")
	if id, ok = ParseFileID(name); ok {
		alias.Operator = operator
	}
	return alias, id, ok
}

// ParseFileID reads the text form of an ID.
func ParseFileID(text string) (id changelog.ID, ok bool) {
	first, rest, ok := strings.Cut(text, "-")
	if !ok {
		return id, false
	}
	second, third, _ := strings.Cut(rest, "-")
	incarnation, _ := strconv.ParseUint(first, 10, 32)
	id.Incarnation = uint32(incarnation)
	id.Writer, _ = strconv.ParseUint(second, 16, 64)
	id.Number, _ = strconv.ParseUint(third, 10, 64)
	return id, id.String() == text
}

// A fetcher reads the files of a task. It never changes, so any goroutine may use it.
type fetcher struct {
	w     *Writer // one of its own, which appends nothing
	begin base    // of the incarnation that restores; zero: none has begun
}

// equip completes a history that w has read.
func (w *Writer) equip(h *History) *History {
	f := fetcher{w: &Writer{log: w.log, alias: w.alias, seed: w.seed, opt: w.opt, line: w.line}}
	if w.begun {
		f.begin = w.last
	}
	h.Writer, h.Fetch = w.opt.ID, f.fetch
	return h
}

func (f fetcher) fetch(ctx context.Context, file changelog.File, to io.Writer) error {
	err := f.w.readFile(ctx, file, to)
	if f.begin.pos == 0 || !errors.Is(err, ErrDamaged) {
		return err
	}
	// It is no damage if a successor has removed the file, or a power cut has taken its snapshot too.
	if why := f.w.patiently(ctx, func() error { return f.current(ctx) }); why != nil {
		return fmt.Errorf("read file %v of %s: %w", file.ID, f.w.alias, why)
	}
	return err
}

// current fails unless the log has the incarnation's begin record, and no later incarnation. A task
// that downloads while it runs may have purged that record, and then has written the last one.
func (f fetcher) current(ctx context.Context) error {
	if last, err := f.w.log.Last(ctx, f.w.alias); err == nil && last.Pos > f.begin.pos {
		if r, err := parseRecord(f.w.seed, last.Data); err == nil && r.id.writer == f.w.opt.ID {
			return nil
		}
	}
	probe := *f.w
	probe.begun, probe.last = true, f.begin
	_, err := probe.settle(ctx, math.MaxUint64, record{}, nil) // it looks for no record
	return err
}

// readFile writes a file to a writer, whose error it returns as it is.
func (w *Writer) readFile(ctx context.Context, file changelog.File, to io.Writer) error {
	if file.Size == 0 {
		return nil
	}
	var (
		read    int64
		last    Pos
		refused error
		misfit  bool
	)
	take := func(e Entry) error {
		size := int64(len(e.Data) - offsetSize)
		if size < 0 || binary.LittleEndian.Uint64(e.Data) != uint64(read) || read+size > file.Size {
			misfit = true
			return ErrStop
		}
		_, refused = to.Write(e.Data[offsetSize:])
		if read, last = read+size, e.Pos; refused != nil || read == file.Size {
			return ErrStop
		}
		return nil
	}
	err := w.patiently(ctx, func() error {
		for {
			before := read
			err := w.log.Read(ctx, FileAlias(w.alias, file.ID), last+1, End, take)
			if err == nil && read < file.Size && refused == nil && !misfit {
				err = w.confirmEnd(ctx, file.ID, last)
			}
			if read == before || !errors.Is(err, ErrUnknown) { // a try that got further does not count
				return err
			}
		}
	})
	switch {
	case refused != nil:
		return refused
	case err != nil:
		return fmt.Errorf("read file %v of %s: %w", file.ID, w.alias, err)
	case read < file.Size:
		return &DamagedError{Alias: w.alias, Near: last, What: fmt.Sprintf("file %v of its keyed state ends after %d of %d bytes", file.ID, read, file.Size)}
	}
	return nil
}

// confirmEnd fails with ErrUnknown if a file has entries behind a position. A NATS server that fails to read
// its disk answers that there are none, but it lists the files from memory.
func (w *Writer) confirmEnd(ctx context.Context, id changelog.ID, at Pos) error {
	all, err := w.log.Files(ctx, w.alias)
	if err != nil || !slices.Contains(all, id) {
		return err
	}
	last, err := w.log.Last(ctx, FileAlias(w.alias, id))
	if err == nil && (last.Pos == 0 || last.Pos > at) {
		return fmt.Errorf("%w: the server has the file, and cannot read it: see its output", ErrUnknown)
	}
	return err
}
