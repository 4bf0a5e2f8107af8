package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A worker whose supervisor fetches its program is starting, and is a problem only when that takes long. No problem is
// older than the worker.
func TestWorkerThatWasNeverHeard(t *testing.T) {
	for name, test := range map[string]struct {
		process cluster.Process
		after   time.Duration
		want    string
	}{
		"fetching":          {cluster.Process{State: cluster.ProcessFetching}, 10 * time.Second, ""},
		"starting":          {cluster.Process{State: cluster.ProcessStarting}, 10 * time.Second, ""},
		"fetching for long": {cluster.Process{State: cluster.ProcessFetching}, time.Minute, "worker a/0 has not started yet: it is fetching"},
		"no room":           {cluster.Process{State: cluster.ProcessWaiting, Error: "no space"}, 10 * time.Second, "worker a/0 has not started yet: no space"},
		"refused":           {cluster.Process{State: cluster.ProcessFailed, Error: "unsigned"}, time.Second, "worker a/0 is not started again: unsigned"},
		"mute":              {cluster.Process{State: cluster.ProcessRunning}, 10 * time.Second, "worker a/0 sends no heartbeats"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a")
			placed := w.now
			w.submit("words", 1)
			test.process.Slot = r0(w, "words")
			w.process["x"], w.dead[test.process.Slot.String()] = test.process, true
			w.pass(test.after)
			got := ""
			for _, p := range w.core.List(w.now).Topologies[0].Problems {
				if got += p.Text; !p.Since.Equal(placed) {
					t.Errorf("since %v, want %v", p.Since, placed)
				}
			}
			if got != test.want {
				t.Errorf("the problem is %q, want %q", got, test.want)
			}
		})
	}
}

// A worker that runs out of memory again and again is a problem with a remedy, also while it takes minutes to fill it.
func TestOutOfMemoryAgain(t *testing.T) {
	for name, test := range map[string]struct {
		oom     cluster.OOM
		age     time.Duration // of the present process
		problem bool
	}{
		"once":               {cluster.OOM{Times: 1, After: time.Minute}, time.Second, false},
		"at once":            {cluster.OOM{Times: 2, After: time.Second}, 10 * time.Second, true},
		"slowly":             {cluster.OOM{Times: 2, After: 5 * time.Minute}, 6 * time.Minute, true},
		"outlived":           {cluster.OOM{Times: 2, After: 5 * time.Minute}, 11 * time.Minute, false},
		"after weeks, a day": {cluster.OOM{Times: 5, After: 500 * time.Hour}, 24 * time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a")
			w.submit("words", 1)
			w.process["x"] = cluster.Process{
				Slot: r0(w, "words"), State: cluster.ProcessRunning, Started: w.now.Add(-test.age),
				Restarts: test.oom.Times, Error: "OOM-killed", Remedy: "raise Memory", OOM: test.oom,
			}
			w.pass(time.Second)
			all := w.core.List(w.now).Topologies[0].Problems
			if len(all) > 0 != test.problem || test.problem && !strings.HasSuffix(all[0].Text, "last: OOM-killed; raise Memory") {
				t.Errorf("problems: %+v", all)
			}
		})
	}
}
