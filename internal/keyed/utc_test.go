package keyed_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// A time in a value has the same text after a restore, in whatever zone the machine is.
func TestTimesStayInUTC(t *testing.T) {
	here := time.Local
	time.Local = time.FixedZone("here", 3*60*60)
	defer func() { time.Local = here }()
	type log struct {
		At     time.Time
		Last   *time.Time
		All    []time.Time
		Named  map[string]time.Time
		Text   []string
		Nested struct{ At [2]time.Time }
	}
	at := time.Date(2026, 12, 22, 10, 0, 0, 5, time.UTC)
	v := log{At: at, Last: &at, All: []time.Time{at}, Named: map[string]time.Time{"a": at}, Text: []string{"b"}}
	v.Nested.At[1] = at
	text := func(l log) string { return fmt.Sprint(l.At, *l.Last, l.All, l.Named, l.Text, l.Nested) }
	s := state.NewStore()
	must.Get(state.Open[int, log](s, "m")).Put(1, v)
	got, _ := must.Get(state.Open[int, log](restore(t, snap(t, s, true)), "m")).Get(1)
	if text(got) != text(v) {
		t.Errorf("%s, want %s", text(got), text(v))
	}
}
