package clustertest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

const (
	guide        = "docs/guides/cluster.md"
	guideSection = "## Three nodes with TLS"
	guideDir     = "/tmp/askback" // where the page has everything
)

// TestGuide types docs/guides/cluster.md into a shell, in a directory and with ports of the test's own. The
// page ends with a comparison of the counts, so a shell that ends well has counted right.
func TestGuide(t *testing.T) {
	suite.System(t)
	t.Parallel()
	root, err := filepath.Abs(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, guide))
	if err != nil {
		t.Fatal(err)
	}
	dir := janitor.Dir(t, "askback-guide-")
	janitor.After(t, reap, dir)
	// The page's "go build" links no program that is there and up to date.
	must.Do(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	for _, name := range []string{"askback", "nimbus", "supervisor", "wordcount"} {
		must.Do(t, os.Link(filepath.Join(programs(t), name), filepath.Join(dir, "bin", name)))
	}

	script := strings.ReplaceAll(shellBlocks(string(page), guideSection), guideDir, dir)
	var ports []string
	for _, port := range []string{":4222", ":4223", ":4224", ":6222", ":6223", ":6224"} {
		ports = append(ports, port, ":"+strconv.Itoa(natstest.FreePort(t)))
	}
	script = strings.NewReplacer(ports...).Replace(script) // all at once: a port may look like the beginning of another
	for _, promised := range []string{"auth init", "submit", "kill -9", "cmp - want", "-rate 100000 ", "GOROOT)/src/"} {
		if !strings.Contains(script, promised) {
			t.Fatalf("%s, section %q, does not contain %q any more", guide, guideSection, promised)
		}
	}
	if !nightly.Long() { // a twenty-fifth of the text, in the same time
		script = strings.NewReplacer("-rate 100000 ", "-rate 4000 ", "GOROOT)/src/", "GOROOT)/src/net/").Replace(script)
	}
	// Nimbus reads the whole program before it answers, which takes long beside other clusters.
	script = strings.ReplaceAll(script, "askback submit ", "askback submit --timeout 60s ")
	output := bash(t, root, script)
	for _, want := range []string{"recovered", "worker-adopted", "the counts are right"} {
		if !strings.Contains(output, want) {
			t.Errorf("the guide's commands have not printed %q:\n%s", want, output)
		}
	}
}

// bash runs a script that stops at the first command that fails, and returns what it has printed.
func bash(t *testing.T, dir, script string) string {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "out")) // no pipe: background processes would keep it open
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = out.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" "+stripped)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL} // a group, with what it starts
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err = cmd.Run()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // its background processes
	output, _ := os.ReadFile(out.Name())
	if err != nil {
		// The page's commands wait five seconds, which a busy machine can exceed.
		if text := string(output); strings.Contains(text, "no nimbus answered") && !strings.Contains(text, "b/0") {
			suite.OutOfTime(t, "the guide's cluster has not answered before its topology ran: %v\n%s", err, output)
		}
		t.Fatalf("the guide's commands: %v\n%s", err, output)
	}
	return string(output)
}

// shellBlocks returns what is between "```sh" and "```" in a section of a page.
func shellBlocks(page, section string) string {
	_, rest, _ := strings.Cut(page, "\n"+section+"\n")
	rest, _, _ = strings.Cut(rest, "\n## ")
	var script strings.Builder
	inside := false
	for line := range strings.Lines(rest) {
		switch fence := strings.TrimSpace(line); {
		case fence == "```sh":
			inside = true
		case fence == "```":
			inside = false
		case inside:
			script.WriteString(line)
		}
	}
	return script.String()
}

// reap is the script that ends all processes whose program is in the directory $1. Workers are in
// no process group of ours.
const reap = `
gone() {
	pids=$(find /proc/[0-9]*/exe -lname "$1/*" 2>/dev/null | cut -d/ -f3)
	[ -z "$pids" ] || { kill -KILL $pids; false; }
}
retry gone "$1"`
