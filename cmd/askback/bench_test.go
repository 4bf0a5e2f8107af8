package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// byName are the programs that a copy of the test binary is under another name.
var byName = map[string]func(){}

// TestMain lets the test binary be the processes that bench starts, and a topology program.
func TestMain(m *testing.M) {
	if program := byName[filepath.Base(os.Args[0])]; program != nil && !askback.InCluster() {
		program()
		return
	}
	if len(os.Args) > 1 && (strings.HasPrefix(os.Args[1], "bench-") || os.Args[1] == "dev") {
		main()
		return
	}
	if askback.InCluster() {
		if len(os.Args) > 2 && os.Args[1] == interpret {
			os.Args = os.Args[2:]
		}
		program := cli.Program{Name: "numbers", Args: "[bad]", Build: func(args []string) (topology.Topology, error) {
			if len(args) > 0 && faulty[args[0]] != nil {
				return faulty[args[0]](), nil
			}
			if len(args) == 1 && args[0] == "clinic" {
				return clinic(), nil
			}
			if len(args) == 1 && args[0] == "ranked" {
				return ranked(), nil
			}
			if len(args) == 2 && args[0] == "visits" {
				return visits(args[1]), nil
			}
			if len(args) == 3 && args[0] == "tallied" {
				return tallied(args[1], args[2]), nil
			}
			if len(args) == 3 && args[0] == "relayed" {
				return relayed(args[1], args[2]), nil
			}
			if len(args) == 3 && args[0] == "failing" {
				return failingJob(args[1], args[2]), nil
			}
			b := numbers(args...)
			if slices.Contains(args, "secret") { // the topology depends on it: it must be the same here and in workers
				password, err := askback.Secret("password")
				if err != nil {
					return nil, err
				}
				b.Bolt(fmt.Sprintf("of-%d-bytes", len(password)), bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("even")
			}
			return b, nil
		}}
		program.Main()
		return
	}
	// Results are checked here, not speed: a short run of Java spends much of its time compiling and verifying.
	_ = os.Setenv("JDK_JAVA_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote")
	os.Exit(m.Run())
}

// compared runs a command line.
func compared(ctx context.Context, args ...string) (out, progress string, err error) {
	var o, e bytes.Buffer
	c := root()
	c.SetArgs(args)
	c.SetOut(&o)
	c.SetErr(&e)
	err = daemon.Execute(ctx, c)
	return o.String(), e.String(), err
}

// A comparison prints a table, and writes the report as JSON and as a page.
func TestBench(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	json, html := filepath.Join(dir, "report.json"), filepath.Join(dir, "report.html")
	out, progress, err := compared(t.Context(), "bench", "--workload", "relay", "--strategies", "none,backtrack", "--rate", "20000",
		"--warmup", "500ms", "--duration", "600ms", "--fault", "task@300ms", "--repeat", "2", "--json-file", json, "--html", html)
	if err != nil {
		t.Fatal(err, progress)
	}
	for _, want := range []string{"tuples/s", "none", "backtrack", "detected", "relay · 20.0 k tuples/s for 0.6 s"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	if strings.Count(progress, "tuples/s") != 4 {
		t.Errorf("progress:\n%s", progress)
	}
	file, err := os.Open(json)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := report.Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	var order []string
	for _, run := range r.Runs {
		order = append(order, run.Name)
		if len(run.Series) < 10 || run.Outcome == nil || run.Recovery == nil {
			t.Errorf("%+v", run)
		}
	}
	if strings.Join(order, " ") != "none backtrack none backtrack" {
		t.Errorf("runs were made in the order %v", order)
	}
	if a, b := r.Runs[0].Recovery.Victims, r.Runs[1].Recovery.Victims; a[0] != b[0] {
		t.Errorf("%v was killed of one and %v of the other", a, b)
	}
	if page, err := os.ReadFile(html); err != nil || !bytes.Contains(page, []byte("<svg")) && !bytes.Contains(page, []byte("const data")) {
		t.Errorf("page: %v", err)
	}
}

// Ctrl-C ends a comparison, and prints the measurements so far.
func TestBenchInterrupted(t *testing.T) {
	suite.System(t)
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(time.Second, cancel)
	began := time.Now()
	out, _, err := compared(ctx, "bench", "--workload", "relay", "--strategies", "backtrack,none", "--rate", "20000", "--warmup", "100ms", "--duration", "60s")
	if !errors.Is(err, bench.ErrIncomplete) || time.Since(began) > 5*time.Second {
		t.Errorf("%v after %v", err, time.Since(began))
	}
	if !strings.Contains(out, "backtrack") || !strings.Contains(out, "20.") || !strings.Contains(out, "interrupted") {
		t.Errorf("the measurement is not in\n%s", out)
	}
}

// A comparison that is impossible fails at once, and its error names the choices.
func TestBenchErrors(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--workload word", "wordcount"},
		{"--strategies none,backtracks", "backtrack-pessimistic"},
		{"--rate fast", `"max"`},
		{"--rate -3", `"max"`},
		{"--duration 1ms", "100ms or more"},
		{"--fault task", "task@5s"},
		{"--fault quake@5s", "worker@5s"},
		{"--fault task@9900ms", "raise --duration"},
		{"--fault freeze-sink@5s", "freeze-sink@5s:60s"},
		{"--parallel 0", "1 to 1000"},
		{"--workload hops --hops 17", "1 to 16"},
		{"--repeat 0", "1 or more"},
		{"--peers spark", "storm, flink and jet"},
		{"--workload relay --peers flink,jet", "Jet has the workloads wordcount, nexmark-q5"},
		{"--workload wordcount --fault task@5s --peers jet", "--fault none only"},
		{"--workload wordcount --rate 1000 --peers jet", "--rate max"},
		{"--workload nexmark-q5 --peers jet,storm", "Storm has no workloads of Nexmark"},
		{"--workload fanout --peers storm", "relay, wordcount and keyed"},
		{"--fault nats@5s --peers storm", "task@5s"},
		{"--html /nowhere/report.html", "/nowhere/report.html"},
		{"--parallel 65 --peers storm", "64 tasks"},
		{"score", "unknown command"},
		{"scores --only relay,rely", "word-count"},
		{"scores --peers spark", "storm, flink and jet"},
		{"scores --repeat 0", "1 or more"},
		{"scores --duration 1ms", "100ms or more"},
		{"scores --continue", "--json-file"},
		{"scores --html /nowhere/scores.html", "/nowhere/scores.html"},
	} {
		_, _, err := compared(t.Context(), append([]string{"bench"}, strings.Fields(c.args)...)...)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want something with %q", c.args, err, c.want)
		}
	}
}

