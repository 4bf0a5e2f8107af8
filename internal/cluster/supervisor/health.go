package supervisor

import (
	"fmt"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
)

// A Health is how a supervisor stands.
type Health struct {
	Reason string // why it is not ready; "": it is
	Host   cluster.HostSummary
	// Workers are those of Host, with the last heartbeat of each.
	Workers []cluster.WorkerStatus
	NATS    *nats.Conn // nil before Run
}

// probed is the part of a supervisor's state that Health reads.
type probed struct {
	nc     atomic.Pointer[nats.Conn] // nil before Run
	answer atomic.Pointer[error]     // of nimbus to the last request to join; nil: none yet
	dial   atomic.Pointer[error]     // of the last dial that has failed; nil: none has
}

// Health reports whether this supervisor is ready: it is connected, and nimbus has let it join. Workers that do not run make it no less
// ready; they are in Host. It may be called from any goroutine, also before Run.
func (s *Supervisor) Health() Health {
	h := Health{Host: cluster.HostSummary{
		Host:  cluster.Host{Name: s.cfg.Name, Slots: s.cfg.Slots, CPU: s.cfg.CPU, Memory: s.cfg.Memory, Tags: s.cfg.Tags},
		State: "up",
	}}
	nc := s.probed.nc.Load()
	if nc != nil {
		h.NATS, h.Workers = nc, s.workers()
		h.Host.Workers = s.heartbeat().Workers
		h.Host.Used = len(h.Host.Workers)
	}
	switch answer := s.probed.answer.Load(); {
	case nc == nil || !nc.IsConnected():
		h.Reason = "no NATS server is connected; workers run on"
	case answer == nil:
		h.Reason = "nimbus has not answered yet"
	case *answer != nil:
		h.Reason = fmt.Sprintf("nimbus has not let it join: %s", oneLine(*answer))
	}
	return h
}
