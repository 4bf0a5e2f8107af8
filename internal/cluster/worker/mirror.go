package worker

import (
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// mirrors are the pairs of operators whose frames a tap wants to see on NATS. The zero value has none.
type mirrors struct {
	mu    sync.RWMutex
	until map[[2]string]time.Time
}

func (m *mirrors) renew(from, to string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.until == nil {
		m.until = map[[2]string]time.Time{}
	}
	m.until[[2]string{from, to}] = time.Now().Add(cluster.MirrorFor)
}

func (m *mirrors) wanted(from, to msgid.Alias) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	until, ok := m.until[[2]string{from.Operator, to.Operator}]
	return ok && time.Now().Before(until)
}

// onMirror begins or renews a mirror.
func (w *worker) onMirror(ask cluster.MirrorRequest) (any, error) {
	if w.plan.Task(ask.Task) == nil || w.plan.Operator(ask.To) == nil {
		return nil, cluster.CodeNotFound.Errorf("topology %s has no task %.80s, or no operator %.80q", w.plan.Name, ask.Task, ask.To)
	}
	w.mirrors.renew(ask.Task.Operator, ask.To)
	return struct{}{}, nil
}
