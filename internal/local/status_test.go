package local_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A controller kills the task that it is given, and no other, and the inside shows the traffic.
func TestControl(t *testing.T) {
	var looked sync.WaitGroup // the run does not end before
	looked.Add(2)
	soon := func(is func() bool) bool {
		for end := time.Now().Add(30 * time.Second); !is(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				return false
			}
		}
		return true
	}
	b := topology.New("controlled")
	b.Spout("numbers", spout.Generate(20_000, func(i int64, out spout.Emitter) error {
		if i == 19_999 {
			looked.Wait()
		}
		return out.Emit(i)
	})).Fields("n")
	b.Bolt("pass", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Int(t.Int(0)).Emit() })).Shuffle("numbers").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("pass")
	killed, seen := make(chan error, 1), make(chan error, 1)
	control := faults.Control(func(c *faults.Controller) {
		go func() {
			defer looked.Done()
			switch {
			case len(c.Plan().Tasks) != 3:
				killed <- errors.New("the controller does not see the three tasks")
			case c.Kill(msgid.Alias{Operator: "nobody"}):
				killed <- errors.New("a task that is not there was killed")
			case !soon(func() bool { return c.Kill(msgid.Alias{Operator: "pass"}) }):
				killed <- errors.New("pass.0 could not be killed")
			default:
				killed <- nil
			}
		}()
	})
	inside := inject.Option[askback.Option](func(f *inject.Faults) {
		f.Started = append(f.Started, func(r inject.Run) {
			go func() {
				defer looked.Done()
				if !soon(func() bool {
					messages, bytes := r.Logged()
					return len(r.Tasks()) == 3 && r.Traffic()[channel.Data].Sent > 0 && messages > 0 && bytes > 0
				}) {
					seen <- errors.New("the inside shows no traffic")
					return
				}
				seen <- nil
			}()
		})
	})
	report, err := askback.Run(t.Context(), b, control, inside)
	if err := errors.Join(err, <-killed, <-seen); err != nil {
		t.Fatal(err)
	}
	for _, i := range report.Tasks {
		if want := map[bool]int{true: 1}[i.Alias.Operator == "pass"]; i.Restarts != want || i.State != askback.Complete {
			t.Errorf("%v: %d restarts and %v, want %d and complete", i.Alias, i.Restarts, i.State, want)
		}
	}
	operators := report.Operators()
	if len(operators) != 3 || operators[1].Operator != "pass" || operators[2].Consumed != report.Tasks[2].Counts.Consumed {
		t.Errorf("%+v", operators)
	}
}

