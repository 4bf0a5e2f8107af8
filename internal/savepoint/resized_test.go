package savepoint

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

func TestResizedHasTheSameEntries(t *testing.T) {
	var store Memory
	twice := func(block []byte) {
		must.Do(t, store.Put(t.Context(), block))
		must.Do(t, store.Put(t.Context(), block))
	}
	for task, step := range []string{"a", "b"} {
		m := &Manifest{ID: "id", Steps: []Step{{Name: step, Tasks: 1, Semantics: string(bytes.Repeat([]byte("s"), 3000))}}}
		w := NewWriter(m, Options{Task: step + ".0", Number: task, Tasks: 2, Put: twice})
		for n := range 300 {
			w.Add(&Entry{Step: step, Table: "t", Key: []byte{byte(n)}, Value: bytes.Repeat([]byte{byte(n)}, 7*n)})
		}
		w.Add(&Entry{Step: FlightLane, Table: "f"})
		w.End(m)
	}
	read := func(from Blocks) (all []string) {
		r := Reader{OnEntry: func(e *Entry) error {
			all = append(all, fmt.Sprint(*e))
			return nil
		}}
		must.Do(t, r.Read(t.Context(), from))
		return append(all, fmt.Sprint(r.Manifest))
	}
	const most = 1000
	for block, err := range Resized(&store, most).Read(t.Context(), nil) {
		if err != nil || len(block) > most {
			t.Fatalf("a block of %d bytes, %v", len(block), err)
		}
	}
	if got, want := read(Resized(&store, most)), read(&store); !slices.Equal(got, want) {
		t.Errorf("%d entries and a manifest differ from the %d of the original", len(got)-1, len(want)-1)
	}
}
