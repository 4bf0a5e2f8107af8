package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// An offerAnswer has the arguments of core.Manager.Offered.
type offerAnswer struct {
	offer    *cluster.Offer
	revision uint64
}

// Offer asks nimbus on another goroutine. After an error of nimbus its write may be in force, so
// that counts as no answer.
func (m slotEnv) Offer(q *cluster.Offer) {
	m.helpers.Go(func() {
		ctx, cancel := context.WithTimeout(m.work, core.OfferTimeout)
		defer cancel()
		text, err := json.Marshal(q)
		if err != nil {
			return
		}
		var reply cluster.OfferReply
		answer, err := m.nc.RequestWithContext(ctx, m.subjects.HostAPI(m.cfg.Name, cluster.VerbOffer), text)
		if errors.Is(err, nats.ErrNoResponders) || err == nil && json.Unmarshal(answer.Data, &reply) == nil && reply.Revision > 0 {
			_ = routine.Send(m.work, m.answers, offerAnswer{q, reply.Revision})
		}
	})
}

// A threadWatch notices the death of a process early. The last of its threads to end frees its
// memory, and only then is its end reported, or a connection closed. The other threads end at once.
type threadWatch struct {
	dying chan struct{} // one is enough
	fds   []*os.File
	group sync.WaitGroup
}

// dying returns the channel that tells when the slot's process begins to die; nil while no standby waits for that.
func (m *workerManager) dying() <-chan struct{} {
	r, w := m.run, m.core.Desired()
	if r == nil {
		return nil
	}
	if r.threads == nil {
		if w == nil || m.core.Status().State != cluster.ProcessRunning || len(w.Followed()) == 0 {
			return nil
		}
		r.threads = r.watchThreads()
	}
	return r.threads.dying
}

func (w *threadWatch) close() {
	if w == nil {
		return
	}
	for _, fd := range w.fds {
		_ = fd.Close()
	}
	w.group.Wait()
}
