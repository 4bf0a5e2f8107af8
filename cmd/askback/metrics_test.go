package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// A scraped is a daemon with --http.
type scraped struct {
	t    *testing.T
	url  string
	stop func()
}

// serve runs a daemon until the test ends.
func serve(t *testing.T, c *cobra.Command, args ...string) scraped {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", natstest.FreePort(t))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	c.SetArgs(append(args, "--http", address, "--log-level", "error"))
	c.SetOut(io.Discard)
	c.SetErr(io.Discard)
	go func() { ended <- daemon.Execute(ctx, c) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", c.Name(), err)
		}
	})
	t.Cleanup(stop)
	return scraped{t, "http://" + address + "/metrics", stop}
}

// until scrapes until the answer is as wanted.
func (s scraped) until(what string, as func(metricstest.Scrape) bool) metricstest.Scrape {
	s.t.Helper()
	var last metricstest.Scrape
	for deadline := time.Now().Add(40 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if last = metricstest.Get(s.t, s.url); as(last) {
			return last
		}
	}
	maps.DeleteFunc(last, func(name string, value float64) bool { return value == 0 || !strings.HasPrefix(name, "askback_") })
	s.t.Fatalf("waited in vain until %s: %v", what, last)
	return nil
}

// A supervisor has the metrics of its workers' tasks, which equal those of describe --json once the spout rests. They go on when a
// worker is killed. Nimbus has those of the topology, and none of tasks.
func TestMetrics(t *testing.T) {
	suite.System(t)
	program := script(t)
	out, _ := begin(t, "NATS with JetStream", "server", "--listen", "127.0.0.1:0")
	server := []string{"--server", address(t, out)}
	u := user{t, server}
	nimbus := serve(t, daemon.NimbusCommand(), server...)
	nimbus.until("it leads", func(s metricstest.Scrape) bool { return s["askback_nimbus_leader"] == 1 && s["askback_ready"] == 1 })
	supervisor := serve(t, daemon.SupervisorCommand(), append(server, "--name", "host-1", "--dir", openDir(t), "--slots", "2", "--stop-workers")...)
	nimbus.until("it has a supervisor", func(s metricstest.Scrape) bool { return s[`askback_cluster_supervisors{state="up"}`] == 1 })

	u.do("submit", program, "--workers", "2")
	d := u.described(4)
	nimbus.until("the topology runs", func(s metricstest.Scrape) bool {
		if _, n := s.Sum("askback_task_state"); n != 0 {
			t.Error("nimbus has metrics of tasks, which supervisors have")
		}
		return s[`askback_topology_status{status="active",topology="numbers"}`] == 1 && s[`askback_topology_running_workers{topology="numbers"}`] == 2 &&
			s[`askback_topology_healthy_tasks{topology="numbers"}`] == 4
	})
	flows := regexp.MustCompile(`(?m)^numbers +even +2 +[1-9],?\d* +[1-9],?\d* .*(idle|busy) \d+ %`)
	table := u.do("top") // its rates are 0 if no heartbeat has come in its second
	for deadline := time.Now().Add(30 * time.Second); !flows.MatchString(table) && time.Now().Before(deadline); {
		table = u.do("top")
	}
	if !flows.MatchString(table) || strings.Contains(table, "\x1b") {
		t.Errorf("top: %q", table)
	}
	u.do("deactivate", "numbers")
	equal := func(s metricstest.Scrape) bool {
		text, err := u.try("describe", "numbers", "--json")
		if err != nil {
			t.Fatal(err, text)
		}
		d = view.Description{}
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			t.Fatal(err)
		}
		for i := range d.Tasks {
			its := &d.Tasks[i]
			labels := fmt.Sprintf(`{operator=%q,task=%q,topology="numbers",worker="host-1/%d"}`, its.Task.Operator, its.Task, its.Slot)
			for metric, want := range map[string]float64{
				"consumed_tuples_total": float64(its.ProcessConsumed), "emitted_tuples_total": float64(its.ProcessEmitted),
				"starts_total": float64(its.Incarnation), "retained_bytes": float64(its.RetainedBytes),
			} {
				if got, is := s["askback_task_"+metric+labels]; !is || got != want {
					return false
				}
			}
		}
		return len(d.Tasks) == 4
	}
	was := supervisor.until("it has the figures of describe", equal)

	if _, n := was.Sum("askback_channel_emitted_tuples"); n != 0 {
		t.Errorf("%d series of channels that were not asked for", n)
	}
	scraped{t: t, url: supervisor.url + "?channels"}.until("all that was emitted on its four channels is consumed", func(s metricstest.Scrape) bool {
		emitted, n := s.Sum("askback_channel_emitted_tuples")
		consumed, m := s.Sum("askback_channel_consumed_tuples")
		return n == 4 && m == 4 && emitted > 0 && consumed == emitted
	})

	u.do("activate", "numbers") // a spout that rests does not catch up
	if err := syscall.Kill(d.Workers[0].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	killed := fmt.Sprintf("host-1/%d", d.Workers[0].Slot)
	now := supervisor.until("the worker runs again, and its tasks have caught up", func(s metricstest.Scrape) bool {
		worker := fmt.Sprintf(`{topology="numbers",worker=%q}`, killed)
		recovered, _ := s.Sum("askback_task_recoveries_total", fmt.Sprintf("worker=%q", killed))
		return s["askback_worker_restarts_total"+worker] == 1 && s["askback_worker_up"+worker] == 1 && int(recovered) == len(d.Workers[0].Tasks)
	})
	for name, before := range was {
		if after, is := now[name]; is && after < before && metricstest.Counter(name) {
			t.Errorf("%s went from %v back to %v", name, before, after)
		}
	}
}
