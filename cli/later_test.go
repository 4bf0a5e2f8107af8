package cli

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

// A program of release 0.1 may have a flag of any name that 0.1 did not take, and must still start.
func TestLaterFlagsGiveWay(t *testing.T) {
	taken := strings.Fields(`server keep dir strategy durability transport kill seed env secret-file
		secret-env http replay task-log json plan dot`)
	new(line).withLater(new(line).ours(), newFlagSet()).VisitAll(func(f *flag.Flag) {
		if slices.Contains(taken, f.Name) {
			return
		}
		var got string
		p := Program{Flags: func(own *flag.FlagSet) { own.StringVar(&got, f.Name, "", "") }}
		if _, err := p.parse([]string{"--" + f.Name, "mine"}); err != nil || got != "mine" {
			t.Errorf("a program's own --%s gets %q, %v: declare ours in later", f.Name, got, err)
		}
		if l, err := p.parse([]string{"--" + f.Name, "mine"}); err == nil && l.given[f.Name] {
			t.Errorf("a program's own --%s counts as ours too", f.Name)
		}
		var help strings.Builder
		if err := p.help(&help, true); err != nil || strings.Count(help.String(), "\n  --"+f.Name+" ") != 1 {
			t.Errorf("the help of a program with its own --%s does not list it once: %v\n%s", f.Name, err, &help)
		}
	})
}

func TestLaterFlagsAreRead(t *testing.T) {
	p := Program{Flags: func(own *flag.FlagSet) { own.String("version", "", "") }}
	l, err := p.parse([]string{"--dir", "store", "--drain", "--version", "7"})
	if err != nil || !l.drain || !l.given["drain"] || l.version {
		t.Errorf("--drain beside a program's own --version is read as %+v, %v", l, err)
	}
}
