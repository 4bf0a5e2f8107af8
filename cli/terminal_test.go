package cli

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// forged would colour the terminal, and look like the end of a good run.
const forged = "\x1b[31m\u009b\u202e\ncomplete  in 1 s"

func checkInert(t *testing.T, output string) {
	t.Helper()
	if !strings.Contains(output, "[31m") {
		t.Errorf("the text is not quoted at all:\n%q", output)
	}
	if strings.ContainsAny(output, "\x1b\u009b\u202e") || strings.Contains(output, "\ncomplete  in 1 s") {
		t.Errorf("the input controls the terminal:\n%q", output)
	}
}

func TestInputDoesNotControlTheTerminal(t *testing.T) {
	type person struct {
		Email string
		Age   int64
	}
	refuse := func(_ context.Context, p person) error { return errors.New("unknown address " + p.Email) }
	for name, c := range map[string]struct {
		file, row string
		flags     []string
	}{
		"the name of a file": {file: "a" + forged + ".csv", row: "a,none"},
		"a field":            {file: "a.csv", row: `"` + forged + `",3`},
		"a field in JSON":    {file: "a.csv", row: `"` + forged + `",3`, flags: []string{"--json"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must.Do(t, os.WriteFile(filepath.Join(dir, c.file), []byte("Email,Age\n"+c.row+"\n"), 0o600))
			p := Program{Name: "job", Build: func([]string) (topology.Topology, error) {
				top := stream.New("job")
				people := stream.From(top, "in", files.Read(format.CSV[person](), dir))
				stream.ForEach(people.Rebalance(), "check", refuse)
				return top, nil
			}}
			var output bytes.Buffer
			if exit := p.main(t.Context(), c.flags, &output, &output); exit != exitFailed {
				t.Errorf("exit status %d", exit)
			}
			checkInert(t, output.String())
		})
	}
}

func TestStoryIsInert(t *testing.T) {
	var output bytes.Buffer
	s := &story{out: &output, err: &output}
	s.warn("%s", forged)
	s.line("waiting", "%v", errors.New(forged))
	checkInert(t, output.String())
}

func TestStateKeepsItsLines(t *testing.T) {
	var output bytes.Buffer
	s := &story{out: &output}
	s.event(askback.Event{Kind: askback.StateMoves, Err: errors.New("from a\x1b\n  kept  count")})
	if got := output.String(); got != "state     from a�\n  kept  count\n" {
		t.Errorf("%q", got)
	}
}
