package unsaved_test

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback/internal/task/unsaved"
)

type base struct{ inherited int }

// operator has fields of all kinds.
type operator struct {
	base
	rate   float64
	counts map[string]int
	seen   map[string]bool
	lists  map[string][]int
	rows   []string

	once    int
	tagged  int `askback:"transient"`
	word    string
	cache   map[string]int
	answers map[string]bool
	scratch []string
	raw     []byte
	buffer  bytes.Buffer
	other   *operator
}

// A field that counts or collects is found. Caches, buffers and fields that are tagged or set once are not.
func TestWatch(t *testing.T) {
	for field, change := range map[string]func(op *operator, word string){
		"base.inherited": func(op *operator, _ string) { op.inherited++ },
		"rate":           func(op *operator, _ string) { op.rate += .5 },
		"counts":         func(op *operator, _ string) { op.counts["a"]++ },
		"seen":           func(op *operator, word string) { op.seen[word] = true },
		"lists":          func(op *operator, _ string) { op.lists["a"] = append(op.lists["a"], 1) },
		"rows":           func(op *operator, word string) { op.rows = append(op.rows, word) },
		"": func(op *operator, word string) {
			op.once, op.word, op.other = 7, word, &operator{rate: float64(len(word))}
			op.tagged++
			op.cache[word], op.answers[word] = len(word), len(word)%2 == 0
			op.scratch = append(op.scratch[:0], slices.Repeat([]string{word}, len(word))...)
			op.raw = append(op.raw, word...)
			op.buffer.WriteString(word)
		},
	} {
		op := &operator{
			counts: map[string]int{}, seen: map[string]bool{}, lists: map[string][]int{},
			cache: map[string]int{}, answers: map[string]bool{},
		}
		w := unsaved.New("step", op)
		for i := range 5 {
			change(op, strings.Repeat("x", i+1))
			w.Look()
		}
		want := `step "step": field ` + field + " of unsaved_test.operator"
		if err := w.Err(); (err == nil) != (field == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("field %q: %v", field, err)
		}
	}
}

// An operator is not watched whose fields other goroutines may change, or that has none.
func TestNotWatched(t *testing.T) {
	type locked struct {
		mu sync.Mutex
		n  int
	}
	var with locked
	with.mu.Lock() // the fields are in use, as in an operator
	with.n++
	with.mu.Unlock()
	for _, op := range []any{nil, 7, func() {}, operator{}, (*operator)(nil), &struct{}{}, &struct{ p *int }{}, &locked{}} {
		if w := unsaved.New("", op); w != nil {
			t.Errorf("%T is watched", op)
		}
	}
}
