package surface

import (
	"fmt"
	"maps"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// A recorder keeps the errors of a test that is meant to fail.
type recorder struct {
	testing.TB
	errors []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func (r *recorder) Failed() bool { return len(r.errors) > 0 }

func (r *recorder) want(beginnings ...string) {
	r.TB.Helper()
	if !slices.EqualFunc(r.errors, beginnings, strings.HasPrefix) {
		r.TB.Errorf("errors %q, want %q", r.errors, beginnings)
	}
}

func TestListOnlyGrows(t *testing.T) {
	t.Chdir(t.TempDir())
	check := func(update bool, lines ...string) *recorder {
		r := &recorder{TB: t}
		l := New(r)
		for _, line := range lines {
			l.Add("%s", line)
		}
		l.check(update)
		return r
	}
	check(false, "b").want("new: b")
	check(true, "b").want()
	check(false, "b").want()
	check(false, "a", "b").want("new: a")
	check(true, "a", "b").want()
	check(false, "a").want("gone or changed: b")
	check(true, "a", "c").want("gone or changed: b", "new: c")
	if text, err := os.ReadFile(file); string(text) != head+"a\nb\n" {
		t.Errorf("%v: the file holds %q", err, text)
	}
}

type tree struct {
	Below []*tree `json:"below"`
}

func TestJSON(t *testing.T) {
	type inner struct {
		At time.Time `json:"at,omitzero"`
	}
	l := New(t)
	l.JSON("x", &struct {
		inner
		Plain   bool
		Skipped int                      `json:"-"`
		Quoted  uint64                   `json:"quoted,string"`
		Data    []byte                   `json:"data"`
		Waits   map[string]time.Duration `json:"waits"`
		Share   *float64                 `json:"share"`
		Tree    tree                     `json:"tree"`
	}{})
	l.Sample("y", []byte(`{"n":1}`))
	want := []string{
		"json x: .Plain boolean", "json x: .at time optional", "json x: .data base64", "json x: .quoted string",
		"json x: .share number or null", "json x: .tree object", "json x: .tree.below list",
		"json x: .tree.below[] object or null", "json x: .waits object", "json x: .waits.* nanoseconds",
		"json y: .n number",
	}
	if got := slices.Sorted(maps.Keys(l.lines)); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// What reflection would describe wrongly is an error.
func TestOpaqueJSON(t *testing.T) {
	r := &recorder{TB: t}
	New(r).JSON("x", struct {
		tree
		Raw   big.Int `json:"raw"`
		Below int     `json:"below"`
	}{})
	r.want("json x: .raw: the JSON of", `json x: : two fields are called "below"`)
}

func TestSource(t *testing.T) {
	t.Chdir(t.TempDir())
	source := "package p\ntype tree struct{ Below []*tree `json:\"below\"` }\n" +
		"type forgotten struct{ N int `json:\"n\"` }\nconst Up State = \"up\"\nconst own = \"own\"\n"
	if err := os.WriteFile("p.go", []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	r := &recorder{TB: t}
	l := New(r)
	l.Words(".")
	if !maps.Equal(l.lines, map[string]bool{`word State "up"`: true}) {
		t.Errorf("words: %v", l.lines)
	}
	l.JSON("x", tree{})
	l.Covers(".")
	r.want("p.go:3:")
}
