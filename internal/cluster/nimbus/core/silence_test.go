package core_test

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A punctual host is given up after half a second, and one whose signs of life come with gaps after three times the longest.
func TestDetectionFollowsGaps(t *testing.T) {
	for name, test := range map[string]struct{ keepalive, after time.Duration }{
		"punctual":        {cluster.KeepaliveEvery, cluster.Detection},
		"late":            {300 * time.Millisecond, 900 * time.Millisecond},
		"only heartbeats": {0, 3 * cluster.HeartbeatEvery},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b", "c")
			w.detection, w.keepalive = cluster.Detection, test.keepalive
			w.lead()
			w.pass(time.Second)
			w.submit("words", 2)
			w.pass(4 * time.Second)
			w.silent["a"] = true
			w.pass(test.after - 100*time.Millisecond)
			if got := w.places("words"); got != "a/0 b/0" {
				t.Errorf("before %v: %s", test.after, got)
			}
			w.pass(200 * time.Millisecond)
			if got := w.places("words"); got != "b/0 c/0" {
				t.Errorf("after %v: %s", test.after, got)
			}
		})
	}
}

// While nimbus's own NATS server answers late, or not at all, nobody is silent. But a host that is lost then is given up.
func TestOwnDelayIsNoSilence(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.detection, w.keepalive = cluster.Detection, cluster.KeepaliveEvery
	w.lead()
	w.pass(time.Second)
	w.submit("words", 2)
	w.pass(2 * time.Second)
	w.silent["a"] = true
	for n := range 5 { // each answer takes a second, and the heartbeats before it come with it
		if got := w.places("words"); got != "a/0 b/0" {
			t.Fatalf("after %d late answers: %s", n, got)
		}
		w.now = w.now.Add(time.Second)
		for _, name := range []string{"a", "b", "c"} {
			w.heartbeat(name)
		}
		w.core.Answered(w.now)
		w.settle()
	}
	if got := w.places("words"); got != "b/0 c/0" {
		t.Errorf("after five late answers: %s", got)
	}
}

// A keepalive of an earlier process is no sign of life of the present one.
func TestKeepaliveOfAnotherProcess(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.submit("words", 2)
	w.pass(time.Second)
	w.silent["a"] = true
	slot := w.core.Record("words").WorkerSlot(&w.core.Record("words").Placement[0])
	for range 40 {
		w.core.HostKeepalive(w.now, "a", cluster.KeepaliveOf(w.now))
		w.core.WorkerKeepalive(w.now, slot, cluster.KeepaliveOf(w.now))
		w.pass(100 * time.Millisecond)
	}
	if got := w.places("words"); got != "b/0 c/0" {
		t.Errorf("placed in %s", got)
	}
}

// A supervisor is given up the sooner the more punctual its process has been of late, as far as nimbus could hear it.
func TestPatienceFollowsHistory(t *testing.T) {
	away := func(w *world, d time.Duration) {
		w.silent["a"] = true
		w.pass(d)
		w.silent["a"] = false
		w.heartbeat("a")
	}
	for name, test := range map[string]struct {
		history func(w *world)
		want    time.Duration
	}{
		"punctual":           {func(*world) {}, cluster.Detection},
		"after a gap":        {func(w *world) { away(w, 600*time.Millisecond); w.pass(25 * time.Second) }, 1800 * time.Millisecond},
		"a minute after it":  {func(w *world) { away(w, 600*time.Millisecond); w.pass(time.Minute) }, cluster.Detection},
		"after it was away":  {func(w *world) { away(w, cluster.MostDetection); w.pass(time.Second) }, cluster.Detection},
		"after many answers": {func(w *world) { w.answers = 10 }, cluster.Detection},
		"nimbus was deaf": {func(w *world) {
			w.silent["a"] = true
			w.pass(time.Second)
			w.core.RestartDetection()
			w.silent["a"] = false
			w.pass(time.Second)
		}, cluster.Detection},
		"not heard since nimbus was deaf": {func(w *world) {
			w.silent["a"] = true
			w.pass(cluster.KeepaliveEvery)
			w.core.RestartDetection()
		}, cluster.MostDetection},
		"another process, after gaps": {func(w *world) {
			w.keepalive = 300 * time.Millisecond
			w.pass(3 * time.Second)
			w.silent["a"] = true
			w.pass(3 * cluster.HeartbeatEvery)
			w.silent["a"], w.keepalive = false, cluster.KeepaliveEvery
			w.join("a", 2)
			w.pass(time.Second)
		}, cluster.Detection},
		"another process, hardly heard": {func(w *world) {
			away(w, 3*cluster.HeartbeatEvery)
			w.silent["a"] = true
			w.pass(3 * cluster.HeartbeatEvery)
			w.join("a", 2)
			w.silent["a"] = false
			w.heartbeat("a")
		}, cluster.MostDetection},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.detection, w.keepalive = cluster.Detection, cluster.KeepaliveEvery
			w.lead()
			w.pass(time.Second)
			test.history(w)
			w.silent["a"], w.events = true, nil
			began := w.now
			for !w.published(cluster.HostLost, "supervisor a ") && w.now.Sub(began) < 2*cluster.MostDetection {
				w.pass(100 * time.Millisecond)
			}
			if took := w.now.Sub(began); took != test.want {
				t.Errorf("it is given up after %v, want %v", took, test.want)
			}
		})
	}
}

// The gaps of a worker's process do not count for the one that has replaced it.
func TestReplacedWorkerHasNoGaps(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.detection, w.keepalive = cluster.Detection, 300*time.Millisecond
	w.lead()
	w.pass(time.Second)
	w.submit("words", 2)
	w.pass(4 * time.Second)
	w.dead["a"] = true // the worker alone keeps its place
	w.pass(4 * time.Second)
	w.pid, w.keepalive = 2, cluster.KeepaliveEvery
	w.pass(2 * time.Second)
	if got := w.places("words"); got != "a/0 b/0" {
		t.Fatalf("while the worker lives: %s", got)
	}
	w.silent["a"] = true
	w.pass(cluster.Detection + 100*time.Millisecond)
	if got := w.places("words"); got != "b/0 c/0" {
		t.Errorf("after its silence: %s", got)
	}
}

// The limits of a Config are those of the cluster unless they are set, and nobody is given up before Detection.
func TestDetectionOfConfig(t *testing.T) {
	for detection, want := range map[time.Duration]time.Duration{0: cluster.Detection, 5 * time.Second: 5 * time.Second} {
		w := newWorld(t, "a", "b")
		w.detection, w.keepalive = detection, cluster.KeepaliveEvery
		w.lead()
		w.pass(2 * time.Second)
		w.silent["a"] = true
		w.pass(want - 100*time.Millisecond)
		if w.published(cluster.HostLost, "") {
			t.Errorf("detection %v: too early", detection)
		}
		if w.pass(100 * time.Millisecond); !w.published(cluster.HostLost, "") {
			t.Errorf("detection %v: not after %v", detection, want)
		}
	}
}
