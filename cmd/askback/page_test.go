package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// visits is a topology with keys, windows and late tuples, so it fills every page. While the file gate exists, operator count stalls in
// each process whose id is not in that file: the test decides how long a recovery lasts.
func visits(gate string) topology.Topology {
	closed := func() bool {
		pids, err := os.ReadFile(gate)
		return err == nil && !slices.Contains(strings.Fields(string(pids)), strconv.Itoa(os.Getpid()))
	}
	type visit struct {
		Path string
		At   time.Time
	}
	paths := []string{"/", "/cart", "/", "/search", "/", "/cart", "/help"}
	st := stream.New("visits")
	all := stream.From(st, "hits", stream.Generate(1<<20, func(i int64) visit { return visit{paths[i%int64(len(paths))], hitAt(i)} }).Rate(500))
	timed := stream.AssignTime(all, "clock", func(v visit) time.Time { return v.At }, time.Second)
	windows := stream.Window(stream.KeyBy(timed, func(v visit) string { return v.Path }), stream.Tumbling(time.Second)).DropLate()
	counts := stream.AggregateWindow(windows, "count", stream.Sum(func(visit) int64 {
		for closed() {
			time.Sleep(10 * time.Millisecond)
		}
		return 1
	})).Parallel(2)
	stream.KeyBy(counts, func(r stream.Result[string, int64]) string { return r.Key }).Count("totals").Parallel(1)
	return st
}

// A viewer has a tab and a command line on a cluster that runs the topology visits.
type viewer struct {
	user
	*browsertest.Tab
}

// A browser opens every page of a running cluster, shows the loss and the recovery of a worker, and performs every operation. The numbers
// on the pages equal those of --json.
func TestEveryPage(t *testing.T) {
	suite.System(t)
	t.Parallel()
	browser, gate := browsertest.Start(t), filepath.Join(openDir(t), "gate")
	program := script(t)
	// The long detection keeps a busy machine from losing workers. The supervisor notices the exit of a process without it.
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--detection", "30s", "--dir", openDir(t))
	_, home, _ := strings.Cut(out.String(), "in a browser: ")
	home, _, _ = strings.Cut(home, "/\n")
	v := viewer{user{t, []string{"--server", address(t, out)}}, browser.Open(home)}
	v.shows(".empty", "No topology runs yet")
	v.inspect("empty")
	user{t, nil}.do(slices.Concat([]string{"submit", program, "--name", "visits", "--workers", "2"}, v.args, []string{"--", "visits", gate})...)
	v.Follow("article a", "visits")

	v.losesWorker(gate)
	v.readsTuplesAndOutput()
	v.comparesNumbers()
	scrape := metricstest.Get(t, home[:strings.LastIndex(home, "/")]+"/metrics")
	for _, name := range []string{"askback_nimbus_leader", "askback_task_seconds_total"} { // of nimbus, and of the supervisor
		if _, n := scrape.Sum(name); n == 0 {
			t.Errorf("/metrics has no %s", name)
		}
	}
	v.operates()

	unanswered := func(complaint string) bool { return strings.Contains(complaint, "status of 503") } // on a busy machine; the page retries
	if all := slices.DeleteFunc(v.Complaints(), unanswered); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
	v.Go(home + "/topology/visits")
	v.shows("h1", "There is nothing here")
	v.inspect("missing")
	if err := stop(); err != nil {
		t.Error(err)
	}
	v.shows("#live", "no answer since")
}

// losesWorker kills a worker twice: one recovery runs freely, and the gate prolongs the other until the graph shows it.
func (v viewer) losesWorker(gate string) {
	const rows = `[...document.querySelectorAll("tr[data-task='count.1']:has(.bar rect)")]`
	v.Follow(".tabs a", "Recoveries")
	v.flows()
	pid, _ := v.processes(0)
	killed := time.Now()
	v.kill(pid)
	v.Until(rows + `.length >= 1`)
	v.t.Logf("from the kill to its bar: %v", time.Since(killed).Round(time.Millisecond))
	v.flows()

	pid, all := v.processes(pid)
	if err := os.WriteFile(gate, []byte(all), 0o644); err != nil {
		v.t.Fatal(err)
	}
	v.kill(pid)
	v.Until(`document.querySelector(".wide [data-node=count]:is(.back, .bad)")`) // a long stall is a problem
	v.Shoot("cluster-restoring")
	if err := os.Remove(gate); err != nil {
		v.t.Fatal(err)
	}
	v.Until(rows + `.length >= 2`)
	v.flows()
	v.Eval(rows+`.find(row => row.dataset.edges).closest("details").open = true`, nil)
	v.Eval(rows+`.find(row => row.dataset.edges).dispatchEvent(new Event("pointerover", {bubbles: true}))`, nil)
	v.Until(`[...document.querySelectorAll(".wide [data-shown]")].map(e => e.dataset.edge ?? e.dataset.node).join() === "hits>count,count"`)
	v.inspect("recoveries")
	v.Follow(".tabs a", "Overview")
	v.flows()
	v.inspect("topology")
}

