package fields_test

import (
	"bytes"
	"container/heap"
	"container/list"
	"container/ring"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"hash"
	"io"
	"log"
	"log/slog"
	"math/big"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/internal/task/fields"
	"github.com/askback/askback/tuple"
)

// start makes user code as a task does.
func start[T any](factory func() T) (T, *fields.Set) {
	twin, user, shared := factory(), factory(), fields.NewShared()
	shared.Find(user, twin)
	return user, fields.New(user, shared)
}

func save(t *testing.T, set *fields.Set) []byte {
	t.Helper()
	data, _, err := set.Save()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// move restores new user code from the fields of an earlier one.
func move[T any](t *testing.T, from *fields.Set, factory func() T) (T, *fields.Set) {
	t.Helper()
	data := save(t, from)
	user, set := start(factory)
	if data == nil {
		return user, set
	}
	if err := set.Restore(data); err != nil {
		t.Fatal(err)
	}
	return user, set
}

type item struct {
	word string
	n    int
}

type queue []*item

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].n < q[j].n }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)        { *q = append(*q, x.(*item)) }
func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

type window struct {
	mu    sync.Mutex
	slots map[string][]int64
	head  int
	log   *log.Logger
}

func (w *window) moveTo(head int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.head = head
}

type base struct{ calls uint8 }

// habits has the fields that users write.
type habits struct {
	base
	counts    map[string]int
	late      map[item]bool
	words     []string
	seeded    []string
	last      time.Time
	mean      float64
	window    *window
	windows   map[int]*window
	recent    *list.List
	index     map[string]*list.Element
	lists     map[int]*list.List
	inline    list.List
	ring      *ring.Ring
	heap      queue
	items     map[string]*item
	current   *item
	buckets   []item
	grown     []item
	newest    *item
	a, b, one *item
	values    []any
	total     atomic.Int64
	product   *big.Int
	text      strings.Builder
	buffer    bytes.Buffer
	digest    hash.Hash
	chance    *rand.Rand
	grid      [2][3]byte
	log       *log.Logger
}

func newHabits() *habits {
	h := &habits{
		counts: map[string]int{"w0": 0, "w1": 5}, seeded: []string{"x"}, log: log.New(io.Discard, "", 0),
		window: &window{slots: map[string][]int64{}}, windows: map[int]*window{}, recent: list.New(),
		index: map[string]*list.Element{}, lists: map[int]*list.List{}, ring: ring.New(3), items: map[string]*item{},
		buckets: make([]item, 3), grown: make([]item, 1), a: new(item), b: new(item), product: big.NewInt(1),
		digest: sha256.New(), chance: rand.New(rand.NewPCG(1, 2)),
	}
	h.current, h.one = &h.buckets[0], h.a
	return h
}

func (h *habits) execute(n int) {
	word := fmt.Sprint("w", n%4)
	h.calls++
	h.counts[word]++
	delete(h.counts, fmt.Sprint("w", n%7))
	if h.late == nil {
		h.late = map[item]bool{}
	}
	h.late[item{word, n % 2}] = true
	h.words = append(h.words[:min(len(h.words), n%5)], word)
	h.seeded = append(h.seeded, word)
	h.last, h.mean = time.Unix(int64(n), 0).UTC(), (h.mean+float64(n))/2
	h.window.moveTo(n % 3)
	h.window.slots[word] = append(h.window.slots[word], int64(n))
	h.windows[n%2] = &window{head: n, log: h.log}
	h.collect(word, n)
	h.current.n++
	h.current = &h.buckets[n%3]
	if h.newest != nil {
		h.newest.n++
	}
	h.grown = append(h.grown, item{word, n})
	h.newest = &h.grown[len(h.grown)-1]
	if n%2 == 0 {
		h.a, h.b = h.b, h.a
	}
	h.a.n += n
	h.one.n++
	h.values = []any{int64(n), word, nil, map[string]any{word: []any{1.5}}, item{word, n}}
	h.total.Add(int64(n))
	h.product.Mul(h.product, big.NewInt(int64(n+1)))
	h.text.WriteString(word)
	h.buffer.WriteString(word)
	h.digest.Write([]byte(word))
	h.grid[n%2][n%3] += byte(h.chance.IntN(9))
}