// An operator that does not return is named by /readyz, by Progress and by the report, and its source, which only waits for it,
// is not.
func TestHealth(t *testing.T) {
	hold, release := make(chan struct{}), make(chan struct{})
	b := topology.New("held")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("sink", bolt.Func(func(ctx context.Context, _ tuple.Tuple, _ bolt.Emitter) error {
		select {
		case <-hold:
			select {
			case <-release:
			case <-ctx.Done():
			}
		default:
		}
		return nil
	})).Global("numbers")
	var health askback.Health
	server := httptest.NewServer(&health)
	defer server.Close()
	ask := func() (status int, ready bool, problems []string) {
		t.Helper()
		r, err := http.Get(server.URL + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		var a struct {
			Ready    bool
			Problems []struct{ Task, Kind, Text string }
		}
		if err := json.NewDecoder(r.Body).Decode(&a); err != nil {
			t.Fatal(err)
		}
		for _, p := range a.Problems {
			problems = append(problems, p.Task+" "+p.Kind+" "+p.Text)
		}
		return r.StatusCode, a.Ready, problems
	}
	until := func(what string, is func() bool) {
		t.Helper()
		for began := time.Now(); !is(); time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > 30*time.Second {
				t.Fatalf("in vain waited until %s", what)
			}
		}
	}
	if status, ready, _ := ask(); status != http.StatusServiceUnavailable || ready {
		t.Errorf("before the run: %d, ready %v", status, ready)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	type result struct {
		report *askback.Report
		err    error
	}
	ended := make(chan result, 1)
	go func() {
		r, err := askback.Run(ctx, b, askback.WithHealth(&health), askback.WithStuckAfter(300*time.Millisecond), askback.WithWindow(64<<10))
		ended <- result{r, err}
	}()
	until("it is ready", func() bool { status, ready, _ := ask(); return status == http.StatusOK && ready })
	close(hold)
	until("the sink is to blame", func() bool {
		status, _, problems := ask()
		return status == http.StatusServiceUnavailable && len(problems) == 1 && strings.HasPrefix(problems[0], `sink.0 call operator "sink", task sink.0 has been in Execute`)
	})
	close(release)
	until("it is ready again", func() bool { _, ready, _ := ask(); return ready })
	stop()
	if r := <-ended; r.report == nil {
		t.Error(r.err)
	}
	if status, _, _ := ask(); status != http.StatusServiceUnavailable {
		t.Errorf("after the run: %d", status)
	}
}

// The metrics of a run at its end are those of its report, by operator. While none runs there are none of tasks.
func TestMetrics(t *testing.T) {
	var h askback.Health
	handler := h.Metrics()
	scrape := func() metricstest.Scrape {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest("GET", "/metrics?channels", nil))
		return metricstest.Read(t, w.Body.Bytes())
	}
	if _, n := scrape().Sum("askback_task_state"); n != 0 {
		t.Errorf("%d tasks before the run", n)
	}
	b := topology.New("numbers")
	b.Spout("all", spout.Generate(20_000, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("most", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0)%1000 == 0 {
			return errors.New("a thousand")
		}
		return out.Row().Int(t.Int(0)).Emit()
	})).Drop().Parallel(2).Shuffle("all").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("most")
	seed := uint64(time.Now().UnixNano())
	var last metricstest.Scrape // OnProgress is called once more at the end
	report, err := askback.Run(t.Context(), b, askback.WithHealth(&h), faults.Kill(4, seed),
		askback.OnProgress(func(askback.Progress) { last = scrape() }))
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if total := report.Totals(); total.Dropped != 20 {
		t.Errorf("%d tuples were dropped", total.Dropped)
	}
	for _, o := range report.Operators() {
		for metric, want := range map[string]uint64{
			"consumed": o.Consumed, "emitted": o.Emitted, "missed": o.Missed, "replayed": o.Replayed, "resent": o.Resent, "duplicate": o.Duplicates,
			"lost": o.Lost, "dead": o.Dead, "dropped": o.Dropped,
		} {
			got, n := last.Sum("askback_task_"+metric+"_tuples_total", `topology="`+report.Plan.Name+`"`, `operator="`+o.Operator+`"`)
			if n == 0 || uint64(got) != want {
				t.Errorf("%s: %s: %v in %d series, want %d", o.Operator, metric, got, n, want)
			}
		}
	}
	if recoveries, _ := last.Sum("askback_task_recoveries_total"); int(recoveries) != len(report.Recoveries) {
		t.Errorf("%v recoveries, want %d", recoveries, len(report.Recoveries))
	}
	if starts, _ := last.Sum("askback_task_starts_total"); int(starts) < len(report.Tasks)+4 {
		t.Errorf("%v starts of %d tasks, 4 of which were killed", starts, len(report.Tasks))
	}
	for _, target := range []string{"most.0", "most.1", "sink.0"} {
		emitted, n := last.Sum("askback_channel_emitted_tuples", `target="`+target+`"`)
		consumed, m := last.Sum("askback_channel_consumed_tuples", `target="`+target+`"`)
		if n == 0 || n != m || emitted < 9000 || consumed != emitted {
			t.Errorf("to %s: %v emitted on %d channels, %v consumed on %d", target, emitted, n, consumed, m)
		}
	}
	for _, metric := range []string{"askback_ready", "askback_build_info", "go_goroutines"} {
		if _, n := last.Sum(metric); n != 1 {
			t.Errorf("%d samples of %s", n, metric)
		}
	}
}

