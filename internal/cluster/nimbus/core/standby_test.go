package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// submitState submits a topology whose two tasks of count keep state in so much memory.
func (w *world) submitState(name string, workers int, standby bool, memory int64) {
	w.Helper()
	q := request(name, workers)
	q.Spec.Operators[1].Standby, q.Spec.Operators[1].Cache = standby, memory
	q.Nonce += fmt.Sprint(w.revision)
	w.keeps["count"] = status.KeyState
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		w.Fatalf("submit %s: %v", name, err)
	}
	w.accept(s, "anna")
	w.pass(time.Second)
}

// holds fails unless the workers have so many tasks + standbys, such as "a/0:4+0 b/0:0+2".
func (w *world) holds(name, want string) {
	w.Helper()
	var all []string
	for _, p := range w.core.Record(name).Placement {
		all = append(all, fmt.Sprintf("%s/%d:%d+%d", p.Supervisor, p.Slot, len(p.Tasks), len(p.Followed())))
	}
	if got := strings.Join(all, " "); got != want {
		w.Fatalf("%s has %s, want %s", name, got, want)
	}
}

func (w *world) lacksStandby(name, why string) {
	w.Helper()
	d, _ := w.core.Describe(w.now, name)
	if last := d.Standbys[len(d.Standbys)-1]; !strings.Contains(last.Why, why) || d.Record.Shortage != "" {
		w.Fatalf("standby %+v and shortage %q, want only %q", last, d.Record.Shortage, why)
	}
}

// dies has the supervisor of a topology's nth worker offer its tasks.
func (w *world) dies(name string, n, pid int) {
	r := w.core.Record(name)
	w.write(w.core.Offer(w.now, &cluster.Offer{Slot: r.WorkerSlot(&r.Placement[n]), PID: pid, Tasks: r.Placement[n].Tasks}))
	w.settle()
}

func (w *world) drainHost(name string, undo bool) error {
	h, err := w.core.DrainHost(w.now, &cluster.DrainHostRequest{Name: name, Undo: undo})
	if h != nil {
		w.hosts[name] = *h
		w.core.Drained(h)
		w.settle()
	}
	return err
}

// resize has a supervisor join again with other limits.
func (w *world) resize(name string, slots int, memory int64) {
	h, _ := w.core.Join(w.now, &cluster.Host{Name: name, Slots: slots, Memory: memory, Runtime: cluster.Runtime, Started: w.hosts[name].Started})
	w.hosts[name] = *h
	w.core.Joined(w.now, h)
	w.pass(time.Second)
}

func TestStandbysNeedRoom(t *testing.T) {
	w := newWorld(t, "a")
	w.resize("a", 1, 0)
	w.submitState("words", 1, true, 100)
	w.lacksStandby("words", "start a second supervisor")
	w.resize("b", 1, 150)
	w.lacksStandby("words", "b has too little memory")
	w.holds("words", "a/0:4+0 b/0:0+1")
	w.resize("b", 1, 200)
	w.holds("words", "a/0:4+0 b/0:0+2")

	w.submit("other", 1) // tasks come first
	w.holds("other", "b/0:4+0")
	w.lacksStandby("words", "b has no free slot")
	w.kill("other", 0)
	w.pass(time.Second)
	if s := w.core.List(w.now).Topologies[0]; s.Standbys != 2 || s.ReadyStandbys != 2 {
		t.Errorf("%d of %d standbys are ready", s.ReadyStandbys, s.Standbys)
	}
}

func TestTakeover(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.loading = true
	w.submitState("words", 1, true, 0)
	w.dies("words", 0, w.pid)
	w.holds("words", "a/0:4+0 b/0:0+2")

	w.loading = false
	w.pid++
	w.pass(time.Second)
	w.dies("words", 0, w.pid-1) // late: the next process has the tasks
	w.holds("words", "a/0:4+0 b/0:0+2")
	w.dies("words", 0, w.pid)
	w.holds("words", "a/0:2+2 b/0:2+0")

	w.silent["b"] = true
	w.pass(5 * time.Second)
	w.holds("words", "a/0:4+0 c/0:0+2")
}