func (h *habits) collect(word string, n int) {
	if e := h.index[word]; e != nil {
		h.recent.MoveToFront(e)
		e.Value.(*item).n++
	} else {
		h.index[word] = h.recent.PushFront(&item{word: word})
	}
	if h.lists[n%2] == nil {
		h.lists[n%2] = list.New()
	}
	for _, l := range []*list.List{h.lists[n%2], &h.inline} {
		l.PushBack(item{word, n})
		if l.Len() > n%4 {
			l.Remove(l.Front())
		}
	}
	h.ring.Value = n
	h.ring = h.ring.Next()
	if h.items[word] == nil {
		h.items[word] = &item{word: word}
		heap.Push(&h.heap, h.items[word])
	}
	h.items[word].n += n
	heap.Init(&h.heap)
}

func (h *habits) String() string {
	all := []any{
		h.calls, h.counts, h.late, h.words, h.seeded, h.last, h.mean, h.window.slots, h.window.head, h.buckets, h.grown,
		h.current, h.newest, h.a, h.b, h.one, h.values, h.total.Load(), h.product, h.text.String(), h.buffer.String(),
		h.digest.Sum(nil), h.grid,
	}
	for i := range 2 {
		if w := h.windows[i]; w != nil {
			all = append(all, w.head, w.log == h.log)
		}
	}
	for _, l := range []*list.List{h.recent, h.lists[0], h.lists[1], &h.inline} {
		if l == nil {
			continue
		}
		for e := l.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value)
		}
	}
	h.ring.Do(func(v any) { all = append(all, v) })
	for _, x := range h.heap {
		all = append(all, x)
	}
	return fmt.Sprintln(all...)
}

// Code that is restored at random moments, and whose failed calls are undone, ends as code that has run through.
func TestRestoredAndUndoneEqualsPlain(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	for range 40 {
		want := newHabits()
		got, set := start(newHabits)
		journal := set.Journal()
		for step := range 12 {
			n := chance.IntN(100)
			if chance.IntN(3) == 0 {
				journal.Begin()
				got.execute(n + 1)
				if !journal.Undo() {
					t.Fatal("small fields were not undone")
				}
			}
			want.execute(n)
			got.execute(n)
			if chance.IntN(2) == 0 {
				got, set = move(t, set, newHabits)
				journal = set.Journal()
			}
			if got.String() != want.String() {
				t.Fatalf("step %d:\n got %v\nwant %v", step, got, want)
			}
		}
	}
}

type rule struct{ limit, hits int }

type limiter struct {
	limit   int
	nested  rule
	pointer *rule
	byName  map[string]*rule
	rules   []rule
	rates   map[string]int
	blocked []string
	held    any
}

