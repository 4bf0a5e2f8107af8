package savepoint

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

type emptying struct{}

func (emptying) Entry(int, *Entry) (bool, error) { return false, nil }
func (emptying) Add(func(int, *Entry)) error     { return nil }
func (emptying) Table(*Table, bool)              {}

func TestRewriteKeepsWhatItDoesNotKnow(t *testing.T) {
	const members = `"id":"old","later":18446744073709551615,"steps":[{"name":"a","tasks":1,"later":2,"tables":[{"name":"t","later":3}]}]`
	store := new(Memory)
	w := Writer{Options: Options{MaxBlock: 50, Put: func(b []byte) { must.Do(t, store.Put(t.Context(), b)) }}, lanes: map[string]*laneOut{}}
	w.note(json.RawMessage(`{"task":"a.0","tasks":1,` + members + `}`))
	w.Add(&Entry{Step: "a", Table: "t", Value: []byte("deleted")})
	w.Add(&Entry{Step: "a lane", Table: "t", Value: []byte("kept")})
	w.Flush()
	w.note(json.RawMessage(`{"blocks":{"a":1,"a lane":1},` + members + `}`))
	var all []byte
	must.Get(Copy(t.Context(), Rewrite{store, "new", map[string]Editor{"a": emptying{}}}, func(_ context.Context, b []byte) error {
		all = append(all, b...)
		return nil
	}))
	for text, want := range map[string]int{`"later":18446744073709551615`: 2, `"later":2`: 2, `"later":3`: 2, `"id":"new"`: 2, `"a lane":1`: 1, "kept": 1, "deleted": 0} {
		if n := bytes.Count(all, []byte(text)); n != want {
			t.Errorf("%s is there %d times, want %d", text, n, want)
		}
	}
}
