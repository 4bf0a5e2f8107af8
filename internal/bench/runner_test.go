package bench

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/testkit/must"
)

// testRunner fails the test if a file is left behind.
func testRunner(t *testing.T) *runner {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	t.Cleanup(func() {
		if rest, _ := os.ReadDir(tmp); len(rest) > 0 {
			t.Errorf("left behind: %v", rest)
		}
	})
	return &runner{ctx: t.Context(), progress: t.Output(), failed: map[string]string{}}
}

// Measurements take turns. A failure ends its script, and that measurement is not tried again.
func TestRounds(t *testing.T) {
	r, got := testRunner(t), ""
	must.Do(t, r.rounds(3, func(round int) (all []measurement) {
		for _, name := range []string{"a", "b"} {
			all = append(all, measurement{name: name, script: func(in *trial) {
				in.expect(name != "a" || round != 2, "wrong result")
				got += fmt.Sprint(name, round, " ")
			}})
		}
		return all
	}))
	if got += fmt.Sprint(r.failed); got != "a1 b1 b2 b3 map[a:wrong result]" {
		t.Error(got)
	}
}

// The first failure is the trial's, wherever its script waits, and no child outlives it.
func TestTrialEnds(t *testing.T) {
	dying := func(in *trial) child { return in.start(exec.Command("sh", "-c", "echo no heap >&2; exit 3"), nil) }
	for _, c := range []struct {
		want   string
		script func(*trial)
	}{
		{"<nil>", func(*trial) {}},
		{"exit status 3: no heap", func(in *trial) { dying(in).request("kill") }},
		{"exit status 3: no heap", func(in *trial) { dying(in); in.observeCounts(1).fill(1) }},
		{"no such file", func(in *trial) { in.start(exec.Command(filepath.Join(in.dir, "missing")), nil) }},
		{"waited 1ms for rain", func(in *trial) { in.poll("rain", time.Millisecond, time.Millisecond, func() bool { return false }) }},
	} {
		var echo child
		err := testRunner(t).try(measurement{script: func(in *trial) {
			echo = in.start(exec.Command("cat"), nil)
			in.expect(echo.request("a", 1) == "a 1", "no echo")
			c.script(in)
		}})
		if _, running := <-echo.Lines; running || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v, want %s", err, c.want)
		}
	}
	err := testRunner(t).try(measurement{limit: time.Millisecond, script: func(in *trial) { in.sleep(time.Hour) }})
	if !strings.Contains(fmt.Sprint(err), "not ended within 1ms") {
		t.Error(err)
	}
}

// A benchmark that fails does not stop the next, whose tables are Markdown.
func TestMarkdown(t *testing.T) {
	t.Chdir(t.TempDir())
	must.Do(t, os.WriteFile("state.json", []byte(`{"settings":{"budget_bytes":1},"measurements":[
		{"series":"memory","keys":1000000,"commit":"abc","recoveries":[{"caught_up_ms":100},{"caught_up_ms":300}]},
		{"series":"disk","keys":1000,"skipped":"a|b\nc"}]}`), 0o644))
	var out strings.Builder
	c := markdownCommand()
	c.SetOut(&out)
	c.SetContext(t.Context())
	if err := c.RunE(c, []string{"life --rounds 0", "state --series none --json-file state.json"}); !errors.Is(err, daemon.ErrUsage) {
		t.Error(err)
	}
	for _, want := range []string{
		"## `askback bench state --series none --json-file state.json`\n\n| series | size |", " |\n|---|---|---|---|---|---|---|\n| memory | 1 M keys |",
		"| skipped: a\\|b |\n\n", "| 200 | 100 to 300 | 2 |\n", "commit abc.",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
}