func TestSettingsAreThoseOfTheNewProgram(t *testing.T) {
	program := func(limit int) func() *limiter {
		return func() *limiter {
			r := rule{limit: limit}
			byName := map[string]*rule{"a": new(r), fmt.Sprint(limit): new(r)}
			rates := map[string]int{"set": limit}
			return &limiter{limit, r, new(r), byName, []rule{r}, rates, []string{fmt.Sprint(limit)}, new(r)}
		}
	}
	old, set := start(program(1))
	if save(t, set) != nil {
		t.Error("settings were saved")
	}
	old.pointer = &rule{limit: 1}
	rules := []*rule{&old.nested, old.pointer, old.byName["a"], old.byName["1"], &old.rules[0], old.held.(*rule)}
	for _, r := range rules {
		r.hits = 7
	}
	old.rates["seen"], old.blocked = 7, append(old.blocked, "seen")
	l, _ := move(t, set, program(2))
	got := fmt.Sprint(l.limit, l.nested, l.pointer, l.byName["a"], len(l.byName), l.rules, l.rates, l.blocked, l.held)
	if want := "2 {2 7} &{2 7} &{2 7} 2 [{2 7}] map[seen:7 set:2] [2 seen] &{2 7}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

type collector struct {
	mu   sync.Mutex
	rows []int
}

type connected struct {
	n       int
	calls   *atomic.Int64
	results map[int]int
	got     *collector
	global  *collector
	out     io.Writer
	db      *sql.DB
	client  *http.Client
	log     *slog.Logger
	file    *os.File
	files   map[string]*os.File
	done    chan int
	hook    func()
	err     error
	scratch []int `askback:"transient"`
}

func TestHandlesAndSharedMemoryAreLeftAlone(t *testing.T) {
	calls, results, got, global := new(atomic.Int64), map[int]int{}, new(collector), new(collector)
	factory := func() *connected {
		return &connected{
			calls: calls, results: results, got: got, out: new(bytes.Buffer), db: new(sql.DB), client: new(http.Client),
			log: slog.Default(), files: map[string]*os.File{}, done: make(chan int, 1),
		}
	}
	prepared := func() (*connected, *fields.Set) {
		twin, c, shared := factory(), factory(), fields.NewShared()
		shared.Find(c, twin)
		c.global = global
		return c, fields.New(c, shared)
	}
	work := func(c *connected) {
		c.n++
		c.calls.Add(1)
		c.results[0]++
		c.got.rows, c.global.rows = append(c.got.rows, 1), append(c.global.rows, 1)
		fmt.Fprint(c.out, "x")
		c.file, c.hook, c.err, c.scratch = os.Stdin, func() {}, os.ErrDeadlineExceeded, []int{1}
		c.files["a"] = os.Stdin
	}
	old, set := prepared()
	work(old)
	got.mu.Lock() // Save would wait for it
	data := save(t, set)
	work(old)
	c, set := prepared()
	if err := set.Restore(data); err != nil {
		t.Fatal(err)
	}
	have := fmt.Sprint(c.n, calls.Load(), results, got.rows, global.rows, c.out, len(c.files), c.scratch)
	if want := "1 2 map[0:2] [1 1] [1 1]  0 []"; have != want {
		t.Errorf("got %s, want %s", have, want)
	}
}

type troubled struct {
	tuples []tuple.Tuple
	parts  map[string]struct {
		n    int
		file *os.File
	}
	cache sync.Map
	ready bool
	file  *os.File
}

func TestFieldThatCannotBeSavedIsNamed(t *testing.T) {
	for want, change := range map[string]func(*troubled){
		"field tuples of fields_test.troubled holds a tuple.Tuple, and a tuple is valid only during": func(b *troubled) {
			b.tuples = append(b.tuples, new(tuple.Cursor).Tuple())
		},
		"field parts.file of fields_test.troubled has changed, and holds a *os.File": func(b *troubled) {
			b.parts = map[string]struct {
				n    int
				file *os.File
			}{"secret": {1, os.Stdin}}
		},
		"field cache of fields_test.troubled is a sync.Map": func(b *troubled) { b.cache.Store("secret", 1) },
		"field ready of fields_test.troubled was set after Prepare, and so was the field file": func(b *troubled) {
			b.ready, b.file = true, os.Stdin
		},
	} {
		b, set := start(func() *troubled { return new(troubled) })
		change(b)
		if _, _, err := set.Save(); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestChangedType(t *testing.T) {
	type first struct {
		n     int32
		slots []int
	}
	old, set := start(func() *first { return &first{slots: make([]int, 2)} })
	old.n, old.slots[1] = 300, 1
	data := save(t, set)
	for want, user := range map[string]any{
		"&{300}": &struct{ n float64 }{},
		"&{0 0}": &struct {
			n     string `askback:"transient"`
			added int    `askback:"transient"`
		}{n: "0"},
		"field n of struct { n int8 } was saved with another type":   &struct{ n int8 }{},
		"field n of struct { n string } was saved with another type": &struct{ n string }{},
		"was saved and is gone, while the field total is new":        &struct{ total int32 }{},
		"began with 2 elements when it was saved, and begins with 3": &first{slots: make([]int, 3)},
	} {
		err := fields.New(user, fields.NewShared()).Restore(data)
		if got := fmt.Sprint(user, err); !strings.Contains(got, want) || (err == nil) != (want[0] == '&') {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDamagedBytesDoNotPanic(t *testing.T) {
	h, set := start(newHabits)
	for n := range 5 {
		h.execute(n)
	}
	data := save(t, set)
	for i := 0; i < len(data); i += 7 {
		damaged := bytes.Clone(data)
		damaged[i] ^= 1 << (i % 5)
		_, set := start(newHabits)
		_ = set.Restore(damaged) // some are valid
	}
}

func TestLargeFieldsAreNotUndone(t *testing.T) {
	type table struct{ rows map[int]int }
	b, set := start(func() table {
		rows := map[int]int{}
		for i := range 1000 {
			rows[i] = i
		}
		return table{rows}
	})
	journal := set.Journal()
	journal.Begin()
	if !journal.Undo() {
		t.Error("a table that has not changed needs a restart")
	}
	b.rows[0]++
	if journal.Undo() {
		t.Error("a change was not noticed")
	}
}

func TestJournalDoesNotAllocate(t *testing.T) {
	_, set := start(func() *limiter {
		return &limiter{pointer: new(rule), rates: map[string]int{"a": 1}, blocked: []string{"a"}, held: new(rule)}
	})
	if n := testing.AllocsPerRun(10, set.Journal().Begin); n > 0 {
		t.Errorf("%v allocations for each call", n)
	}
}