// shopping is a topology whose graph forks and joins.
func shopping() *topology.Builder {
	pass := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Int(t.Int(0)).Emit() })
	b := topology.New("shop")
	for _, name := range []string{"orders", "payments"} {
		b.Spout(name, spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(20_000)).Parallel(2).Fields("n")
	}
	b.Bolt("parse", pass).Parallel(3).Shuffle("orders").Fields("n")
	b.Bolt("match", pass).Parallel(4).GroupBy("parse", "n").GroupBy("payments", "n").Fields("n")
	b.Bolt("bill", pass).Parallel(2).Shuffle("match").Fields("n")
	b.Bolt("totals", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("bill")
	b.Bolt("audit", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Parallel(2).Shuffle("match").Shuffle("orders")
	return b
}

// A running topology is seen in a browser; when a task is killed its recovery appears, with the figures of the report.
func TestPage(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	var h askback.Health
	server := httptest.NewServer(h.Page())
	defer server.Close()
	home := server.URL + "/" + h.PageKey()
	ctx, stop := context.WithCancel(t.Context())
	running := make(chan *faults.Controller, 1)
	ended := make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, shopping(), askback.WithHealth(&h), faults.Control(func(c *faults.Controller) { running <- c }))
		ended <- err
	}()
	var run *faults.Controller
	select {
	case run = <-running:
	case err := <-ended:
		t.Fatal(err)
	}
	tab := browser.Open(home + "/")
	tab.Until(`document.querySelector("article a")?.textContent === "shop"`)
	tab.Go(home + "/topology/shop")
	tab.Until(`document.querySelectorAll(".wide .node").length === 7 && /\/s/.test(document.querySelector("#operator-match").textContent)`)
	if !run.Kill(msgid.Alias{Operator: "match", Index: 2}) {
		t.Fatal("match.2 is not there to be killed")
	}
	tab.Until(`document.querySelector("#last")?.textContent.includes("match.2")`)
	tab.Shoot("topology")
	tab.Follow(".tabs a", "Recoveries")
	tab.Until(`document.querySelector("tr[data-task='match.2']")`)
	tab.Audit()
	tab.Go(home + "/topology/shop/match")
	tab.Until(`document.querySelectorAll("tr[data-of]").length === 4`)
	tab.Shoot("operator")
	tab.Audit()
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
	stop()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// A task of a run that has ended consumes again what it consumed.
func TestReplay(t *testing.T) {
	var seen atomic.Pointer[[]int64]
	record := func() *[]int64 { seen.Store(new([]int64)); return seen.Load() }
	b := topology.New("again")
	b.Spout("numbers", spout.Generate(1000, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("pass", bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
		*seen.Load() = append(*seen.Load(), in.Int(0))
		return out.Row().Int(in.Int(0)).Emit()
	})).Shuffle("numbers").Fields("n")
	b.Bolt("sink", bolt.NewCollector().New).Global("pass")
	dir := askback.WithDir(filepath.Join(t.TempDir(), "log"))
	for _, wrong := range []struct {
		task    string
		options []askback.Option
		want    string
	}{
		{"pass.0", nil, "WithDir"},
		{"pass.0", []askback.Option{dir}, "no such"},
		{"pass.0", []askback.Option{dir, askback.WithStrategy(strategy.Barrier)}, "barrier"},
		{"sink.0", []askback.Option{dir}, "outside"},
		{"pass..", []askback.Option{dir}, "want a task"},
	} {
		if _, err := askback.Replay(t.Context(), b, wrong.task, wrong.options...); err == nil || !strings.Contains(err.Error(), wrong.want) {
			t.Errorf("replay %s: %v, want %q", wrong.task, err, wrong.want)
		}
	}
	lived := record()
	if _, err := askback.Run(t.Context(), b, dir); err != nil {
		t.Fatal(err)
	}
	again := record()
	r, err := askback.Replay(t.Context(), b, "pass.0", dir)
	if err != nil || r.From != 0 || r.To < 1000 || !slices.Equal(*again, *lived) {
		t.Errorf("%+v, %v: %d numbers again, of %d", r, err, len(*again), len(*lived))
	}
}
