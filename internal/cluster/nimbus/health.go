package nimbus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// A Health is how a nimbus stands.
type Health struct {
	Reason string             // why it is not ready; "": it is
	Leader string             // the nimbus that leads; "": none that is known
	List   *cluster.ListReply // the cluster, as askback list shows it; nil unless this nimbus leads
	NATS   *nats.Conn         // nil before Run
}

// errNotConnected is why nothing else works.
var errNotConnected = errors.New("no NATS server is connected")

// healthTimeout bounds the time that Health takes.
const healthTimeout = 2 * time.Second

// Health reports whether this nimbus is ready: it is connected, it or another nimbus leads, and the bucket of the cluster takes writes.
// It may be called from any goroutine, also before Run.
func (n *Nimbus) Health(ctx context.Context) Health {
	n.probing.Lock()
	defer n.probing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	nc := n.nc.Load()
	if nc == nil || !nc.IsConnected() {
		return Health{Reason: errNotConnected.Error(), NATS: nc}
	}
	if t := n.leading.Load(); t != nil {
		h := t.health(ctx)
		h.NATS = nc
		return h
	}
	leader, revision, err := n.leader(ctx)
	h := Health{Leader: leader, NATS: nc}
	switch b := n.barred.Load(); {
	case err != nil:
		h.Reason = fmt.Sprintf("the bucket of the cluster cannot be read: %v", err)
	case b != nil && b.lease == revision:
		h.Reason = b.reason
	case leader == "":
		h.Reason = "no nimbus leads yet"
	}
	return h
}

// barred is why no nimbus could lead. It holds for as long as the lease is not renewed: a renewal is a write to the bucket.
type barred struct {
	reason string
	lease  uint64 // revision
}

// leader returns the nimbus that holds the lease, and the lease's revision.
func (n *Nimbus) leader(ctx context.Context) (string, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return natscluster.OpenReader(n.nc.Load(), n.subjects).Leader(ctx)
}

// health asks the loop, which owns the state.
func (t *term) health(ctx context.Context) Health {
	answers := make(chan Health, 1)
	t.enqueueWait(ctx, func(context.Context) {
		l, _ := t.list(ctx, nil, nil) // it has no error
		h := Health{Leader: t.cfg.Name, List: l}
		if t.full() {
			h.Reason = cmp.Or(l.Store.Full, "the store of the NATS servers is full, so nothing can be written")
		}
		answers <- h
	})
	select {
	case h := <-answers:
		return h
	case <-t.ended:
		return Health{Reason: "this nimbus has just ceased to lead"}
	case <-ctx.Done():
		return Health{Reason: fmt.Sprintf("this nimbus leads, and has not answered within %v", healthTimeout)}
	}
}