// With --json the figures are printed in place of the table.
func TestBenchJSON(t *testing.T) {
	suite.System(t)
	out, progress, err := compared(t.Context(), "bench", "--workload", "relay", "--strategies", "none", "--rate", "20000",
		"--warmup", "500ms", "--duration", "300ms", "--json")
	if err != nil {
		t.Fatal(err, progress)
	}
	if r, err := report.Decode(strings.NewReader(out)); err != nil || len(r.Runs) != 1 || r.Runs[0].Throughput == 0 {
		t.Errorf("%v: %s", err, out)
	}
}

// Scores are measured, saved, and gone on with.
func TestBenchScores(t *testing.T) {
	suite.System(t)
	file := filepath.Join(t.TempDir(), "scores.json")
	args := []string{"bench", "scores", "--only", "latency", "--quick", "--json-file", file}
	out, progress, err := compared(t.Context(), args...)
	if err != nil {
		t.Fatal(err, progress)
	}
	for _, want := range []string{"QUICK", "two hops at a tenth of full load, p99", "two hops at half"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	if strings.Contains(out, "not measured") {
		t.Errorf("a figure is missing in\n%s", out)
	}
	if strings.Count(progress, " left\n") != 3 {
		t.Errorf("progress:\n%s", progress)
	}
	if _, _, err := compared(t.Context(), args...); err == nil || !strings.Contains(err.Error(), "--continue") {
		t.Errorf("results would be overwritten: %v", err)
	}
	again, progress, err := compared(t.Context(), append(args, "--continue")...)
	if err != nil || progress != "" || again != out {
		t.Errorf("nothing is missing, but: %v\n%s\n%s", err, progress, again)
	}
}

func TestBenchScoresFails(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "scores.json")
	args := []string{"bench", "scores", "--only", "latency", "--quick", "--duration", "200ms"}
	t.Setenv("TMPDIR", filepath.Join(dir, "missing")) // no measurement can make its log

	if out, _, err := compared(t.Context(), args...); !errors.Is(err, bench.ErrIncomplete) || strings.Count(out, "not measured: ") != 2 {
		t.Errorf("failed measurements: %v\n%s", err, out)
	}
	args = append(args, "--json-file", file)
	if _, _, err := compared(t.Context(), append(args, "--html", file)...); err == nil || !strings.Contains(err.Error(), "a file of its own") {
		t.Errorf("the page in place of the results: %v", err)
	}
	if err := os.MkdirAll(file+".new/occupied", 0o755); err != nil {
		t.Fatal(err)
	}
	if out, _, err := compared(t.Context(), args...); err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(out, "two hops") {
		t.Errorf("results that cannot be saved: %v\n%s", err, out)
	}
	if err := os.WriteFile(file, []byte(`{"format":1,"runs":[null]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, _, err := compared(t.Context(), append(args, "--continue")...); err == nil || !strings.Contains(err.Error(), "without figures") {
		t.Errorf("damaged results: %v", err)
	}
}
