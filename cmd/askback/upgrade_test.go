package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/localkey"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// tallyKey is the partition of a record and its last digit.
func tallyKey(record string) string { return record[:1] + record[len(record)-1:] }

// A tally numbers the records of each key.
type tally struct {
	version string
	counts  *stream.State[string, int]
}

func (p *tally) Open(c *stream.Context) (err error) {
	if task := c.Task(); p.version == "bad" && task.Incarnation > 1 { // not in the check before the upgrade
		return errors.New("too hard")
	}
	p.counts, err = stream.OpenState[string, int](c, "counts")
	return err
}

func (p *tally) on(_ *stream.Context, record string, out func(string)) error {
	n := p.counts.At(tallyKey(record))
	*n++
	out(fmt.Sprint(p.version, " ", record, " ", *n))
	return nil
}

// tallied is relayed with keyed state, in a step that version "new" calls otherwise. Version "more" adds a count.
func tallied(dir, version string) topology.Topology {
	st, step := stream.New("tallied"), map[bool]string{false: "count", true: "tally"}[version == "new"]
	in := stream.From(st, "in", connect.NewSource(func(bolt.Task) (connect.Input[string, connect.Offset], error) { return &offers{dir: dir}, nil }))
	counted := stream.Process(step, func() *tally { return &tally{version: version} }, stream.OnKeyed(stream.KeyBy(in, tallyKey), (*tally).on)).Parallel(2)
	if version == "more" {
		stream.KeyBy(in, func(record string) string { return record[:1] }).Count("seen").Parallel(2)
	}
	stream.To(counted.Global(), "out", committedIn(dir))
	return st
}

