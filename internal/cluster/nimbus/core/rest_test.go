package core_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// A resting world asks NATS only when Rest says so.
type resting struct {
	*world
	look      time.Time
	questions int
}

func newResting(t *testing.T) *resting {
	w := &resting{world: newWorld(t, "a", "b", "c")}
	w.detection, w.servers = cluster.Detection, map[string]bool{"1": true, "2": true, "3": true}
	w.lead()
	w.pass(time.Second)
	w.submit("words", 2)
	w.pass(4 * time.Second)
	w.questions, w.events = 0, nil
	return w
}

func (w *resting) pass(d time.Duration) {
	each := func(d time.Duration) bool { return w.now.UnixNano()%int64(d) == 0 }
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.now.Add(10 * time.Millisecond)
		for name := range w.hosts {
			if each(cluster.HeartbeatEvery) {
				w.heartbeat(name)
			} else if each(cluster.KeepaliveEvery) {
				w.keepAlive(name)
			}
		}
		asks := false
		if !w.now.Before(w.look) {
			rest := w.core.Rest(w.now)
			w.look, asks = w.now.Add(cmp.Or(rest, 50*time.Millisecond)), rest == 0
		}
		for name := range w.servers {
			if asks || each(core.EchoEvery) {
				w.core.ServerHeard(name)
			}
		}
		if asks {
			w.questions++
			w.core.Answered(w.now)
		}
		w.settle()
	}
}

// Nimbus asks nothing while all are punctual. Whatever came before, it gives a host up after half a
// second, and rests again.
func TestRest(t *testing.T) {
	for name, before := range map[string]func(*resting){
		"nothing": func(*resting) {},
		"nimbus was stopped": func(w *resting) {
			w.now = w.now.Add(time.Second + 50*time.Millisecond)
			w.pass(time.Minute - 50*time.Millisecond)
		},
		"a server without clients froze": func(w *resting) { delete(w.servers, "1"); w.pass(6 * time.Second) },
		"a server stood still with all hosts": func(w *resting) {
			delete(w.servers, "1")
			w.silent = map[string]bool{"a": true, "b": true, "c": true}
			w.pass(3*time.Second - 10*time.Millisecond)
			clear(w.silent)
			w.servers["1"] = true
			w.pass(time.Second + 10*time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newResting(t)
			rests := func() {
				t.Helper()
				w.questions = 0
				if w.pass(3 * time.Second); w.questions > 0 {
					t.Errorf("NATS was asked %d times", w.questions)
				}
			}
			before(w)
			rests()
			w.silent["a"] = true
			if w.pass(cluster.Detection - 10*time.Millisecond); w.published(cluster.HostLost, "") {
				t.Error("a host is lost too early")
			}
			if w.pass(10 * time.Millisecond); w.places("words") != "b/0 c/0" {
				t.Errorf("after the detection: %s", w.places("words"))
			}
			w.pass(cluster.MostDetection)
			rests()
		})
	}
}