// flows waits until the graph shows that all operators work and all edges carry tuples.
func (v viewer) flows() {
	v.t.Helper()
	v.Until(`document.querySelectorAll(".wide .node.work").length === 3 && document.querySelectorAll(".wide .edge.work").length === 2`)
}

// processes waits until count.1 has consumed tuples in a process other than the killed one. It returns the id of that process, and those of
// all workers.
func (v viewer) processes(killed int) (pid int, all string) {
	v.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		d := jsonOf[view.Description](v.user, "describe", "visits")
		task := tasksIn(d, "count")[1]
		pid, all = 0, ""
		for _, w := range d.Workers {
			if all += fmt.Sprintln(w.PID); w.Slot == task.Slot {
				pid = w.PID
			}
		}
		if pid > 0 && pid != killed && task.Consumed > 0 {
			return pid, all
		}
		if time.Now().After(deadline) {
			v.t.Fatalf("count.1 does not run: %+v", d)
		}
	}
}

func (v viewer) kill(pid int) {
	v.t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		v.t.Fatal(err)
	}
}

func (v viewer) readsTuplesAndOutput() {
	v.Follow(".actions a", "Tuples")
	v.shows(".tuples td", "/")
	v.inspect("tuples")
	v.Follow("header a", "visits")
	v.Follow(".actions a", "Output")
	v.shows(".output i", "count.")
	v.inspect("output")
	v.Eval(`document.querySelector("[type=search]").value = "count."`, nil)
	v.Follow("button", "Show")
	v.shows("main > p", "with “count.” among")
	v.Follow("header a", "visits")
}

// comparesNumbers stops the input, and compares each page that has figures with the JSON of the commands.
func (v viewer) comparesNumbers() {
	v.Follow(".tabs a", "Event time")
	v.shows("section > p", "would have caught") // some tuples were late
	v.confirm("Deactivate", "")
	v.shows(".status", "inactive")
	for _, tab := range []string{"Recoveries", "State", "Event time", "Workers", "Events", "Overview"} {
		v.Follow(".tabs a", tab)
		v.equals(func(u user) expected { return topologyLines(u, tab) })
		v.Shoot("cluster-tab-" + tab)
	}
	v.Until(`!document.querySelector("main").textContent.includes("≤")`) // the snapshots of the lost workers had their counts of marks
	v.Follow("th a", "count")
	v.Follow("main a", "Hottest keys")
	v.shows(".key", "/cart")
	v.equals(operatorLines)
	v.inspect("operator")
	v.Follow("header a", "Topologies")
	v.shows("#servers", "NATS servers")
	v.equals(listLines)
	v.inspect("list")
	v.Follow("article a", "visits")
}

func (v viewer) operates() {
	v.confirm("Activate", "")
	v.flows()
	v.Follow("th a", "totals")
	v.confirm("Restart", "")
	v.Follow(".tabs a", "Recoveries")
	v.Until(`[...document.querySelectorAll("tr[data-task='totals.0'] .cause")].some(e => e.textContent === "killed")`)
	v.confirm("Rebalance", "1")
	v.shows(".title", "4 tasks in 1 worker")
	v.flows()
	v.confirm("Kill", "0")
	v.shows(".empty", "No topology runs yet")
}

// confirm follows the link of an operation, fills the first field of its form unless the value is empty, and submits the form.
func (v viewer) confirm(link, value string) {
	v.t.Helper()
	verb := strings.ToLower(link)
	v.Follow("main a", link)
	v.Shoot("cluster-" + verb) // TestOperations of package web audits the forms
	if value != "" {
		v.Eval(fmt.Sprintf(`document.querySelector("form input").value = %q`, value), nil)
	}
	v.Follow("form button", verb)
}

// shows waits until an element that matches the selector contains the text.
func (v viewer) shows(selector, text string) {
	v.t.Helper()
	v.Until(fmt.Sprintf(`[...document.querySelectorAll(%q)].some(e => e.textContent.includes(%q))`, selector, text))
}

// inspect checks the weight and the accessibility of the page, and takes its pictures.
func (v viewer) inspect(name string) {
	v.t.Helper()
	weight := 0
	v.Eval(`Promise.all([location, ...document.querySelectorAll("link[href], script[src]")]
		.map(async e => (await (await fetch(e.href ?? e.src)).blob()).size))
		.then(all => all.reduce((a, b) => a + b))`, &weight)
	if v.t.Logf("%s: %d kB", name, weight/1000); weight > 150_000 {
		v.t.Errorf("page %s weighs %d bytes", name, weight)
	}
	v.Shoot("cluster-" + name)
	v.Eval(`window.paused = update; update = () => {}`, nil) // axe needs a page that holds still
	v.Audit()
	v.Eval(`update = paused`, nil)
}

// jsonOf returns the output of a command with --json.
func jsonOf[T any](u user, args ...string) *T {
	u.t.Helper()
	out, _, err := u.run(args[0], append([]string{"--json"}, args[1:]...)...)
	v := new(T)
	if err == nil {
		err = json.Unmarshal([]byte(out), v)
	}
	if err != nil {
		u.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return v
}
