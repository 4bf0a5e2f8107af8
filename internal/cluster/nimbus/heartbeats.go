package nimbus

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

// onHostHeartbeat enqueues a supervisor's heartbeat. It drops one whose subject is another supervisor's, and one of
// another runtime: that supervisor counts as silent, and gets no tasks.
func (t *term) onHostHeartbeat(m *nats.Msg) {
	at, b := time.Now(), &cluster.HostHeartbeat{}
	if k, ok := keepalive(m); ok {
		name := strings.TrimPrefix(m.Subject, t.subjects.HostHeartbeat(""))
		t.enqueueHeartbeat(m.Subject, true, func() { t.Core.HostKeepalive(at, name, k) })
		return
	}
	if natscluster.FromStream(m) || json.Unmarshal(m.Data, b) != nil || !msgid.ValidName(b.Name) || m.Subject != t.subjects.HostHeartbeat(b.Name) {
		return
	}
	if b.Runtime != cluster.Runtime {
		return
	}
	t.enqueueHeartbeat(m.Subject, false, func() { t.Core.HostHeartbeat(at, b); t.lookSoon() })
}

// onWorkerHeartbeat enqueues a worker's heartbeat. It drops one whose subject is another worker's.
func (t *term) onWorkerHeartbeat(m *nats.Msg) {
	at, b := time.Now(), &cluster.Heartbeat{}
	if k, ok := keepalive(m); ok {
		slot := t.subjects.SlotOf(m.Subject)
		t.enqueueHeartbeat(m.Subject, true, func() { t.Core.WorkerKeepalive(at, slot, k) })
		return
	}
	if natscluster.FromStream(m) || json.Unmarshal(m.Data, b) != nil || b.Slot.Check() != nil || m.Subject != t.subjects.WorkerHeartbeat(b.Slot) {
		return
	}
	if b.Runtime != cluster.Runtime {
		t.enqueueHeartbeat(m.Subject, false, func() { t.Core.ForeignHeartbeat(b) })
		return
	}
	t.enqueueHeartbeat(m.Subject, false, func() { t.Core.WorkerHeartbeat(at, b); t.lookSoon() })
}

// keepalive returns the keepalive that a message is, if it is one.
func keepalive(m *nats.Msg) (cluster.Keepalive, bool) {
	k, ok := cluster.ParseKeepalive(m.Data)
	return k, ok && !natscluster.FromStream(m)
}

// A heartbeatQueue holds heartbeats for the loop. Only the newest of each subject is queued, so a flood crowds out no other
// worker.
type heartbeatQueue struct {
	mu       sync.Mutex
	latest   map[string]func()
	subjects chan string // in the order of arrival; when it is full, a heartbeat is dropped
}

func newHeartbeatQueue() *heartbeatQueue {
	return &heartbeatQueue{latest: map[string]func(){}, subjects: make(chan string, maxHeartbeats)}
}

// put reports false if there is no room. A keepalive takes no heartbeat's place.
func (s *heartbeatQueue) put(subject string, keepalive bool, heartbeat func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.latest[subject] != nil && keepalive:
		return true
	case s.latest[subject] == nil && !routine.Offer(s.subjects, subject):
		return false
	}
	s.latest[subject] = heartbeat
	return true
}

// take returns the newest heartbeat of a subject.
func (s *heartbeatQueue) take(subject string) (heartbeat func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	heartbeat = s.latest[subject]
	delete(s.latest, subject)
	return heartbeat
}

func (t *term) enqueueHeartbeat(subject string, keepalive bool, heartbeat func()) {
	if !t.heartbeats.put(subject, keepalive, heartbeat) {
		t.droppedHeartbeats.Add(1)
	}
}

// answerTimeout is how long the NATS server may take for one answer before it is asked again.
const answerTimeout = time.Second

// hear asks nimbus's NATS server for an answer, when look says so, until ctx ends. With each the loop decides, and the clock of its
// detection goes on: while nimbus could not hear others, they are not silent.
func (t *term) hear(ctx context.Context) {
	for {
		asked := *t.asking.Load()
		limited, cancel := context.WithTimeout(ctx, answerTimeout)
		err := t.nc.FlushWithContext(limited)
		cancel()
		if err == nil {
			routine.Wake(t.answers)
		}
		if !routine.Await(ctx, asked) {
			return
		}
	}
}
