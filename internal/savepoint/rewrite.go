package savepoint

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// An Editor changes the entries of one step. Tasks are named by their index in the step.
type Editor interface {
	// Entry may change an entry or a revision, and reports whether it stays.
	Entry(task int, e *Entry) (bool, error)
	// Add follows the last entry. Put keeps nothing.
	Add(put func(task int, e *Entry)) error
	// Table may change the Scope and the Use of a table: in a head, or after Add in an end.
	Table(t *Table, end bool)
}

// A Rewrite is a savepoint with the changes of some editors. The blocks of all other lanes stay as
// they are, and so do the members of heads and ends that this release does not know. It is read once.
type Rewrite struct {
	From    Blocks
	ID      string            // a run that has begun from a savepoint does not begin from its ID again
	Editors map[string]Editor // by step
}

// A rewritten is one task of a Rewrite.
type rewritten struct {
	Writer
	version byte // the highest of its blocks
	index   int
	steps   []string // those with an editor
	end     []byte
}

var errUnwanted = errors.New("no more blocks are wanted")

// Read implements Blocks.
func (w Rewrite) Read(ctx context.Context, _ []string) iter.Seq2[[]byte, error] {
	return generate(ctx, w.run)
}

// generate yields the blocks that a function puts, and then its error.
func generate(ctx context.Context, run func(context.Context, func([]byte)) error) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		ctx, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		wanted := true
		err := run(ctx, func(block []byte) {
			if wanted = wanted && yield(block, nil); !wanted {
				stop(errUnwanted)
			}
		})
		if err != nil && wanted {
			yield(nil, err)
		}
	}
}

func (w Rewrite) run(ctx context.Context, put func([]byte)) error {
	tasks := map[uint64]*rewritten{}
	var t *rewritten // of the block that is being read
	r := Reader{onBlock: func(_ context.Context, raw []byte) error {
		b, err := decodeBlock(raw)
		if err != nil {
			return err
		}
		if tasks[b.task] == nil {
			tasks[b.task] = newRewritten(b, put)
		}
		t = tasks[b.task]
		t.MaxBlock = max(t.MaxBlock, min(len(b.bytes), maxBlock-blockOverhead)) // its store may take no larger ones
		if t.version = max(t.version, raw[0]); b.step != "" && w.Editors[b.step] == nil {
			put(raw)
		}
		return nil
	}}
	r.onNote = func(text []byte) {
		if t.lanes[""] == nil {
			w.note(t, text, false)
		} else {
			t.end = slices.Clone(text)
		}
	}
	r.OnEntry = func(e *Entry) (err error) {
		stays := false
		if editor := w.Editors[e.Step]; editor != nil {
			stays, err = editor.Entry(t.index, e)
		}
		if stays {
			t.Add(e)
		}
		return err
	}
	if err := r.Read(ctx, w.From); err != nil {
		return err
	}
	for _, step := range slices.Sorted(maps.Keys(w.Editors)) {
		if err := add(w.Editors[step], r.Manifest.Step(step), tasks); err != nil {
			return err
		}
	}
	for _, number := range slices.Sorted(maps.Keys(tasks)) {
		tasks[number].Flush()
		w.note(tasks[number], tasks[number].end, true)
	}
	return nil
}

func newRewritten(first block, put func([]byte)) *rewritten {
	t := &rewritten{Writer: Writer{lanes: map[string]*laneOut{}}}
	t.Options = Options{Number: int(first.task), Writer: first.writer, MaxBlock: 16 << 10, Put: func(raw []byte) {
		raw[0], raw = t.version, raw[:len(raw)-crc32.Size]
		put(binary.LittleEndian.AppendUint32(raw, crc32.Checksum(raw, castagnoli)))
	}}
	return t
}

func add(by Editor, to *Step, all map[uint64]*rewritten) error {
	tasks := map[int]*rewritten{}
	for _, t := range all {
		if slices.Contains(t.steps, to.Name) && t.index >= 0 && t.index < to.Tasks {
			tasks[t.index] = t
		}
	}
	if len(tasks) != to.Tasks {
		return damaged("step %.80q has %d of %d tasks", to.Name, len(tasks), to.Tasks)
	}
	return by.Add(func(task int, e *Entry) { tasks[task].Add(e) })
}

// An object is one of JSON that the Reader has checked, so that no conversion fails.
type object map[string]json.RawMessage

func (o object) get(name string, v any) { _ = json.Unmarshal(o[name], v) }
func (o object) set(name string, v any) { o[name], _ = json.Marshal(v) }

// each has f change the objects in a list, which all have a name.
func (o object) each(list string, f func(name string, o object)) {
	var all []object
	if o.get(list, &all); all == nil {
		return
	}
	for _, one := range all {
		var name string
		if one.get("name", &name); one != nil {
			f(name, one)
		}
	}
	o.set(list, all)
}

// note writes a task's head or its end.
func (w Rewrite) note(t *rewritten, text []byte, end bool) {
	var o, blocks object
	_ = json.Unmarshal(text, &o)
	if o == nil { // the text is null
		o = object{}
	}
	if o.get("blocks", &blocks); blocks == nil {
		blocks = object{}
	}
	o.get("task", &t.Task)
	t.index, _ = strconv.Atoi(t.Task[strings.LastIndex(t.Task, ".")+1:])
	o.each("steps", func(name string, step object) {
		editor := w.Editors[name]
		if editor == nil {
			return
		}
		l := t.lane(name)
		t.steps = append(t.steps, name)
		blocks.set(name, l.blocks)
		step.set("entries", l.entries)
		step.set("bytes", l.bytes)
		step.each("tables", func(name string, o object) {
			table := Table{Name: name}
			o.get("scope", &table.Scope)
			o.get("use", &table.Use)
			editor.Table(&table, end)
			o.set("scope", table.Scope)
			o.set("use", table.Use)
		})
	})
	if o.set("id", w.ID); end {
		o.set("blocks", blocks)
	}
	t.Writer.note(o)
}
