package timeline

import (
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// A Queue is a set of an Index that tells what is due next. Most items are the time and the number
// of an entry of some map. It remembers its first leaf, and that of the last addition, so most calls
// use one page.
type Queue struct {
	// Setting stands for what the items depend on and a deploy may change. It is set before Load.
	Setting int64

	x    *Index
	name string

	first Item   // highest if there is none
	front uint64 // its leaf
	known bool   // these two

	back  reach // the leaf of the last addition; zero if it is not known
	above reach // the page above it; zero if there is none

	live  func() int // see Follow
	has   func(number uint64) bool
	swept []Item
}

// A head is what is stored of a queue beside its pages.
type head struct {
	Root    Set
	Setting int64
	Pages   int
	Swept   Item // where the sweep goes on
}

// Queue returns a queue by a name that is unique within the step.
func (x *Index) Queue(name string) *Queue {
	q := &Queue{x: x, name: name}
	x.queues = append(x.queues, q)
	return q
}

// Load is called when the task has been restored, before the step adds anything. It reports whether
// the queue has its items. If not, it is empty, and the caller adds them.
func (q *Queue) Load() bool {
	q.x.load()
	if h, ok := headsOf(q.x).Get(q.name); ok && h.Setting == q.Setting {
		return true
	}
	q.Clear()
	return false
}

// Clear removes all items.
func (q *Queue) Clear() {
	q.x.dropBelow(q.Set())
	headsOf(q.x).Put(q.name, head{Setting: q.Setting})
	q.known, q.back, q.above = false, reach{}, reach{}
}

// Set returns the items, for reading until they are changed.
func (q *Queue) Set() Set {
	h, _ := headsOf(q.x).Get(q.name)
	return h.Root
}

// UpTo is Index.UpTo.
func (q *Queue) UpTo(at int64) (Item, bool) { return q.x.UpTo(q.Set(), at) }

// Find returns the first item of a time, and whether there is one.
func (q *Queue) Find(at int64) (Item, bool) {
	it, ok := q.First()
	if ok && it.At < at {
		it, ok = q.x.From(q.Set(), at)
	}
	return it, ok && it.At == at
}

// Each is Index.Each.
func (q *Queue) Each(first, last int64, yield func(Item) bool) { q.x.Each(q.Set(), first, last, yield) }

// First returns the first item, and whether there is one.
func (q *Queue) First() (Item, bool) {
	if !q.known {
		q.findFirst()
	}
	return q.first, q.first.Number != highest.Number
}

func (q *Queue) findFirst() {
	if q.first, q.front = highest, root; q.x.heads == nil {
		return
	}
	s := q.Set()
	for ; s.Height > 0; s = q.x.read(q.front) {
		q.front = s.Items[0].Value
	}
	if q.known = true; !s.Empty() {
		q.first = s.Items[0]
	}
}

func (q *Queue) edit(id uint64) *Set {
	if id == root {
		return &headsOf(q.x).Entry(q.name).Root
	}
	return pagesOf(q.x).Entry(id)
}

// reshape makes a change that may add or remove pages.
func (q *Queue) reshape(change func(*Index, *Set, Item), it Item) {
	h, pages := headsOf(q.x).Entry(q.name), q.x.pages.Len()
	change(q.x, &h.Root, it)
	h.Pages += q.x.pages.Len() - pages
	q.known, q.back, q.above = false, reach{}, reach{}
}

// A reach is the node for the items from low on and before high.
type reach struct {
	id        uint64
	low, high Item
}

func (l *reach) holds(it Item) bool { return !it.before(l.low) && it.before(l.high) }

// enter goes on to the i-th page below a node.
func (l *reach) enter(s Set, i int) {
	if l.id = s.Items[i].Value; i > 0 {
		l.low = s.Items[i]
	}
	if i+1 < len(s.Items) {
		l.high = s.Items[i+1]
	}
}

// leafOf returns the leaf that is to have an item.
func (q *Queue) leafOf(it Item) *Set {
	if q.x.grow(); !q.back.holds(it) {
		q.seek(it)
	}
	return q.edit(q.back.id)
}

// seek sets q.back to the leaf of an item.
func (q *Queue) seek(it Item) {
	var s Set
	if q.above.holds(it) {
		q.back, s = q.above, q.x.read(q.above.id)
	} else {
		for q.back, s = (reach{root, lowest, highest}), q.Set(); s.Height > 1; s = q.x.read(q.back.id) {
			q.back.enter(s, s.part(it))
			q.above = q.back
		}
	}
	if s.Height == 1 {
		q.back.enter(s, s.part(it))
	}
}

// Add is Put for an item without a value.
func (q *Queue) Add(at int64, number uint64) { q.Put(Item{At: at, Number: number}) }

// Put adds an item, or replaces it.
func (q *Queue) Put(it Item) {
	if q.x.heads != nil && q.put(q.leafOf(it), it) && q.live != nil {
		q.sweep()
	}
}

// put adds an item to its leaf, and reports whether that had no room.
func (q *Queue) put(to *Set, it Item) (full bool) {
	if len(to.Items) >= q.x.width {
		q.reshape((*Index).Put, it)
		return true
	}
	if to.put(it); !q.first.before(it) {
		q.first = it
	}
	return false
}

// Extend is Add for a queue whose items stand for the numbers from Number to Number+Value.
func (q *Queue) Extend(at int64, number uint64) {
	it := Item{At: at, Number: number}
	to := q.leafOf(it)
	if n := upTo(to.Items, it); n > 0 {
		if last := &to.Items[n-1]; last.At == at && last.Number+last.Value+1 == number {
			last.Value++
			q.known = false
			return
		}
	}
	q.put(to, it)
}

// Delete removes an item, if it is there.
func (q *Queue) Delete(it Item) {
	if q.known && it == q.first {
		if node := q.edit(q.front); len(node.Items) > 1 || q.front == root {
			q.first = highest
			if node.cut(0, 1); !node.Empty() {
				q.first = node.Items[0]
			}
			return
		}
	}
	q.reshape((*Index).Delete, it)
}

// Postpone gives an item another time.
func (q *Queue) Postpone(it Item, to int64) {
	q.Delete(it)
	it.At = to
	q.Put(it)
}

// Mend removes the first items while their entries are gone, and moves them while they are due later
// than the queue has it. An import calls it as it goes, or all that would be left to the first
// progress of time.
func (q *Queue) Mend(due func(number uint64) (at int64, there bool)) {
	for first, ok := q.First(); ok; first, ok = q.First() {
		switch at, there := due(first.Number); {
		case !there:
			q.Delete(first)
		case at > first.At:
			q.Postpone(first, at)
		default:
			return
		}
	}
}

// Follow bounds a queue in which the items of a map's deleted entries stay behind. To delete each at
// once would change pages all over the tree. From now on an addition counts as a call on the map,
// and must come after its entry is made.
func Follow[V any](q *Queue, m *state.Map[string, V]) {
	q.live, q.has = m.Len, func(number uint64) bool {
		_, v := m.ByNumber(number)
		return v != nil
	}
}

// Undone follows keyed.Map.OnUndo of a map of times, whose entries are the queue's items.
func (q *Queue) Undone(r keyed.Row, gone bool) {
	it := Item{At: *(*int64)(r.Value), Number: r.Number}
	if gone {
		q.Delete(it)
	} else {
		q.Put(it)
	}
}

// A queue may have room for slack times the entries of its map. Beyond that, so many leaves are swept
// for each new one.
const slack, sweeps = 3, 4

// sweep takes the next leaves out, and adds their live items again. These fill the leaf before.
func (q *Queue) sweep() {
	x := q.x
	for range sweeps {
		h := headsOf(x).Entry(q.name)
		if (h.Pages-sweeps)*x.width <= slack*q.live() {
			return
		}
		from := h.Swept
		q.seek(from)
		l, h := q.back, headsOf(x).Entry(q.name)
		if h.Swept = l.high; l.high == highest {
			h.Swept = lowest
		}
		q.swept = append(q.swept[:0], x.read(l.id).Items...)
		q.reshape((*Index).dropLeaf, from)
		for _, it := range q.swept {
			if q.has(it.Number) {
				q.put(q.leafOf(it), it)
			}
		}
	}
}
