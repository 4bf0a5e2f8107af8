package files

import (
	"encoding/hex"
	"os"
	"slices"
	"testing"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// Under the first rules the source emits what release 0.1 did. Under the latest it resumes from each of these
// positions: with a file that is begun as it was begun, and with the others by their content.
func TestFirstRules(t *testing.T) {
	t.Chdir(t.TempDir())
	put(t, "in", "a", "\uFEFFa\nb\n")
	put(t, "in", "b", "\xff\xfec\x00\n\x00d\x00")
	put(t, "in", "c.gz", "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x7b\xbf\x7b\x7f\x2a\x57\x1a\x00\x11\x4a\xf4\x64\x06\x00\x00\x00")
	must.Do(t, os.Symlink("a", "in/d"))
	put(t, "in", "e", "g\rh\r")
	first := []string{"\uFEFFa", "b", "\xff\xfec\x00", "\x00d\x00", "\uFEFFe", "f", "\uFEFFa", "b", "g\rh"}
	latest := [][]string{{"a", "b"}, {"c", "d"}, {"e", "f"}, {"a", "b"}, {"g", "h"}} // the list stays, with its link
	positions := []string{                                                           // of release 0.1: at the start, and after each line
		"01017d26ecdf04cccdfe053400c3bdf69eb975b3260000",
		"01017d26ecdf04cccdfe053400c3bdf69eb975b3260501",
		"01017d26ecdf04cccdfe053400c3bdf69eb975b3260702",
		"01017d26ecdf04cccdfe0534016f0659c2c6b374e70501",
		"01017d26ecdf04cccdfe0534016f0659c2c6b374e70802",
		"01017d26ecdf04cccdfe0534021a5a3054682d8f160501",
		"01017d26ecdf04cccdfe0534021a5a3054682d8f160602",
		"01017d26ecdf04cccdfe0534031f098d1574f320050501",
		"01017d26ecdf04cccdfe0534031f098d1574f320050702",
		"01017d26ecdf04cccdfe053404a454618f80935d240401",
	}

	ctx := bolttest.NewContext("lines", 0, 1)
	ctx.Who.Rules = int(rules.First)
	under := func() *rowReader {
		s := newRowReader(lineByLine("in"))
		must.Do(t, s.Open(ctx))
		t.Cleanup(func() { must.Do(t, s.Close()) })
		return s
	}
	s := under()
	for n, position := range positions {
		at := must.Get(hex.DecodeString(position))
		own := s.Position(nil)
		for lines := []string(nil); len(lines) == 0 && n < len(first); {
			lines = must.Get(next(t, s))
		}
		begun := (n + 1) / 2 // files
		want := slices.Concat(first[n:min(2*begun, len(first))], slices.Concat(latest[begun:]...))
		for _, at := range [][]byte{at, own} {
			old := under()
			must.Do(t, old.Seek(at))
			expect(t, all(t, old), first[n:]...)
		}
		later := opened(t, Spout("in"), 0, 1)
		must.Do(t, later.Seek(at))
		expect(t, all(t, sought(t, Spout("in"), later)), want...)
	}
}
