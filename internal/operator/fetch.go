package operator

import (
	"slices"

	"github.com/askback/askback/internal/keyed"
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
	f.fetch(f.keys.All, 1)
}

// fetch fetches what some keys will need from the tables that have at least so many entries.
func (f *fetcher) fetch(keys [][]byte, least int) {
	for i := range f.tables {
		t := &f.tables[i]
		if t.Rows.Len() < least || t.strays() {
			continue
		}
		f.texts.Reset()
		for _, key := range keys {
			t.Near(key, f.addText)
		}
		t.Rows.Fetch(f.texts.All)
	}
}

// uncached is the number of entries from which most of a map in memory is beyond the processor's caches.
const uncached = 1 << 17

// preloader returns Fetch for the batches of an input and maps in memory; nil if there is nothing to fetch.
func (x *Instance) preloader(in *Input) func(*Batch) {
	f := &fetcher{tables: x.tablesOf(in, false)}
	if f.addText = f.texts.Add; len(f.tables) == 0 {
		return nil
	}
	keyer := in.Key.Keyer()
	return func(b *Batch) {
		large := false
		for i := range f.tables {
			large = large || f.tables[i].Rows.Len() >= uncached
		}
		if large {
			defer func() { _ = recover() }() // of the key's function, which the step calls again if it needs to
			f.fetch(keyer.Texts(b), uncached)
		}
	}
}

// tablesOf returns the tables, on disk or in memory, in which the keys of an input are looked up.
func (x *Instance) tablesOf(in *Input, onDisk bool) (tables []Table) {
	for _, target := range in.Targets {
		s := x.steps[target.Step]
		if tables = append(tables, s.tables...); s.ByIndex {
			tables = append(tables, Table{Rows: s.index.Rows(), Near: sameText})
		}
	}
	return slices.DeleteFunc(tables, func(t Table) bool {
		return in.Key == nil || t.Near == nil || t.Rows == nil || t.Rows.OnDisk() != onDisk || t.Key != "" && t.Key != in.Key.Form.Layout()
	})
}

// A fetcher fetches for one input by key.
type fetcher struct {
	fields      *tuple.Fields // of its input; a frame may also carry the tuples of others
	tables      []Table       // of the steps that read the input
	take        func(tuple.Tuple) error
	cursor      tuple.Cursor
	keys, texts keyed.KeyList
	addText     func([]byte)
	misses      uint64 // of the tables, before the last frame
	begun       bool
}

// newFetcher makes that of a frame's input; nil if there is nothing to fetch, or the frame has no tuple.
func (x *Instance) newFetcher(payload []byte, from tuple.Origin) *fetcher {
	f := &fetcher{fields: from.Fields}
	if f.cursor.Reset(payload, from); !f.next() {
		return nil
	}
	x.fetchers[from.Fields] = nil
	i := x.op.input(f.cursor.Tuple().Source().Operator, f.cursor.Tuple().Stream())
	if i < 0 || x.op.Inputs[i].Key == nil {
		return nil
	}
	in := &x.op.Inputs[i]
	f.tables = x.tablesOf(in, true)
	keyer := in.Key.Keyer()
	take, err := in.Type.take(from.Fields, Push{At: func(v Ref) { f.keys.Add(keyer.Text(v)) }}, x, in.Exact)
	if err != nil || len(f.tables) == 0 {
		return nil
	}
	f.take, f.addText, x.fetchers[from.Fields] = take, f.texts.Add, f
	return f
}

// manyMisses is how many keys of a frame are read faster together.
const manyMisses = 16

// missing reports whether the last frame has often needed the disk. If not, it does not pay to decode this one twice.
func (f *fetcher) missing() bool {
	before, first := f.misses, !f.begun
	f.misses, f.begun = 0, true
	for _, t := range f.tables {
		f.misses += t.Rows.Misses()
	}
	return first || f.misses-before >= manyMisses
}

// read gathers the keys of a frame. A tuple that fails here does so again when it is executed. No map is used
// meanwhile, so no panic is one of the disk.
func (f *fetcher) read(payload []byte, from tuple.Origin) {
	defer func() { _ = recover() }()
	f.keys.Reset()
	for f.cursor.Reset(payload, from); f.next(); {
		_ = f.take(f.cursor.Tuple())
	}
}

// next goes to the next tuple of the input, and reports whether there is one.
func (f *fetcher) next() bool {
	for {
		switch item, err := f.cursor.Next(); {
		case err != nil || item == tuple.None:
			return false
		case item == tuple.Data && f.cursor.Tuple().Fields() == f.fields:
			return true
		}
	}
}

// sameText is the Near of a map by the very keys of the values.
func sameText(key []byte, yield func([]byte)) { yield(key) }
