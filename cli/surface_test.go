package cli

import (
	"errors"
	"flag"
	"io"
	"testing"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/surface"
	"github.com/askback/askback/topology"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

// Think twice before you record a flag of every program: a program that has its own flag of that
// name no longer starts.
func TestSurface(t *testing.T) {
	l := surface.New(t)
	l.Flags("PROGRAM", new(line).withVersion(new(line).ours(), newFlagSet()))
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
	l.JSON("PROGRAM submit", view.Topology{})
	l.Covers(".")
	l.Check()
}
