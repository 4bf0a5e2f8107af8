package inspect

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/tuple"
)

type blocks [][]byte

func (all blocks) Read(context.Context, []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, b := range all {
			if !yield(b, nil) {
				return
			}
		}
	}
}

func written(step savepoint.Step, f func(add func(*savepoint.Entry))) (all blocks) {
	m := &savepoint.Manifest{Steps: []savepoint.Step{step}}
	w := savepoint.NewWriter(m, savepoint.Options{Task: "a.0", Tasks: 1, MaxBlock: 1000, Put: func(b []byte) { all = append(all, b) }})
	f(w.Add)
	w.End(m)
	return all
}

// The last revision of each entry counts, also if they are more than may be remembered.
func TestRevisions(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance, want := rand.New(rand.NewPCG(seed, 0)), map[string]string{}
	all := written(savepoint.Step{Name: "w", Tasks: 1, Tables: []savepoint.Table{{Name: "slices", Form: "flat uint8", Identity: 1}},
		Settings: meaning.Step{Kind: meaning.Windows, Keys: []string{"text"}, Size: time.Second, Every: time.Second}}, func(add func(*savepoint.Entry)) {
		for range 2000 {
			key, start, value := fmt.Append(nil, "k", chance.IntN(100)), int64(chance.IntN(3)), byte(chance.Uint32())
			id := fmt.Sprintf(`"%s" %d`, key, start)
			e := savepoint.Entry{Step: "w", Table: "slices", Form: "flat uint8", Hash: tuple.Hash(key), Key: key, Notes: []int64{start * 1e9, chance.Int64()}, Value: []byte{value}}
			e.Revises = want[id] != "" || chance.IntN(2) == 0
			if want[id], e.Gone = fmt.Sprint(value), e.Revises && chance.IntN(3) == 0; e.Gone {
				delete(want, id)
			}
			add(&e)
		}
	})
	for _, most := range []int{1000, 20} {
		got := map[string]string{}
		for r, err := range Rows(t.Context(), &saved{blocks: all, most: most}, Query{Step: "w"}) {
			must.Do(t, err)
			got[fmt.Sprintf("%s %d", r.Key, r.Start.Unix())] += string(r.Value)
		}
		if !maps.Equal(got, want) {
			t.Errorf("with %d: %v, want %v", most, got, want)
		}
	}
	for r, err := range Rows(t.Context(), Saved(all[:len(all)-1]), Query{Step: "w"}) {
		if err == nil || !strings.Contains(err.Error(), "cut short") {
			t.Fatalf("a damaged savepoint yields %v, %v", r, err)
		}
	}
}

func TestWhatCannotBeDecoded(t *testing.T) {
	all := written(savepoint.Step{Name: "c", Tasks: 1, Tables: []savepoint.Table{{Name: "results", Form: "later"}}, Settings: meaning.Step{Keys: []string{"integer"}}},
		func(add func(*savepoint.Entry)) {
			add(&savepoint.Entry{Step: "c", Table: "results", Form: "later", Key: []byte{1, 2}, Value: []byte{0x1b}})
		})
	got := ""
	for r, err := range Rows(t.Context(), Saved(all), Query{Step: "c"}) {
		got += fmt.Sprintf("%s %s %s %v", r.Key, r.Value, r.Note, err)
	}
	if want := `"0x0102" "0x1b" the key is shown as bytes; only the program can read the value: it is shown as bytes <nil>`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A source ends each column of a primary key but the last with a NUL, which no command line can hold.
func TestKeysOfABaseTable(t *testing.T) {
	step := savepoint.Step{Name: "t", Tasks: 1, Tables: []savepoint.Table{{Name: "rows", Form: "flat uint8"}}, Settings: meaning.Step{Kind: meaning.BaseTable, Keys: []string{"text"}}}
	all := written(step, func(add func(*savepoint.Entry)) {
		for i, key := range []string{"1\x002", "a,b", "1"} {
			add(&savepoint.Entry{Step: "t", Table: "rows", Form: "flat uint8", Hash: tuple.Hash([]byte(key)), Key: []byte(key), Value: []byte{byte(i)}})
		}
	})
	for i, key := range []string{"1,2", "a,b", "1"} {
		got := ""
		for r, err := range Rows(t.Context(), Saved(all), Query{Step: "t", Key: &key}) {
			must.Do(t, err)
			got += string(r.Value)
		}
		if got != fmt.Sprint(i) {
			t.Errorf("key %s has %q, want %d", key, got, i)
		}
	}
}
