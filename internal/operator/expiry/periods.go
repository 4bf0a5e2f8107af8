package expiry

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// Periods remember when keys have come, for a time, on disk. Each period of half that time has an
// unordered map, which is cleared as a whole. So a key costs one row, and its end nothing (docs/design/state.md).
//
// They take the bulk of the keys, and decline the others: those of a period with few keys, such as
// of a wrong clock, and all while they are being copied. Nil Periods have no keys, and decline all.
type Periods struct {
	after int64
	least int // keys that a period needs for a map
	all   [periods]period
	books *state.Map[string, int64] // the bounds of the periods, and forgotten

	forgotten int64 // keys up to this time do not count any more
	next      int64 // the first time of the period that most declined keys were of
	votes     int   // by how many
	copies    int   // under way
	text      []byte
	listed    keyed.KeyList
}

// periods leaves room for keys that come a whole time of remembering before their watermark.
const periods = 6

// A period has a key after four bytes of its hash, which give it a place for Each.
type period struct {
	name        string
	times       *state.Map[string, int64]
	open        bool
	first, last int64
}

const hashBytes = 4

// OpenPeriods returns those of a step that remembers keys for a time; nil unless its state is on disk.
func OpenPeriods(x operator.Host, ctx state.Opener, after int64) (p *Periods, err error) {
	if !(*keyed.Store)(ctx.State()).IsOnDisk() {
		return nil, nil
	}
	p = &Periods{after: after, least: x.Few() / 4, forgotten: math.MinInt64}
	own := ctx.State().Within("periods")
	p.books, err = state.Open[string, int64](own, timeline.Suffix[1:])
	for i := range p.all {
		in, failed := &p.all[i], error(nil)
		in.name = strconv.Itoa(i)
		if in.times, failed = state.Open[string, int64](own, in.name); failed == nil {
			(*keyed.Map)(in.times).Unordered()
		}
		err = errors.Join(err, failed)
	}
	return p, err
}

// Load is called when the task has been restored.
func (p *Periods) Load() {
	if p == nil {
		return
	}
	if at, ok := p.books.Get("forgotten"); ok {
		p.forgotten = at
	}
	for i := range p.all {
		in := &p.all[i]
		in.first, in.open = p.books.Get(in.name + " first")
		in.last, _ = p.books.Get(in.name + " last")
	}
}

func (p *Periods) textOf(key []byte) []byte {
	p.text = append(binary.BigEndian.AppendUint32(p.text[:0], uint32(xxhash.Sum64(key))), key...)
	return p.text
}

// Times yields when a key has come from one time to another, until yield returns false. It reports
// whether it did not.
func (p *Periods) Times(key []byte, first, last int64, yield func(at int64) bool) bool {
	if p == nil {
		return true
	}
	first, text := max(first, p.forgotten+1), []byte(nil)
	for i := range p.all {
		in := &p.all[i]
		if !in.open || in.last < first || last < in.first {
			continue
		}
		if text == nil {
			text = p.textOf(key)
		}
		if at, ok := in.times.Peek(text); ok && first <= at && at <= last && !yield(at) {
			return false
		}
	}
	return true
}

// Add remembers a key, unless it declines, and reports which. Of two times in a period it keeps the later.
func (p *Periods) Add(key []byte, at int64) bool {
	if p == nil || p.copies > 0 || at <= p.forgotten {
		return false
	}
	in := p.of(at)
	if in == nil {
		return false
	}
	had := in.times.Len()
	if was := in.times.At(p.textOf(key)); in.times.Len() > had || *was < at {
		*was = at
	}
	return true
}

// of returns the period of a time, if it has or now gets a map.
func (p *Periods) of(at int64) (free *period) {
	length := p.after / 2
	first := at - timeline.FloorMod(at, length)
	for i := range p.all {
		switch in := &p.all[i]; {
		case !in.open:
			free = in
		case in.first == first && in.last == first+length-1:
			return in
		}
	}
	switch {
	case p.votes == 0 || p.next == first:
		p.next, p.votes = first, min(p.votes, p.least)+1
	default:
		p.votes--
	}
	if p.next != first || p.votes <= p.least || free == nil {
		return nil
	}
	free.open, free.first, free.last, p.votes = true, first, first+length-1, 0
	p.books.Put(free.name+" first", free.first)
	p.books.Put(free.name+" last", free.last)
	return free
}

// Remove forgets that a key has come at a time.
func (p *Periods) Remove(key []byte, at int64) {
	for i := 0; p != nil && i < periods; i++ {
		if in := &p.all[i]; in.open && in.first <= at && at <= in.last {
			if was, ok := in.times.Peek(p.textOf(key)); ok && was == at {
				in.times.Delete(operator.View(p.text))
			}
		}
	}
}

// Advance forgets the keys whose time is over.
func (p *Periods) Advance(now int64) {
	if p == nil || now-p.after <= p.forgotten {
		return
	}
	p.forgotten = now - p.after
	for i := range p.all {
		switch in := &p.all[i]; {
		case !in.open || p.forgotten < in.first:
		case p.forgotten < in.last:
			p.books.Put("forgotten", p.forgotten)
		default:
			(&keyed.Raw{Map: (*keyed.Map)(in.times)}).Clear()
			in.open = false
			p.books.Delete(in.name + " first")
		}
	}
}

// Hold implements operator.Bulk.
func (p *Periods) Hold() (release func()) {
	p.copies++
	return func() { p.copies-- }
}

// Find implements operator.Bulk.
func (p *Periods) Find(key []byte, yield func(key []byte, note int64)) {
	p.Times(key, math.MinInt64, math.MaxInt64, func(at int64) bool { yield(key, at); return true })
}

// Each implements operator.Bulk. A place is the number of a map and the hash of a key.
func (p *Periods) Each(from uint64, most int, yield func(key []byte, note int64)) (next uint64, more bool) {
	i := from >> 32
	if i >= periods {
		return 0, false
	}
	times, keys := p.all[i].times, &p.listed
	keys.Reset()
	next = (i + 1) << 32
	(*keyed.Map)(times).Keys(binary.BigEndian.AppendUint32(nil, uint32(from)), func(text []byte) bool {
		if n := len(keys.All); n >= max(1, most) && string(text[:hashBytes]) != string(keys.All[n-1][:hashBytes]) {
			next = i<<32 | uint64(binary.BigEndian.Uint32(text))
			return false
		}
		keys.Add(text)
		return true
	})
	(*keyed.Map)(times).Fetch(keys.All)
	for _, text := range keys.All {
		if at, _ := times.Peek(text); at > p.forgotten {
			yield(text[hashBytes:], at)
		}
	}
	return next, next>>32 < periods
}
