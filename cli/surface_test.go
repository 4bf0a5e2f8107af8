package cli

import (
	"errors"
	"flag"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/surface"
	"github.com/askback/askback/topology"
)

var update = flag.Bool("update", false, "add new lines to testdata/surface.list, and write docs/flags.md")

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

func TestSurface(t *testing.T) {
	l := surface.New(t)
	l.Flags("PROGRAM", new(line).withLater(new(line).ours(), newFlagSet()))
	l.Flags("PROGRAM submit", new(submission).flags(""))

	for _, name := range []string{
		client.ServerVariable, client.CredsVariable, client.CAVariable, client.PrefixVariable, client.SecretsKeyVariable,
	} {
		t.Setenv(name, name)
		s := submission{conn: client.FromEnvironment()}
		s.flags("").VisitAll(func(f *flag.Flag) {
			if f.DefValue == name {
				l.Add("variable %s sets PROGRAM submit --%s", name, f.Name)
			}
		})
	}

	exit := func(meaning string, err error, args ...string) {
		p := Program{Build: func([]string) (topology.Topology, error) { return nil, err }}
		l.Add("exit PROGRAM: %s: %d", meaning, p.main(t.Context(), args, io.Discard, io.Discard))
	}
	exit("--help", nil, "--help")
	exit("--version", nil, "--version")
	exit("-h", nil, "-h")
	exit("submit --workers 1 --help", nil, "submit", "--workers", "1", "--help")
	exit("wrong command line", nil, "--no-such-flag")
	exit("wrong command line of submit", nil, "submit", "--no-such-flag")
	exit("failed", errors.New("failed"))
	exit("interrupted", errInterrupted)

	l.JSON("PROGRAM", result{})
	l.JSON("PROGRAM --replay", replayResult{})
	l.JSON("PROGRAM --keep-program", record{})
	l.JSON("PROGRAM submit", view.Topology{})
	l.Covers(".")
	l.Check()
}
