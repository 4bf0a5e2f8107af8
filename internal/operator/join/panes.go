package join

import (
	"cmp"
	"math"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// Panes find the values of an inner join in windows, in place of runs and agendas. All values of a window go
// together, so its table is dropped whole. No snapshot holds panes: a join has them while its index is small.
type panes struct {
	byDay map[int64]*pane
	days  timeline.Tree
	last  *pane // that was used last; nil: none
	spare *pane
	found []mark
}

// A pane has the marks of one window.
type pane struct {
	day    int64
	chains map[string]int32 // by key; the strings are views of keys
	keys   []byte
	ends   [][2]int32 // of each chain, for both sides: one more than the place of its last link
	links  []link     // in the order in which the values came
}

type link struct {
	at     int64
	number uint64
	before int32 // one more than the place of the link before it in its chain
	side   uint8
}

// ends returns the pane of a day, and the ends of a key's chains there. They are valid until the next call.
func (p *panes) ends(day int64, key []byte) (*pane, *[2]int32) {
	w := p.last
	if w == nil || w.day != day {
		w = p.open(day)
	}
	chain, ok := w.chains[string(key)]
	if !ok {
		w.keys = append(w.keys, key...) // if that moves them, the views keep the old array
		chain, w.ends = int32(len(w.ends)), append(w.ends, [2]int32{})
		w.chains[operator.View(w.keys[len(w.keys)-len(key):])] = chain
	}
	return w, &w.ends[chain]
}

func (p *panes) open(day int64) *pane {
	w := p.byDay[day]
	if w == nil {
		if w, p.spare = p.spare, nil; w == nil {
			w = &pane{chains: map[string]int32{}}
		}
		w.day, p.byDay[day] = day, w
		p.days.Put(timeline.Item{At: day})
	}
	p.last = w
	return w
}

// add adds a mark to the chain with an end.
func (w *pane) add(end *int32, side int, m mark) {
	w.links = append(w.links, link{m.At, m.Number, *end, uint8(side)})
	*end = int32(len(w.links))
}

// appendChain appends the marks of a chain in the order of a run.
func (w *pane) appendChain(to []mark, end int32) []mark {
	from, sorted := len(to), true
	for ; end > 0; end = w.links[end-1].before {
		l := &w.links[end-1]
		sorted = sorted && (len(to) == from || l.at <= to[len(to)-1].At)
		to = append(to, mark{At: l.at, Number: l.number})
	}
	if slices.Reverse(to[from:]); !sorted {
		slices.SortStableFunc(to[from:], func(a, b mark) int { return cmp.Compare(a.At, b.At) })
	}
	return to
}

// of returns the marks that one side has of a key.
func (p *panes) of(key []byte, side int) (all []mark) {
	p.days.Each(math.MinInt64, timeline.End, func(day timeline.Item) bool {
		w := p.byDay[day.At]
		if chain, ok := w.chains[string(key)]; ok {
			all = w.appendChain(all, w.ends[chain][side])
		}
		return true
	})
	return all
}

// drop drops the panes before a day, and their values.
func (p *panes) drop(today int64, sides [2]*side) {
	for day, ok := p.days.First(); ok && day.At < today; day, ok = p.days.First() {
		w := p.byDay[day.At]
		for i := range w.links {
			sides[w.links[i].side].delete(w.links[i].number)
		}
		p.days.Delete(day)
		delete(p.byDay, day.At)
		if p.last = nil; cap(w.ends) <= 4*len(w.ends) { // to clear a map takes as long as it has ever been
			clear(w.chains)
			w.keys, w.ends, w.links, p.spare = w.keys[:0], w.ends[:0], w.links[:0], w
		}
	}
}

// meet is the rest of take for a join with panes.
func (i *interval) meet(key []byte, v operator.Ref, at, last int64) {
	p := i.panes
	w, ends := p.ends(i.of(last), key)
	p.found = w.appendChain(p.found[:0], ends[i.other.number])
	for _, m := range p.found {
		if i.emit(v, i.other.get(m), last); i.x.Failed() {
			break
		}
	}
	if w.add(&ends[i.number], i.number, i.put(at, v, len(p.found) > 0)); !i.runs.Small() {
		i.leavePanes()
	}
}

// leavePanes builds the runs and agendas, for good.
func (j *joining) leavePanes() {
	if j.panes != nil {
		j.panes = nil
		j.find()
	}
}
