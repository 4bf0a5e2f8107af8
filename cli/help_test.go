package cli

import (
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/topology"
)

var update = flag.Bool("update", false, "write docs/flags.md")

// helpOf returns what a program prints for arguments that ask for help.
func helpOf(t *testing.T, p Program, args ...string) string {
	t.Helper()
	p.Build = func([]string) (topology.Topology, error) { return nil, io.ErrUnexpectedEOF }
	var out strings.Builder
	status := p.main(t.Context(), args, &out, &out)
	if status != 0 {
		t.Fatalf("%v: exit status %d:\n%s", args, status, &out)
	}
	return out.String()
}

func TestHelpIsShort(t *testing.T) {
	help := helpOf(t, Program{}, "--help")
	shown := strings.Count(help, "\n  --")
	if shown < 10 || shown > 14 || !strings.Contains(help, "--help-all") {
		t.Errorf("the help has %d flags; want about twelve, and the way to the others:\n%s", shown, help)
	}
}

// Like --help, --help-all does not check the other flags, and reads no secret.
func TestHelpAllListsEachFlagOnce(t *testing.T) {
	help := helpOf(t, Program{}, "--kill=-1", "--secret-file=a=missing", "--help-all")
	help = strings.ReplaceAll(help, "\n", " \n")
	l := new(line)
	l.ours(newFlagSet()).VisitAll(func(f *flag.Flag) {
		times := strings.Count(help, "\n  --"+f.Name+" ")
		if times != 1 {
			t.Errorf("--%s is listed %d times: put it into one of flagGroups", f.Name, times)
		}
	})
}

func TestFlagsPage(t *testing.T) {
	const path = "../docs/flags.md"
	p := Program{Name: "job"}
	want := "# The flags of a job\n\n" +
		"Each program that uses package `cli` has these flags. This page is generated from its help.\n\n" +
		"```\n$ job --help-all\n" + helpOf(t, p, "--help-all") + "```\n\n" +
		"`job submit --help` lists the flags that submit the program to a cluster.\n"
	if *update {
		must.Do(t, os.WriteFile(path, []byte(want), 0o644))
	}
	if string(must.Get(os.ReadFile(path))) != want {
		t.Error("docs/flags.md is out of date: run go test ./cli -run TestFlagsPage -update")
	}
}
