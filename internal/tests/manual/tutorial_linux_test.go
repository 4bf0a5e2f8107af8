package manual_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestTutorial types docs/guides/tutorial.md into a shell. The folder is the test's own, and its shell polls
// without a pause: then the kill often falls between the snapshots of two tasks, as a reader's may.
func TestTutorial(t *testing.T) {
	suite.System(t)
	dir := janitor.Dir(t, "askback-tutorial-")
	own := strings.NewReplacer("/tmp/orders", filepath.Join(dir, "orders"),
		"ls out | grep -q '[0-9]$'; do sleep 0.1", "compgen -G 'out/*[0-9]' >/dev/null; do :")
	// On a busy machine a run also reports which task it waits for.
	output := typeIn(t, dir, "guides/tutorial.md", "", own, regexp.MustCompile(`(?m)^(waiting|goes on) .*\n`))

	kill := regexp.MustCompile(`exit status 137\n(\d+) of (\d+) orders`).FindStringSubmatch(output)
	if kill == nil {
		t.Fatalf("the job was not killed:\n%s", output)
	}
	written, _ := strconv.Atoi(kill[1])
	if total, _ := strconv.Atoi(kill[2]); written == 0 || written >= total {
		t.Errorf("the kill was not in mid-run: %d of %d orders were written", written, total)
	}
	if story := read(t, filepath.Join(dir, "orders", "story.txt")); !strings.Contains(story, "restored") {
		t.Errorf("no task was restored:\n%s", story)
	}
}

// inWorkspace has the reader's module built in a workspace with the checkout, once its own go.mod is
// seen to suffice. Under -trimpath, Go's cache has our packages only as those of a main module.
const inWorkspace = `checkout=$PWD work=%q
go() (
	if [ "$PWD" != "$checkout" ]; then
		env go list -deps >/dev/null
		export GOWORK=$work
		[ -e "$work" ] || env go work init "$PWD" "$checkout"
	fi
	exec go "$@"
)
`

// typeIn types a page into a shell, after the preamble and with the test's own replacements, and returns
// all output. The Go block becomes main.go, and each text block is the whole output of the shell block
// before it, but for the noise.
func typeIn(t *testing.T, dir, page, preamble string, own *strings.Replacer, noise *regexp.Regexp) string {
	t.Helper()
	return typeBlocks(t, dir, blocks(read(t, filepath.Join(root, "docs", page))), preamble, own, noise)
}

// typeBlocks is typeIn for a part of a page.
func typeBlocks(t *testing.T, dir string, all []block, preamble string, own *strings.Replacer, noise *regexp.Regexp) string {
	t.Helper()
	const next = "--- next block\n"
	var script strings.Builder
	for _, b := range all {
		switch b.language {
		case "sh":
			script.WriteString(own.Replace(b.text))
		case "go":
			fmt.Fprintf(&script, "cat > main.go <<'END'\n%sEND\n", own.Replace(b.text))
		}
		script.WriteString("echo " + next)
	}
	if !nightly.Long() {
		preamble += fmt.Sprintf(inWorkspace, filepath.Join(t.TempDir(), "go.work"))
	}
	output := shell(t, dir, preamble+script.String())

	printed := strings.Split(output, next)
	for i, b := range all {
		if b.language != "text" {
			continue
		}
		got := noise.ReplaceAllString(printed[i-1], "")
		want := "^" + strings.ReplaceAll(regexp.QuoteMeta(b.text), "…", ".+") + "$"
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("line %d shows\n%sbut the commands print\n%s", b.line, b.text, got)
		}
	}
	return output
}

// shell runs a script in the root of the checkout, without a module proxy, and returns its standard
// output. The script stops at the first command that fails.
func shell(t *testing.T, dir, script string) string {
	t.Helper()
	file := func(name string) *os.File { // no pipe: a background process would keep it open
		f, err := os.Create(filepath.Join(dir, name))
		must.Do(t, err)
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	stdout, stderr := file("stdout"), file("stderr")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = root, stdout, stderr
	// Programs without symbols link faster.
	cmd.Env = append(os.Environ(), "GOPROXY=off", "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -ldflags=-s")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	must.Do(t, cmd.Start())
	err := cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // its background processes
	if err != nil {
		t.Fatalf("%v\n%s%s", err, read(t, stdout.Name()), read(t, stderr.Name()))
	}
	return read(t, stdout.Name())
}
