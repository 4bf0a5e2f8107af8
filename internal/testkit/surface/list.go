// Package surface keeps, for tests, the lists of what scripts and other processes rely on:
// commands, flags, exit statuses, routes, metrics and JSON fields. A list may only grow.
//
// A package's TestSurface derives the lines from its code, and compares them with the package's
// testdata/surface.list:
//
//	l := surface.New(t)
//	l.Flags("wordcount", flags)
//	l.JSON("wordcount --json", Outcome{})
//	l.Check()
//
// A line states one fact. The lines of JSON name paths, not Go types, so types can be renamed.
package surface

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

const (
	file = "testdata/surface.list"
	head = "# Users rely on each line: never change or remove one. TestSurface adds lines with -update.\n"
)

// A List collects the lines that the code has today.
type List struct {
	t       testing.TB
	lines   map[string]bool
	structs map[string]bool // that JSON has visited, by identity
}

// New returns an empty list.
func New(t testing.TB) *List {
	return &List{t: t, lines: map[string]bool{}, structs: map[string]bool{}}
}

// Add adds one line.
func (l *List) Add(format string, args ...any) { l.lines[fmt.Sprintf(format, args...)] = true }

// Flags adds the name and the type of each flag of a command.
func (l *List) Flags(command string, flags *flag.FlagSet) {
	flags.VisitAll(func(f *flag.Flag) {
		kind := "value"
		if g, ok := f.Value.(flag.Getter); ok {
			kind = fmt.Sprintf("%T", g.Get())
		}
		l.Add("flag %s --%s %s", command, f.Name, kind)
	})
}

// Check fails the test for each recorded line that the list lacks, and for each line that is not
// recorded. With -update it records the new lines instead. It never removes one.
//
// The test's package declares that flag: many have it for other files, and a second declaration
// here would panic.
func (l *List) Check() {
	l.t.Helper()
	update := flag.Lookup("update")
	if update == nil {
		l.t.Fatal(`the tests of this package lack -update: add var _ = flag.Bool("update", false, "…")`)
	}
	l.check(update.Value.String() == "true")
}

func (l *List) check(update bool) {
	l.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.t.Fatal(err)
	}
	all := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		all[line] = true
		if !l.lines[line] {
			l.t.Errorf("gone or changed: %s\n\tWhat %s lists keeps working in every later release: "+
				"restore it, and add the new form beside it.", line, file)
		}
	}
	// A test that has failed records nothing: the new half of a rename would stay for ever.
	record, recorded := update && !l.t.Failed(), len(all)
	for _, line := range slices.Sorted(maps.Keys(l.lines)) {
		if !all[line] && !record {
			l.t.Errorf("new: %s\n\tIf it is to stay for ever, record it: "+
				"go test -run %s -update, in this package.", line, l.t.Name())
		}
		all[line] = true
	}
	if record && len(all) > recorded {
		// Sorted, so that lines which two branches add seldom meet.
		text := head + strings.Join(slices.Sorted(maps.Keys(all)), "\n") + "\n"
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		must.Do(l.t, errors.Join(err, os.WriteFile(file, []byte(text), 0o644)))
	}
}
