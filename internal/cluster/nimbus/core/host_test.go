package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// Two processes of one name cannot both be a supervisor; one that replaces another can.
func TestTwoSupervisorsOfOneName(t *testing.T) {
	w := newWorld(t, "a")
	second := &cluster.Host{Name: "a", Slots: 2, Runtime: cluster.Runtime, Started: w.now.Add(time.Second)}
	if _, err := w.core.Join(w.now, second); refused(err) != cluster.CodeUnavailable {
		t.Errorf("at once: %v", err)
	}
	w.pass(time.Second)
	if _, err := w.core.Join(w.now, second); refused(err) != cluster.CodeConflict {
		t.Errorf("while the first sends heartbeats: %v", err)
	}
	w.silent["a"] = true
	w.pass(200 * time.Millisecond)
	third := *second
	third.Started = w.now
	if _, err := w.core.Join(w.now, &third); refused(err) != cluster.CodeUnavailable {
		t.Errorf("after the first's last heartbeat: %v", err)
	}
	w.pass(1500 * time.Millisecond)
	if _, err := w.core.Join(w.now, &third); err != nil {
		t.Errorf("after the first is silent: %v", err)
	}
}

func TestJoinIsChecked(t *testing.T) {
	w := newWorld(t)
	for name, h := range map[string]cluster.Host{
		`runtime "1"`:           {Name: "a", Runtime: "1"},
		"want 1 to 64":          {Name: "a.b", Runtime: cluster.Runtime},
		"nothing negative":      {Name: "a", Runtime: cluster.Runtime, Slots: 1, CPU: -1},
		"want 1 to 10000 slots": {Name: "a", Runtime: cluster.Runtime},
		"tag":                   {Name: "a", Runtime: cluster.Runtime, Slots: 1, Tags: []string{"a b"}},
		`this nimbus has "2"`:   {Name: "a", Runtime: "0"},
	} {
		if _, err := w.core.Join(w.now, &h); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%+v: %v", h, err)
		}
	}
}

func TestRemoveHost(t *testing.T) {
	w := newWorld(t, "a", "b")
	if _, err := w.core.Remove(w.now, "a"); refused(err) != cluster.CodeConflict {
		t.Errorf("of one that is up: %v", err)
	}
	w.silent["a"] = true
	w.pass(4 * time.Second)
	if h, err := w.core.Remove(w.now, "a"); err != nil || h.Name != "a" {
		t.Errorf("%v, %v", h, err)
	}
	w.core.Removed("a")
	if _, err := w.core.Remove(w.now, "a"); refused(err) != cluster.CodeNotFound {
		t.Errorf("again: %v", err)
	}
	if _, err := w.core.Remove(w.now, strings.Repeat("x", 5<<10)); refused(err) != cluster.CodeBadRequest || len(err.Error()) > 500 {
		t.Errorf("a name that cannot be: %v", err)
	}
}

// A heartbeat of the earlier process that arrives late delays its successor, and does not shut it out for ever.
func TestLateHeartbeatOfTheEarlierSupervisor(t *testing.T) {
	w := newWorld(t, "a")
	w.silent["a"] = true
	second := &cluster.Host{Name: "a", Slots: 2, Runtime: cluster.Runtime, Started: w.now.Add(time.Second)}
	if _, err := w.core.Join(w.now, second); refused(err) != cluster.CodeUnavailable {
		t.Errorf("at once: %v", err)
	}
	w.pass(300 * time.Millisecond)
	w.silent["a"] = false
	w.heartbeat("a")
	w.silent["a"] = true
	if _, err := w.core.Join(w.now, second); refused(err) != cluster.CodeConflict {
		t.Errorf("while the first may be alive: %v", err)
	}
	w.pass(1500 * time.Millisecond)
	if _, err := w.core.Join(w.now, second); err != nil {
		t.Errorf("after the first is silent: %v", err)
	}
}

// A request to remove a supervisor that is repeated, since its answer was lost, does not remove one that has joined meanwhile.
func TestRemoveJustJoined(t *testing.T) {
	w := newWorld(t, "a")
	w.silent["a"] = true
	w.pass(4 * time.Second)
	if _, err := w.core.Remove(w.now, "a"); err != nil {
		t.Fatal(err)
	}
	w.core.Removed("a")
	delete(w.hosts, "a")
	w.join("a", 2)
	if _, err := w.core.Remove(w.now, "a"); refused(err) != cluster.CodeConflict {
		t.Errorf("of one that has just joined: %v", err)
	}
	w.pass(4 * time.Second)
	if _, err := w.core.Remove(w.now, "a"); err != nil {
		t.Errorf("of one that has joined, and was never heard of: %v", err)
	}
}

// A supervisor that joins again is written down only if something about it has changed.
func TestUnchanged(t *testing.T) {
	w := newWorld(t)
	h := cluster.Host{Name: "a", Slots: 2, CPU: 100, Memory: 1 << 30, Tags: []string{"ssd"}, Runtime: cluster.Runtime, Started: w.now}
	w.core.Joined(w.now, &h)
	if again := h; !w.core.Unchanged(&again) {
		t.Error("the same is taken for another")
	}
	for name, change := range map[string]func(*cluster.Host){
		"name": func(h *cluster.Host) { h.Name = "b" }, "slots": func(h *cluster.Host) { h.Slots++ }, "CPU": func(h *cluster.Host) { h.CPU++ },
		"memory": func(h *cluster.Host) { h.Memory++ }, "tags": func(h *cluster.Host) { h.Tags = nil }, "runtime": func(h *cluster.Host) { h.Runtime = "1" },
		"start": func(h *cluster.Host) { h.Started = w.now.Add(1) },
	} {
		other := h
		if change(&other); w.core.Unchanged(&other) {
			t.Errorf("another %s makes no difference", name)
		}
	}
}

// A supervisor is not forgotten before a new leader could have heard it.
func TestRemoveAfterFailover(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.lead()
	w.silent["a"] = true
	if _, err := w.core.Remove(w.now, "a"); refused(err) != cluster.CodeConflict {
		t.Errorf("at once: %v", err)
	}
	w.pass(2 * cluster.HeartbeatEvery)
	if _, err := w.core.Remove(w.now, "a"); err != nil {
		t.Errorf("when all others were heard: %v", err)
	}
}

// A host that was written down without the start of its process can be joined by any.
func TestJoinWithoutStart(t *testing.T) {
	for _, starts := range [][2]time.Duration{{0, 1}, {1, 0}} {
		w := newWorld(t)
		at := func(n time.Duration) time.Time {
			if n == 0 {
				return time.Time{}
			}
			return w.now.Add(n)
		}
		w.core.Joined(w.now, &cluster.Host{Name: "a", Slots: 1, Runtime: cluster.Runtime, Started: at(starts[0])})
		w.core.HostHeartbeat(w.now, &cluster.HostHeartbeat{Name: "a", Started: at(starts[0])})
		if _, err := w.core.Join(w.now, &cluster.Host{Name: "a", Slots: 1, Runtime: cluster.Runtime, Started: at(starts[1])}); err != nil {
			t.Errorf("%v: %v", starts, err)
		}
	}
}