// A topology is saved, rescaled, upgraded, rolled back, and moved by a file. Each record is committed once, with its number.
func TestStateMoves(t *testing.T) {
	suite.System(t)
	t.Parallel()
	program, dir, files := script(t), openDir(t), t.TempDir()
	must.Do(t, os.Chmod(dir, 0o777))
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--detection", "30s", "--dir", openDir(t))
	u := user{t, []string{"--server", address(t, out)}}
	with := func(version string) user { return user{t, append(slices.Clone(u.args), "--", "tallied", dir, version)} }
	until := func(what string, holds func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("waited in vain until %s:\n%s%s", what, u.do("describe", "tallied"), u.do("explain", "tallied"))
			}
		}
	}
	var want []string
	offer := func(version string) {
		for range 30 {
			n := len(want) / 2
			want = append(want, fmt.Sprint(version, " a", n, " ", n/10+1), fmt.Sprint(version, " b", n, " ", n/10+1))
		}
		must.Do(t, os.WriteFile(filepath.Join(dir, "next"), make([]byte, len(want)/2), 0o644))
		must.Do(t, os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "offered")))
	}
	committed := func() {
		t.Helper()
		until("all is committed", func() bool { return len(newestCommit(dir).Records) >= len(want) })
	}
	says := func(who user, status int, texts []string, args ...string) {
		t.Helper()
		got, err := who.try(args...)
		t.Logf("askback %s\n%s%v", strings.Join(args, " "), got, err)
		if got += fmt.Sprint(err); exitStatus(err) != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
			t.Fatalf("status %d, want %d and %q\n%s", exitStatus(err), status, texts, u.do("explain", "tallied"))
		}
	}

	offer("old")
	with("old").do("submit", program, "--name", "tallied", "--workers", "2")
	committed()
	early, last := filepath.Join(files, "early"), filepath.Join(files, "last")
	says(u, 0, []string{"tallied goes on"}, "savepoint", "tallied", early)
	says(u, exitError, []string{"take another name"}, "savepoint", "tallied", early)
	says(u, 0, []string{"is whole", "count", "  position\n"}, "savepoint", "--check", early)
	_, page, _ := strings.Cut(out.String(), "in a browser: ")
	download := must.Get(http.PostForm(strings.Fields(page)[0]+"do/savepoint/tallied", nil))
	must.Do(t, errors.Join(os.WriteFile(early, must.Get(io.ReadAll(download.Body)), 0o600), download.Body.Close()))
	says(u, 0, []string{"is whole"}, "savepoint", "--check", early)

	offer("old")
	says(u, 0, []string{"5 tasks, after a pause"}, "rebalance", "tallied", "--parallel", "count=3")
	committed()
	says(with("new"), exitConflict, []string{"refused", "--rename-state"}, "upgrade", "tallied", program)
	says(with("new"), 0, []string{"renamed", "tally keeps the 3 tasks"}, "upgrade", "tallied", program, "--rename-state", "count=tally", "--dry-run")
	says(with("new"), 0, []string{"after a pause", "askback rollback"}, "upgrade", "tallied", program, "--rename-state", "count=tally")
	offer("new")
	committed()
	u.do("rebalance", "tallied", "--parallel", "tally=2")
	says(u, exitConflict, []string{"undoes the rescales"}, "rollback", "tallied", "--drop-state", "unknown")
	says(u, 0, []string{"2 -> 3 tasks", "tallied has program"}, "rollback", "tallied")
	offer("old")
	committed()
	says(with("bad"), exitConflict, []string{"goes on as it was", "too hard"}, "upgrade", "tallied", program)
	offer("old")
	committed()
	says(u, 0, []string{"rescale", "upgrade", "rollback", "FAILED", early}, "describe", "tallied")

	// The workers remember the rename, and carry dormant state through other moves.
	says(with("more"), 0, []string{"added"}, "upgrade", "tallied", program)
	offer("more")
	committed()
	says(u, 0, []string{"dormant seen"}, "rollback", "tallied")
	says(with("new"), 0, []string{"from count", "dormant"}, "upgrade", "tallied", program)
	offer("new")
	committed()
	says(u, 0, []string{"seen", "dormant"}, "state", "tallied")
	says(u, 0, []string{"from tally"}, "rollback", "tallied")
	says(with("more"), 0, []string{"lack the input"}, "upgrade", "tallied", program)
	says(u, 0, []string{`"value":30`}, "state", "tallied", "seen", "a", "--json")
	says(with("old"), 0, []string{"dropped"}, "upgrade", "tallied", program, "--drop-state", "seen")

	backups := filepath.Join(files, "backups")
	lines, interrupt := begin(t, `"removed"`, append([]string{"savepoint", "tallied", backups, "--every", "1ms", "--keep", "1", "--json", "--timeout", "30s"}, u.args...)...)
	var first view.Savepoint
	if err := interrupt(); err != nil || json.NewDecoder(strings.NewReader(lines.String())).Decode(&first) != nil || len(first.Steps) != 3 {
		t.Errorf("the schedule: %v\n%s", err, lines)
	}
	if left := must.Get(os.ReadDir(backups)); len(left) != 1 || left[0].Name() == filepath.Base(first.File) {
		t.Errorf("the schedule has left %v", left)
	}
	until("the interrupted savepoint has ended", func() bool { return jsonOf[view.Description](u, "describe", "tallied").Topology.Handover == nil })
	c := must.Get(client.Dial(client.Options{Connection: natscluster.Connection{Servers: address(t, out)}, Timeout: time.Minute}))
	defer c.Close()
	half, ctrlC := context.WithCancel(t.Context())
	defer ctrlC()
	if _, _, err := c.Savepoint(half, client.Saving{Name: "tallied", File: savepoint.File(last), Doing: func(string) { ctrlC() }}); exitStatus(err) != exitInterrupted {
		t.Errorf("an interrupted savepoint: %v", err)
	}
	until("it is listed as failed", func() bool {
		top := jsonOf[view.Description](u, "describe", "tallied").Topology
		h := top.Handovers[len(top.Handovers)-1]
		return h.Detail == last && strings.Contains(h.Failed, "interrupted")
	})

	says(u, 0, []string{"is stopped"}, "savepoint", "tallied", last, "--stop")
	offer("moved")
	says(with("moved"), exitConflict, []string{"exists"}, "submit", program, "--name", "tallied", "--from", last)
	u.do("kill", "tallied", "--wait", "0s")
	whole := must.Get(os.ReadFile(last))
	must.Do(t, os.WriteFile(early, whole[:len(whole)-1], 0o600))
	says(with("moved"), exitError, []string{"damaged"}, "submit", program, "--name", "tallied", "--from", early)
	says(with("moved"), 0, []string{"3 -> 2", "4 tasks"}, "submit", program, "--name", "tallied", "--from", last)
	committed()

	_, interrupt = begin(t, "; removed", append([]string{"savepoint", "tallied", backups, "--every", "1ms", "--keep", "1", "--timeout", "30s"}, u.args...)...)
	if err := interrupt(); err != nil || len(must.Get(os.ReadDir(backups))) != 2 {
		t.Errorf("the schedules of two histories have left %v: %v", must.Get(os.ReadDir(backups)), err)
	}

	nc := must.Get(nats.Connect(address(t, out), localkey.Auto))
	defer nc.Close()
	until("at most the restore point and the interrupted savepoint are left", func() bool { return len(must.Get(natsstore.List(t.Context(), nc, natsstore.Name{}))) <= 2 })
	must.Do(t, stop())
	if got := newestCommit(dir).Records; !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("%d records are committed, want %d: %v", len(got), len(want), got)
	}
}
