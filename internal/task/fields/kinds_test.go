package fields_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/internal/task/fields"
)

// unusual has the fields that look like handles or settings, and are state.
type unusual struct {
	value    atomic.Value
	pointer  atomic.Pointer[item]
	late     atomic.Pointer[item]
	zipf     *rand.Zipf
	pattern  *regexp.Regexp
	patterns map[int]*regexp.Regexp
	steps    []func(int) int
	step     func(int) int
	failures map[error]int
	batch    []int
	batches  map[int][]byte
	slot     []int
	slots    [][]int
	row      []int
	rows     map[int][]int
	limits   []int
	defaults []int
}

func newUnusual() *unusual {
	u := &unusual{
		zipf: rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.1, 1, 1000), patterns: map[int]*regexp.Regexp{},
		steps:    []func(int) int{func(n int) int { return n }, func(n int) int { return -n }},
		failures: map[error]int{io.EOF: 0}, batches: map[int][]byte{}, slots: [][]int{{0}, {0}, {0}},
		rows: map[int][]int{0: {0}}, defaults: []int{1, 2},
	}
	u.value.Store(0)
	u.pointer.Store(new(item))
	u.step, u.slot, u.row, u.limits = u.steps[0], u.slots[0], u.rows[0], u.defaults
	return u
}

func (u *unusual) execute(n int) string {
	u.value.Store(u.value.Load().(int) + 1)
	u.pointer.Store(&item{n: u.pointer.Load().n + n})
	u.failures[io.EOF]++
	u.slot[0]++
	u.row[0]++
	if u.batch == nil {
		u.batch = make([]int, 0, 97)
	}
	if u.batches[n%2] == nil {
		u.batches[n%2] = make([]byte, 0, 23)
	}
	u.batch, u.batches[n%2] = append(u.batch, n), append(u.batches[n%2], 1)
	if n%3 == 0 {
		u.late.Store(&item{n: n})
		u.pattern, u.patterns[n] = regexp.MustCompile(fmt.Sprint(n)), regexp.MustCompile("a+")
		u.step, u.slot, u.limits = u.steps[n%2], u.slots[n/3%3], []int{n, n}
		u.rows[n%2] = []int{0}
		u.row = u.rows[n%2]
	}
	return fmt.Sprint(u.value.Load(), u.pointer.Load(), u.late.Load(), u.zipf.Uint64(), u.pattern, u.patterns,
		u.step(n), u.failures, cap(u.batch), cap(u.batches[n%2]), u.slots, u.rows, u.limits, u.defaults)
}

func TestUnusualFieldsAreRestoredAndUndone(t *testing.T) {
	for every := 1; every <= 4; every++ {
		want := newUnusual()
		got, set := start(newUnusual)
		if save(t, set) != nil {
			t.Fatal("settings were saved")
		}
		for n := 1; n < 15; n++ {
			journal := set.Journal()
			journal.Begin()
			got.execute(3)
			if !journal.Undo() {
				t.Fatal("small fields were not undone")
			}
			if have, want := got.execute(n), want.execute(n); have != want {
				t.Fatalf("call %d, with a restore after every %d:\n got %s\nwant %s", n, every, have, want)
			}
			if n%every == 0 {
				got, set = move(t, set, newUnusual)
			}
		}
	}
}

func TestPatternOfAChangedSettingIsRefused(t *testing.T) {
	type filter struct {
		text    string
		pattern *regexp.Regexp
	}
	old, set := start(func() *filter { return &filter{text: "a+"} })
	old.pattern = regexp.MustCompile(old.text)
	err := fields.New(&filter{text: "b+"}, fields.NewShared()).Restore(save(t, set))
	if !strings.Contains(fmt.Sprint(err), "setting text") {
		t.Errorf("the restore returned %v", err)
	}
}

// unsavable has fields whose changes cannot be saved.
type unsavable struct {
	step     func(int) int
	lazy     func(int) int
	close    func() error
	first    error
	all      []error
	longest  *regexp.Regexp
	table    sync.Map
	queue    chan int
	results  chan int
	buffer   bytes.Buffer
	rows     *csv.Writer
	zipped   io.Writer
	file     *bufio.Writer
	conn     atomic.Pointer[struct{ file *os.File }]
	captured map[string]int
}

func startUnsavable() (*unsavable, *fields.Set) {
	captured, results := map[string]int{"setting": 1}, make(chan int, 1)
	return start(func() *unsavable {
		u := &unsavable{
			step: func(n int) int { return n }, longest: regexp.MustCompilePOSIX("a"), queue: make(chan int, 1),
			results: results, file: bufio.NewWriter(io.Discard), captured: captured,
		}
		u.table.Store("n", 1000)
		u.rows, u.zipped = csv.NewWriter(&u.buffer), gzip.NewWriter(&u.buffer)
		return u
	})
}

func TestChangeThatCannotBeSavedIsNamed(t *testing.T) {
	for field, change := range map[string]func(*unsavable){
		"step":     func(u *unsavable) { u.step = func(n int) int { return -n } },
		"first":    func(u *unsavable) { u.first = errors.New("secret") },
		"all":      func(u *unsavable) { u.all = append(u.all, errors.New("secret")) },
		"longest":  func(u *unsavable) { u.longest = regexp.MustCompilePOSIX("secret") },
		"table":    func(u *unsavable) { u.table.Store("n", 1001) },
		"queue":    func(u *unsavable) { u.queue <- 1 },
		"rows":     func(u *unsavable) { _ = u.rows.Write([]string{"secret"}) },
		"zipped":   func(u *unsavable) { fmt.Fprint(u.zipped, "secret") },
		"captured": func(u *unsavable) { u.captured["secret"]++ },
	} {
		u, set := startUnsavable()
		change(u)
		_, _, err := set.Save()
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "field "+field+" of") || strings.Contains(text, "secret") {
			t.Errorf("%s: Save returned %v", field, err)
		}
	}
}

// A writer that is itself a captured map has no field to tag.
func TestRemedyForACapturedMapWorks(t *testing.T) {
	type bare map[int]int
	type tagged struct {
		got map[int]int `askback:"transient"`
	}
	got := map[int]int{}
	_, refused := start(func() bare { return got })
	mended, accepted := start(func() tagged { return tagged{got} })
	mended.got[1]++
	if _, _, err := refused.Save(); !strings.Contains(fmt.Sprint(err), "keep it in a field with the tag") {
		t.Errorf("Save returned %v", err)
	}
	save(t, accepted)
}

func TestChangeThatLosesNothingIsAccepted(t *testing.T) {
	u, set := startUnsavable()
	for n := range 2 {
		u.lazy, u.close, u.first = func(int) int { return n }, os.Stdin.Close, context.DeadlineExceeded
		u.table.Store("n", 1000)
		u.conn.Store(&struct{ file *os.File }{os.Stdin})
		_ = u.rows.Write([]string{"a"})
		u.rows.Flush()
		fmt.Fprint(u.file, "a")
		save(t, set)
	}
	u.results <- 1
	fmt.Fprint(u.zipped, "a")
	_ = u.zipped.(io.Closer).Close()
	save(t, set)

	type worker struct {
		jobs chan int
		done sync.WaitGroup
		mu   *sync.Mutex
		got  map[int]int
	}
	mu, got := new(sync.Mutex), map[int]int{}
	w, set := start(func() *worker { return &worker{jobs: make(chan int, 1), mu: mu, got: got} })
	w.jobs <- 1
	w.got[1]++
	w.done.Wait()
	save(t, set)
}
