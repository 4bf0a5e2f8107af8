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
	n      int
	rate   float64
	word   string
	seen   map[string]bool
	rows   []string
	nested struct{ deep [2]uint8 }
	flag   bool
	cached int `askback:"transient"`
	other  *operator
	buffer *bytes.Buffer
	call   func()
	any    any
	fixed  int
}

// Each field that changes between looks is found, once, and none that is fixed, tagged, set only once, or leads elsewhere.
func TestLook(t *testing.T) {
	op := &operator{fixed: 7, seen: map[string]bool{}, buffer: &bytes.Buffer{}}
	w := unsaved.New("step", op)
	var found []string
	for i := range 5 {
		op.inherited, op.n, op.rate, op.word = i+1, i+1, float64(i)+.5, strings.Repeat("x", i+1)
		op.seen[op.word], op.rows = true, append(op.rows, op.word)
		op.nested.deep[1]++
		op.flag, op.cached, op.other, op.any = true, i+1, &operator{}, i
		op.call = func() {}
		op.buffer.WriteByte('x')
		for _, f := range w.Look() {
			found = append(found, f.Field)
			if text := f.String(); i == 0 || !strings.Contains(text, `step "step"`) || !strings.Contains(text, "unsaved_test.operator") || !strings.Contains(text, "?") {
				t.Errorf("look %d: %s", i, text)
			}
		}
	}
	slices.Sort(found)
	if want := []string{"base.inherited", "n", "nested", "rate", "rows", "seen", "word"}; !slices.Equal(found, want) {
		t.Errorf("found %q, want %q", found, want)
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
	var w *unsaved.Watch
	if got := w.Look(); got != nil {
		t.Error(got)
	}
}