func TestDrainHost(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.submitState("words", 1, false, 0)
	count := msgid.Alias{Operator: "count"}
	w.unwell[count] = &health.Problem{Task: count, Kind: health.Memory, Text: "nearly full"}
	w.loading = true
	if err := w.drainHost("a", false); err != nil {
		t.Fatal(err)
	}
	w.lead()
	w.resize("a", 3, 0)
	w.pass(2 * time.Minute)
	w.holds("words", "a/0:4+0 b/0:0+4")
	if left := w.core.LeftOn(w.now, "a"); !left.Drained || left.Tasks != 4 || !slices.Equal(left.Waits, []string{"words waits for 2 standbys"}) {
		t.Errorf("left: %+v", left)
	}
	w.silent["b"] = true
	w.pass(5 * time.Second)
	w.holds("words", "a/0:4+0 c/0:0+4")
	w.loading = false
	w.pass(time.Second)
	w.holds("words", "c/0:4+0")
	if s := w.core.List(w.now).Topologies[0]; s.Healthy != 4 || len(s.Problems) != 1 {
		t.Errorf("with a warning: %+v", s)
	}
	if err := w.drainHost("c", false); refused(err) != cluster.CodeConflict || !strings.Contains(err.Error(), "drain-host a --undo") || w.hosts["c"].Drained {
		t.Errorf("the last host: %v", err)
	}
	if err := w.drainHost("d", false); refused(err) != cluster.CodeNotFound {
		t.Errorf("an unknown host: %v", err)
	}

	// Standbys that fail delay a move, and do not prevent it.
	w.report = func(_ *cluster.Record, b *cluster.Heartbeat) { b.Standbys = nil }
	_, _ = w.drainHost("a", true), w.drainHost("c", false)
	w.pass(50 * time.Second)
	w.holds("words", "a/0:0+4 c/0:4+0")
	w.pass(20 * time.Second)
	w.holds("words", "a/0:4+0")
}

// With scarce slots and memory decisions come to an end, and give away nothing twice.
func TestStandbysWithinLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hosts := []string{"a", "b", "c"}
		w := newWorld(t, hosts...)
		draw := func(most int) int { return rapid.IntRange(0, most).Draw(t, "n") }
		for _, h := range hosts {
			w.resize(h, 1+draw(2), 100*int64(draw(5)))
		}
		for range 30 {
			name, host := fmt.Sprint("t", draw(2)), hosts[draw(2)]
			switch r, k := w.core.Record(name), draw(6); {
			case r == nil:
				w.submitState(name, 1+draw(2), draw(2) < 2, 100*int64(draw(2)))
			case k == 0:
				_ = w.drainHost(host, w.hosts[host].Drained)
			case k == 1:
				x, _, _ := w.core.Rebalance(w.now, &cluster.RebalanceRequest{Name: name, Workers: 1 + draw(2)})
				w.write(x)
			case k == 2 && len(r.Placement) > 0:
				w.dies(name, draw(len(r.Placement)-1), w.pid)
			case k == 3:
				w.silent[host] = !w.silent[host]
			case k == 4:
				w.kill(name, 0)
			default:
				w.loading = !w.loading
			}
			w.pass(time.Duration(1+draw(3)) * time.Second)
			memory, slots := map[string]int64{}, map[string]bool{}
			for _, c := range w.records {
				for _, p := range c.Record.Placement {
					at := fmt.Sprint(p.Supervisor, p.Slot)
					for _, alias := range p.Held() {
						memory[p.Supervisor] += c.Record.Spec.Operator(alias.Operator).Cache
					}
					if h := w.hosts[p.Supervisor]; slots[at] || p.Slot >= h.Slots || h.Memory > 0 && memory[h.Name] > h.Memory {
						t.Fatalf("%s is overbooked by %s: %+v", at, c.Name, c.Record.Placement)
					}
					slots[at] = true
				}
			}
		}
	})
}
