package api

import (
	"go/types"
	"strings"
	"testing"
)

// example is a module in the form of a release's file.
const example = divider + module + `/internal/in
package in
type Exposed struct{ N int; hidden Hidden }
type Hidden struct{ M int }
` + divider + module + `/gen
package gen
type Source[T any] interface{ Next() T }
` + divider + module + `/pub
package pub
import "` + module + `/gen"
import "` + module + `/internal/in"
const Third = 1.0 / 3
type Alias = in.Exposed
type Key struct{ id int }
type Number interface{ ~int | ~float64 }
type Open interface{ Do() }
type Sealed interface{ seal(in.Hidden) }
type result struct{ Count int }
func (Key) seal(in.Hidden)
func Lines() gen.Source[string]
func Map[T any](in T) T {}
func Run(n int) result
`

// Each kind of incompatible change is found, and additions and inner changes are not.
func TestChanges(t *testing.T) {
	var public []*types.Package
	source := parse(example, nil)
	for _, name := range []string{"/gen", "/pub"} {
		p, err := source.Import(module + name)
		if err != nil {
			t.Fatal(err)
		}
		public = append(public, p)
	}
	recorded := describe(public)
	for _, c := range []struct{ old, new, want string }{
		{"func Run", "func Start", "Run: removed"},
		{"(n int)", "(n int, more ...int)", "Run: changed"},
		{"/pub\npackage", "/other\npackage", "/pub: removed"},
		{"Do()", "Do(); Undo()", "Open.Undo: added"},
		{"N int", "N string", "Exposed.N: changed"},
		{"Count int", "Total int", "result.Count: removed"},
		{"id int", "id []int", "Key: old is comparable, new is not"},
		{"func (Key) seal(in.Hidden)", "", "Key: no longer implements Sealed"},
		{"1.0 / 3", "0.3", "Third: value changed"},
		{"Source[string]", "Source[[]byte]", "Lines: type arguments"},
		{"Map[T any]", "Map[T comparable]", "Map: type arguments"},
		{"~int | ~float64", "~int", "Number: type arguments"},

		{"func Run", "func Start()\nfunc Run", ""},
		{"N int", "N, More int", ""},
		{"M int", "Other string", ""},
		{"id int", "name string", ""},
		{"[T any](in T) T", "[V interface{}](v V) V", ""},
	} {
		changes, err := incompatible(recorded, parse(strings.Replace(example, c.old, c.new, 1), nil))
		got := strings.Join(changes, "\n")
		if err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q for %q: got %q, %v; want %q", c.new, c.old, got, err, c.want)
		}
	}
}
