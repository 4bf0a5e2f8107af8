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
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// relayed is a topology that copies two partitions to a directory, and tags each record.
func relayed(dir, version string) topology.Topology {
	st := stream.New("relayed")
	in := stream.From(st, "in", connect.NewSource(func(bolt.Task) (connect.Input[string, connect.Offset], error) { return &offers{dir: dir}, nil }))
	tagged := stream.Map(in.Rebalance(), "tag", func(record string) string { return version + " " + record }).Parallel(2)
	stream.To(tagged.Global(), "out", committedIn(dir))
	return st
}

// committedIn returns a sink of one task, whose output is commits.
func committedIn(dir string) stream.Sink[string] {
	return connect.NewSink(func(task bolt.Task) (connect.Output[string, string], error) {
		if task.Alias.Index > 0 {
			return &unwritten{}, nil
		}
		return &commits{dir: dir}, nil
	}, connect.SinkOptions{})
}

// An unwritten output is that of a task which the sink has never had.
type unwritten struct{ commits }

func (*unwritten) Claim(context.Context) (string, error) { return "", nil }

const relayedEnd = 1000

// Offers is an input, and the reader of a partition. It yields as many records as the file
// "offered" has bytes; the others are its lag.
type offers struct {
	dir, name string
	at        connect.Offset
}

func (*offers) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Partitions: []connect.Partition[connect.Offset]{{Name: "a", End: relayedEnd}, {Name: "b", End: relayedEnd}}}, nil
}

func (o *offers) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[string, connect.Offset], error) {
	return &offers{o.dir, name, at}, nil
}

func (o *offers) Read(_ context.Context, into *connect.Batch[string, connect.Offset]) error {
	info, err := os.Stat(filepath.Join(o.dir, "offered"))
	if err == nil && o.at.At() < info.Size() {
		time.Sleep(time.Millisecond) // so that the kill finds records on their way
		into.Add(fmt.Sprintf("%s%d", o.name, o.at), o.at+1)
		o.at++
	}
	return err
}

// Commits is an output whose claims and commits are numbered files. Only one writer can make the next.
type commits struct {
	dir  string
	last commit
}

type commit struct {
	N        int
	Position string
	Records  []string // all so far
}

func newestCommit(dir string) (c commit) {
	if names, _ := filepath.Glob(filepath.Join(dir, "*.commit")); len(names) > 0 {
		text, _ := os.ReadFile(slices.Max(names)) // a missing record fails the test
		_ = json.Unmarshal(text, &c)
	}
	return c
}

func (o *commits) Claim(ctx context.Context) (string, error) {
	o.last = newestCommit(o.dir)
	return o.last.Position, o.Commit(ctx, nil, o.last.Position)
}

func (*commits) Encode(_ context.Context, v string) (string, error) { return v, nil }

func (o *commits) Commit(_ context.Context, records []string, position string) error {
	o.last = commit{o.last.N + 1, position, append(o.last.Records, records...)}
	text, err := json.Marshal(o.last)
	draft := filepath.Join(o.dir, fmt.Sprint(os.Getpid(), "-", time.Now().UnixNano()))
	return bolt.Outage(errors.Join(err, os.WriteFile(draft, text, 0o644), os.Link(draft, filepath.Join(o.dir, fmt.Sprintf("%06d.commit", o.last.N))), os.Remove(draft)))
}

// A source and a sink of package connect go through all that an operator does to a topology. Each
// record is committed once, and the lag is the same wherever it is shown.
func TestConnectorsOnACluster(t *testing.T) {
	suite.System(t)
	t.Parallel()
	program, dir := script(t), openDir(t)
	must.Do(t, os.Chmod(dir, 0o777))
	offer := func(n int64) {
		f, err := os.OpenFile(filepath.Join(dir, "offered"), os.O_CREATE|os.O_WRONLY, 0o644)
		must.Do(t, err)
		must.Do(t, f.Truncate(n))
		must.Do(t, f.Close())
	}
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--detection", "30s", "--dir", openDir(t))
	_, home, _ := strings.Cut(out.String(), "in a browser: ")
	home, _, _ = strings.Cut(home, "/\n")
	u := user{t, []string{"--server", address(t, out)}}
	submit := func(version string, flags ...string) {
		user{t, nil}.do(slices.Concat([]string{"submit", program, "--name", "relayed"}, flags, u.args, []string{"--", "relayed", dir, version})...)
	}
	var d view.Description
	until := func(what string, holds func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			text, err := u.try("describe", "relayed", "--json")
			if d = (view.Description{}); err == nil && json.Unmarshal([]byte(text), &d) == nil && holds() {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("waited in vain until %s: %v\n%s", what, err, text)
			}
		}
	}
	committed := func(n int) func() bool {
		return func() bool { return len(newestCommit(dir).Records) >= 2*n }
	}

	offer(100)
	submit("old", "--workers", "2")
	until("the first records are committed", committed(100))
	until("describe has the lag", func() bool {
		return slices.ContainsFunc(d.Tasks, func(its view.Task) bool { return its.Lag != nil && *its.Lag == 2*(relayedEnd-100) })
	})
	until("the metrics have it", func() bool {
		lag, _ := metricstest.Get(t, home[:strings.LastIndex(home, "/")]+"/metrics").Sum("askback_task_source_lag")
		return lag == 2*(relayedEnd-100)
	})
	until("the page has it", func() bool {
		answer, err := http.Get(home + "/topology/relayed")
		must.Do(t, err)
		defer answer.Body.Close()
		page, err := io.ReadAll(answer.Body)
		return err == nil && strings.Contains(string(page), "in is <b>1,800 of its own units</b> behind the end of its input")
	})
	u.do("rebalance", "relayed", "--parallel", "tag=3")

	offer(500)
	until("more is committed", committed(110))
	for _, w := range d.Workers {
		must.Do(t, syscall.Kill(w.PID, syscall.SIGKILL))
	}
	until("the workers have gone on", committed(500))
	submit("new", "--resume")
	u.do("deactivate", "relayed")
	offer(700)
	u.do("restart", "relayed", "in.0")
	u.do("activate", "relayed")
	until("the rest is committed", committed(700))
	if err := stop(); err != nil {
		t.Error(err)
	}

	var want []string
	for n := range 700 {
		version := map[bool]string{true: "old", false: "new"}[n < 500]
		want = append(want, fmt.Sprint(version, " a", n), fmt.Sprint(version, " b", n))
	}
	if got := newestCommit(dir).Records; !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("%d records are committed, want %d: %v", len(got), len(want), got)
	}
}
