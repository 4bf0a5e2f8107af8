package timeline

import (
	"cmp"
	"errors"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// Suffix ends the names of the maps of an Index. Their entries are not the user's keys.
const Suffix = "." + mapName

const mapName = "time-index"

// An Index holds the ordered sets of one step in one task: queues by name, and two sets for each
// key. They are in three maps (docs/design/state.md).
//
// While the task's state is small and in memory, the maps are in a store that no snapshot holds,
// and a restored step fills them by a scan. Then they move to the task's store, for good.
//
// The zero Index is never stored. No index takes items before one of its queues is loaded: what a
// step writes in Prepare gives way to the snapshot.
type Index struct {
	maps                // those in use; nil before the first Load
	stored maps         // those of the task's store; nil if the index is never stored
	task   *state.Store // nil unless the maps have yet to move
	from   int          // how many entries the task has when they do
	wait   int          // changes until these are counted again
	queues []*Queue

	width int // how many items a page has at most
	path  []turn
	spare [2][][]Item // memory of small sets and of pages, to use again
}

// No field or method names the types of the maps. Each package that can reach an Index, as all do
// that import stream, would compile their methods again (docs/design/code.md).
type maps struct {
	heads *keyed.Map // of the queues
	roots *keyed.Map // by key
	pages *keyed.Map // all nodes below these
}

func headsOf(x *Index) *state.Map[string, head]   { return (*state.Map[string, head])(x.heads) }
func rootsOf(x *Index) *state.Map[string, [2]Set] { return (*state.Map[string, [2]Set])(x.roots) }
func pagesOf(x *Index) *state.Map[uint64, Set]    { return (*state.Map[uint64, Set])(x.pages) }

func openMaps(in *state.Store) (maps, error) {
	in = in.Within("by")
	heads, err1 := state.Open[string, head](in.Within("heads"), mapName)
	roots, err2 := state.Open[string, [2]Set](in.Within("roots"), mapName)
	pages, err3 := state.Open[uint64, Set](in.Within("pages"), mapName)
	if err := errors.Join(err1, err2, err3); err != nil {
		return maps{}, err
	}
	all := maps{(*keyed.Map)(heads), (*keyed.Map)(roots), (*keyed.Map)(pages)}
	for _, m := range []*keyed.Map{all.heads, all.roots, all.pages} {
		m.Derived()
	}
	return all, nil
}

// Open opens the maps in a step's part of the task's store. The index moves there when the store has
// so many entries. A small number also makes the pages small, so that tests get deep trees.
func (x *Index) Open(task *state.Store, step string, from int) (err error) {
	x.task, x.from, x.width = task, from, min(max(from, minWidth), maxWidth)
	x.stored, err = openMaps(task.Within(step))
	return err
}

// load chooses the maps, when the task has been restored.
func (x *Index) load() {
	switch heads := x.stored.heads; {
	case x.heads != nil:
	case heads != nil && (heads.Len() > 0 || x.task.Len() >= x.from || heads.OnDisk()):
		x.maps, x.task = x.stored, nil
	default:
		x.maps, _ = openMaps(state.NewStore()) // names and types are constant
		x.width = cmp.Or(x.width, maxWidth)
	}
}

// Import loads all queues of a step without state, which is about to add the items itself.
func (x *Index) Import() {
	for _, q := range x.queues {
		q.Load()
	}
}

// Small reports whether the index is outside the snapshots, and would stay there with one more item.
func (x *Index) Small() bool { return x.task != nil && x.task.Len() < x.from }

// grow comes before an addition. It ends all pointers into the maps.
func (x *Index) grow() {
	if x.wait--; x.wait < 0 {
		x.move()
	}
}

// move copies the maps to the task's store, if it is time. Their entries keep their numbers.
func (x *Index) move() {
	if x.wait = x.width; x.task == nil || x.task.Len() < x.from {
		return
	}
	copyMap(x.stored.heads, headsOf(x))
	copyMap(x.stored.roots, rootsOf(x))
	copyMap(x.stored.pages, pagesOf(x))
	x.maps, x.task = x.stored, nil
}

func copyMap[K state.Key, V any](to *keyed.Map, from *state.Map[K, V]) {
	for n, key, v := from.From(0); v != nil; n, key, v = from.From(n + 1) {
		to.Skip(n)
		(*state.Map[K, V])(to).Put(key, *v)
	}
	to.Skip(from.NextNumber())
}

// Of returns the sets of a key, for reading until they are changed.
func (x *Index) Of(key []byte) [2]Set {
	sets, _ := rootsOf(x).Peek(key)
	return sets
}

// Edit returns the sets of a key for changing. The pointer ends with the next call that names a key
// or a number, or adds to a queue.
func (x *Index) Edit(key []byte) *[2]Set {
	x.grow()
	return rootsOf(x).At(key)
}

// Number returns the number of a key that has sets. No other key will have it.
func (x *Index) Number(key []byte) uint64 { return x.roots.Number(key) }

// Numbered is Edit for the key of a number. The pointer is nil if that has been released.
func (x *Index) Numbered(n uint64) (key string, sets *[2]Set) {
	if key, sets = rootsOf(x).ByNumber(n); sets != nil {
		sets = rootsOf(x).Entry(key)
	}
	return key, sets
}

// Release forgets a key if its sets are empty.
func (x *Index) Release(key string, sets *[2]Set) {
	if sets[0].Empty() && sets[1].Empty() {
		rootsOf(x).Delete(key)
	}
}

// Keys returns how many keys have sets.
func (x *Index) Keys() int { return x.roots.Len() }

// Rows returns the stored map of the keys, for fetching; nil if there is none.
func (x *Index) Rows() *keyed.Map { return x.stored.roots }

// Clear empties all sets and queues.
func (x *Index) Clear() {
	for key, sets := range rootsOf(x).All() {
		x.dropBelow(sets[0])
		x.dropBelow(sets[1])
		rootsOf(x).Delete(key)
	}
	for _, q := range x.queues {
		q.Clear()
	}
}
