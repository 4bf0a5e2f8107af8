package operator

import (
	"slices"

	"github.com/askback/askback/tuple"
)

// Fetch has the maps on disk read together what the tuples of a frame are likely to need. It is called
// between calls, and the steps do not notice. Of user code it calls decoders and the function of KeyBy.
func (x *Instance) Fetch(payload []byte, from tuple.Origin) {
	f, known := x.fetchers[from.Fields]
	if !known {
		f = x.newFetcher(payload, from)
	}
	if f == nil || !f.missing() {
		return
	}
	f.read(payload, from)
	for _, t := range f.tables {
		if t.Rows.Len() == 0 || t.Strays != nil && *t.Strays {
			continue
		}
		f.texts.reset()
		for _, key := range f.keys.all {
			t.Near(key, f.addText)
		}
		t.Rows.Fetch(f.texts.all)
	}
}

// A fetcher fetches for one input by key.
type fetcher struct {
	tables      []Table // on disk, of the steps that read the input
	take        func(tuple.Tuple) error
	cursor      tuple.Cursor
	keys, texts copies
	addText     func([]byte)
	misses      uint64 // of the tables, before the last frame
	begun       bool
}

// newFetcher makes that of a frame's input; nil if there is nothing to fetch, or the frame has no tuple.
func (x *Instance) newFetcher(payload []byte, from tuple.Origin) *fetcher {
	f := new(fetcher)
	if f.cursor.Reset(payload, from); !f.next() {
		return nil
	}
	x.fetchers[from.Fields] = nil
	i := x.op.input(f.cursor.Tuple().Source().Operator, f.cursor.Tuple().Stream())
	if i < 0 || x.op.Inputs[i].Key == nil {
		return nil
	}
	in := &x.op.Inputs[i]
	for _, target := range in.Targets {
		s := x.steps[target.Step]
		if f.tables = append(f.tables, s.tables...); s.ByIndex {
			f.tables = append(f.tables, Table{Rows: s.index.Rows(), Near: sameText})
		}
	}
	f.tables = slices.DeleteFunc(f.tables, func(t Table) bool {
		return t.Near == nil || t.Rows == nil || !t.Rows.OnDisk() || t.Key != "" && t.Key != in.Key.Form.Layout()
	})
	keyer := in.Key.Keyer()
	take, err := in.Type.take(from.Fields, Push{At: func(v Ref) { f.keys.add(keyer.Text(v)) }}, x.rules, in.Exact)
	if err != nil || len(f.tables) == 0 {
		return nil
	}
	f.take, f.addText, x.fetchers[from.Fields] = take, f.texts.add, f
	return f
}

// missing reports whether the last frame has needed the disk. If not, it does not pay to decode this one twice.
func (f *fetcher) missing() bool {
	before, first := f.misses, !f.begun
	f.misses, f.begun = 0, true
	for _, t := range f.tables {
		f.misses += t.Rows.Misses()
	}
	return first || f.misses != before
}

// read gathers the keys of a frame. A tuple that fails here does so again when it is executed. No map is used
// meanwhile, so no panic is one of the disk.
func (f *fetcher) read(payload []byte, from tuple.Origin) {
	defer func() { _ = recover() }()
	f.keys.reset()
	for f.cursor.Reset(payload, from); f.next(); {
		_ = f.take(f.cursor.Tuple())
	}
}

// next goes to the next tuple, and reports whether there is one.
func (f *fetcher) next() bool {
	for {
		switch item, err := f.cursor.Next(); {
		case err != nil || item == tuple.None:
			return false
		case item == tuple.Data:
			return true
		}
	}
}

// sameText is the Near of a map by the very keys of the values.
func sameText(key []byte, yield func([]byte)) { yield(key) }

// copies are texts in memory that is used again.
type copies struct {
	bytes []byte
	all   [][]byte
}

func (c *copies) reset() { c.bytes, c.all = c.bytes[:0], c.all[:0] }

func (c *copies) add(text []byte) {
	c.bytes = append(c.bytes, text...) // if it moves, the texts before keep the old array
	c.all = append(c.all, c.bytes[len(c.bytes)-len(text):])
}
