package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/localkey"
)

type onWrite func(text string)

func (f onWrite) Write(b []byte) (int, error) {
	f(string(b))
	return len(b), nil
}

// A topology goes back to its restore point, with its own program and another. Records come again
// with the numbers that they had.
func TestRestore(t *testing.T) {
	suite.System(t)
	t.Parallel()
	program, dir := script(t), openDir(t)
	must.Do(t, os.Chmod(dir, 0o777))
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--detection", "30s", "--dir", openDir(t))
	u := user{t, []string{"--server", address(t, out)}}
	with := func(version string) user {
		every := map[bool]string{true: "1ms", false: "1h"}[version == "pointed"]
		return user{t, append(slices.Clone(u.args), "--", "--restore-point-every", every, "tallied", dir, version)}
	}
	until := func(what string, holds func() bool) {
		t.Helper()
		if !suite.Eventually(20*time.Millisecond, holds) {
			t.Fatalf("waited in vain until %s:\n%s%s%v", what, u.do("describe", "tallied"), u.do("explain", "tallied"), newestCommit(dir).Records)
		}
	}
	offer := func(n int) {
		must.Do(t, os.WriteFile(filepath.Join(dir, "next"), make([]byte, n), 0o644))
		must.Do(t, os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "offered")))
	}
	committed := func(record string, times int) {
		t.Helper()
		until(record+" is committed", func() bool { return strings.Count(fmt.Sprint(newestCommit(dir).Records), record) == times })
	}

	offer(10)
	with("first").do("submit", program, "--name", "tallied", "--workers", "2")
	committed("first a9 1", 1)
	got := with("pointed").do("restore", "tallied", program)
	for _, want := range []string{"the job's start, with no state", "begins as a new source", "is written again"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in\n%s", want, got)
		}
	}
	committed("pointed a9 1", 1)
	until("it has taken a restore point", func() bool {
		d := jsonOf[view.Description](u, "describe", "tallied").Topology
		return d.RestorePointAt.After(d.SubmittedAt)
	})
	u.do("deactivate", "tallied")
	with("new").do("restore", "tallied", program, "--rename-state", "count=tally")
	offer(20)
	u.do("activate", "tallied")
	committed("new a19 2", 1)

	if got := u.do("restore", "tallied", "--dry-run"); !strings.Contains(got, "is written again") || !strings.Contains(got, "nothing has changed") {
		t.Errorf("a dry run prints\n%s", got)
	}
	instance := func() string { return fmt.Sprint(jsonOf[view.Description](u, "describe", "tallied").Topology.Instance) }
	before, warned, c := instance(), false, root()
	c.SetArgs(append([]string{"restore", "tallied", "--timeout", "30s"}, u.args...))
	c.SetErr(io.Discard)
	c.SetOut(onWrite(func(text string) {
		warned = warned || strings.Contains(text, "is written again") && instance() == before
	}))
	if must.Do(t, daemon.Execute(t.Context(), c)); !warned || instance() == before {
		t.Errorf("told before the restore: %v; instance %s, then %s", warned, before, instance())
	}
	committed("new a19 2", 2)
	with("old").do("restore", "tallied", program) // it has the names of the point, not those of the rename
	committed("old a19 2", 1)

	nc := must.Get(nats.Connect(address(t, out), localkey.Auto))
	defer nc.Close()
	until("one small store is left", func() bool {
		all := must.Get(natsstore.List(t.Context(), nc, natsstore.Name{}))
		return len(all) == 1 && all[0].Room < 2<<20
	})
	must.Do(t, stop())
}
