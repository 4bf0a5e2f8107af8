package nimbus

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
)

// Only a worker's newest heartbeat is queued, so a flood crowds out no other worker.
func TestHeartbeatQueue(t *testing.T) {
	s := newHeartbeatQueue()
	handled := ""
	for i := range 10 * maxHeartbeats {
		if !s.put("flood", false, func() { handled += fmt.Sprintf("flood %d ", i) }) {
			t.Fatal("no room for the one that floods")
		}
	}
	if !s.put("other", false, func() { handled += "other" }) {
		t.Fatal("no room for another")
	}
	for range len(s.subjects) {
		s.take(<-s.subjects)()
	}
	if want := fmt.Sprintf("flood %d other", 10*maxHeartbeats-1); handled != want {
		t.Errorf("handled %q, want %q", handled, want)
	}
	handled = ""
	for _, keepalive := range []bool{true, false, true} { // the heartbeat counts
		s.put("both", keepalive, func() { handled += fmt.Sprint(keepalive) })
	}
	if s.take(<-s.subjects)(); handled != "false" {
		t.Errorf("handled %q", handled)
	}
	for i := range maxHeartbeats {
		if !s.put(fmt.Sprint(i), false, func() {}) {
			t.Fatalf("no room for number %d", i)
		}
	}
	if s.put("one more", false, func() {}) {
		t.Error("there is no end of room")
	}
}

// A heartbeat counts only on the subject of the worker or supervisor that it names: the server lets each publish on its own
// alone, so another subject means that the heartbeat is forged.
func TestHeartbeatsOnTheirOwnSubject(t *testing.T) {
	slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "a", Number: 1}
	for _, test := range []struct {
		about, subject string
		slot           cluster.WorkerSlot // of the heartbeat; zero: a supervisor's
		host           string
		stream         bool
		counts         bool
	}{
		{about: "a worker's", subject: "askback.heartbeat.worker.words-aaaaaaaa.a.1", slot: slot, counts: true},
		{about: "from another instance", subject: "askback.heartbeat.worker.other-aaaaaaaa.a.1", slot: slot},
		{about: "from another supervisor's worker", subject: "askback.heartbeat.worker.words-aaaaaaaa.b.1", slot: slot},
		{about: "from another slot", subject: "askback.heartbeat.worker.words-aaaaaaaa.a.2", slot: slot},
		{about: "a worker's, from a stream", subject: "askback.heartbeat.worker.words-aaaaaaaa.a.1", slot: slot, stream: true},
		{about: "of no slot", subject: "askback.heartbeat.worker.words.a.1", slot: cluster.WorkerSlot{Instance: "words", Supervisor: "a", Number: 1}},
		{about: "a supervisor's", subject: "askback.heartbeat.host.a", host: "a", counts: true},
		{about: "from another supervisor", subject: "askback.heartbeat.host.b", host: "a"},
		{about: "a supervisor's, from a stream", subject: "askback.heartbeat.host.a", host: "a", stream: true},
	} {
		queue := &term{Nimbus: &Nimbus{subjects: "askback"}, heartbeats: newHeartbeatQueue()}
		m := nats.NewMsg(test.subject)
		if test.stream {
			m.Header.Set("Nats-Stream", "KV_other")
		}
		if test.host != "" {
			m.Data, _ = json.Marshal(cluster.HostHeartbeat{Name: test.host, Runtime: cluster.Runtime})
			queue.onHostHeartbeat(m)
		} else {
			m.Data, _ = json.Marshal(cluster.Heartbeat{Slot: test.slot, Runtime: cluster.Runtime})
			queue.onWorkerHeartbeat(m)
		}
		if got := len(queue.heartbeats.subjects) == 1; got != test.counts {
			t.Errorf("a heartbeat, %s, is received: %v", test.about, got)
		}
	}
}
