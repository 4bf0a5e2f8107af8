package listing

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/connector/source"
)

func TestMain(m *testing.M) {
	pageSize = 10
	debug.SetGCPercent(800) // the heap is tiny, and collecting it would take a third of the time
	os.Exit(m.Run())
}

// A world is a store and the tasks that watch it, by a clock of its own.
type world struct {
	t        *testing.T
	now      time.Time
	objects  map[string]Object
	keys     []string // of the running round, in the store's order
	config   Config
	tasks    []*task
	order    func(a, b string) int
	fails    func() bool // whether the next page does
	requests int
	read     map[ID]int
	refusal  error // of the last round

	hasBirths bool // as files do
}

// A task has what a snapshot holds, and a lister. It reads an object as soon as it has room for it.
type task struct {
	lister *Lister
	known  map[ID]bool
	notes  source.Notes
}

func newWorld(t *testing.T, tasks int) *world {
	w := &world{t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), objects: map[string]Object{},
		read: map[ID]int{}}
	w.config = Config{Most: 50, Address: func(key string) string { return key }, Renew: "renew it"}
	w.order, w.fails = strings.Compare, func() bool { return false }
	for range tasks {
		w.tasks = append(w.tasks, &task{known: map[ID]bool{}})
	}
	w.restart()
	return w
}

func (w *world) put(key string, age time.Duration) {
	o := Object{ID: ID{key, fmt.Sprint(w.now.Unix())}, Size: 1, Time: w.now.Add(-age).UnixNano()}
	if w.hasBirths {
		o.Born = w.now.UnixNano()
		o.Identity = IdentityOf(keyHash(key), uint64(o.Born))
	}
	w.objects[key] = o
}

func (w *world) restart() {
	for i, t := range w.tasks {
		c := w.config
		c.Task, c.Tasks, c.ByKey = i, len(w.tasks), !w.hasBirths
		t.lister = New(c)
		t.lister.now = func() time.Time { return w.now }
	}
}

// rescale changes the number of tasks, unless one would know too many objects: a source refuses that.
func (w *world) rescale(tasks int) {
	old := w.tasks
	w.tasks = nil
	for range tasks {
		w.tasks = append(w.tasks, &task{known: map[ID]bool{}})
	}
	for _, was := range old {
		for id := range was.known {
			w.tasks[source.Owner(id.Key, tasks)].known[id] = true
		}
		for _, note := range append([]string{was.notes.Own}, was.notes.Inherited...) {
			for _, t := range w.tasks {
				if note != "" && !slices.Contains(t.notes.Inherited, note) {
					t.notes.Inherited = append(t.notes.Inherited, note)
				}
			}
		}
	}
	if slices.ContainsFunc(w.tasks, func(t *task) bool { return len(t.known) > w.config.Most }) {
		w.tasks = old
	}
	w.restart()
}

var errStore = errors.New("the store fails")

func (w *world) pages(_ context.Context, after, _ string) iter.Seq2[[]Object, error] {
	return func(yield func([]Object, error) bool) {
		first, found := slices.BinarySearchFunc(w.keys, after, w.order)
		if found {
			first++
		}
		for some := range slices.Chunk(w.keys[first:], pageSize) {
			w.requests++
			if w.fails() {
				yield(nil, errStore)
				return
			}
			var page []Object
			for _, key := range some {
				page = append(page, w.objects[key])
			}
			if !yield(page, nil) {
				return
			}
		}
	}
}

// round lets some time pass, and has each task list and read.
func (w *world) round(pass time.Duration) {
	w.now = w.now.Add(pass)
	w.keys = slices.DeleteFunc(w.keys, func(key string) bool { return w.objects[key].Key == "" })
	if len(w.keys) != len(w.objects) {
		w.keys = slices.SortedFunc(maps.Keys(w.objects), w.order)
		w.keys = slices.DeleteFunc(w.keys, func(key string) bool { return !strings.HasPrefix(key, w.config.Folder) })
	}
	for i, t := range w.tasks {
		notes := t.notes
		r := Round{Store: w.pages, Notes: &notes, Known: maps.Clone(t.known)}
		r.Mine = func(key string) bool { return source.Owner(key, len(w.tasks)) == i }
		if err := t.lister.List(context.Background(), r); err != nil {
			if err != errStore {
				w.refusal = err
			}
			continue
		}
		fate := func(o *Object) Fate {
			switch {
			case r.Known[o.ID] || t.lister.ReadBefore(o, o.Key):
				return Read
			case !r.Mine(o.Key):
				return Others
			}
			return Pending
		}
		isDone := func(o *Object) bool { return fate(o) != Pending }
		fresh := slices.DeleteFunc(slices.SortedFunc(t.lister.Ahead(), Compare), isDone)
		t.forgetMissing()
		for _, o := range t.lister.Fold(r, len(t.known)+len(fresh) > w.config.Most, fate) {
			delete(t.known, o.ID)
		}
		for _, o := range fresh[:min(len(fresh), max(0, w.config.Most-len(t.known)))] {
			t.known[o.ID] = true
			w.read[o.ID]++
		}
		t.notes = notes
	}
}

// forgetMissing goes by the lister, as a source does.
func (t *task) forgetMissing() {
	there := make(map[ID]bool, len(t.known))
	for o := range t.lister.Ahead() {
		if t.known[o.ID] {
			there[o.ID] = true
		}
	}
	t.known = there
}

// settle takes rounds until a day has passed, in which each span is listed.
func (w *world) settle() {
	for range 5 + len(w.objects)/20 {
		w.round(time.Minute)
	}
	w.round(25 * time.Hour)
	for range 5 + len(w.objects)/20 {
		w.round(time.Minute)
	}
}

// wrong returns the keys that are there and were not read, and those that were read twice.
func (w *world) wrong() (keys []string) {
	for key, o := range w.objects {
		if w.read[o.ID] == 0 && !o.Skip {
			keys = append(keys, "missed "+key)
		}
	}
	for id, n := range w.read {
		if n > 1 {
			keys = append(keys, "repeated "+id.Key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (w *world) wantExact() {
	w.t.Helper()
	if wrong := w.wrong(); len(wrong) > 0 || w.refusal != nil {
		w.t.Fatalf("%d wrong, such as %q; the refusal is %v", len(wrong), wrong[:min(5, len(wrong))], w.refusal)
	}
}

// history gives the store so many objects, an hour apart, in a folder for each day, and has them read.
func (w *world) history(folder string, n int) {
	for i := range n {
		age := time.Duration(n-i) * time.Hour
		w.put(folder+w.now.Add(-age).Format("2006/01/02/15"), age)
	}
	w.settle()
	w.wantExact()
}
