package memchan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
)

// An Endpoint is a task's place in the network.
type Endpoint struct {
	t            *Transport
	side         side
	self         msgid.Alias
	deliver      func(channel.Message)
	paused, left bool // guarded by t.mu
}

// Send implements channel.Endpoint: it queues a copy of payload for each endpoint that has joined as to.
func (e *Endpoint) Send(kind channel.Kind, to msgid.Alias, payload []byte) error {
	t := e.t
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := cmp.Or(transport.CheckMessage(e.left, kind, payload, t.cfg.MaxPayload), transport.CheckAddress(to)); err != nil {
		return fmt.Errorf("send %s %s>%s: %w", kind, e.self, to, err)
	}
	from := pair{e.self, to}
	if t.ways[from] == nil {
		t.ways[from] = new(way)
	}
	p := parcel{Message: channel.Message{Kind: kind, From: e.self, Payload: payload}, to: to, side: e.side, way: t.ways[from]}
	switch reached := t.reached(make([]*Endpoint, 0, 4), &p); {
	case t.severed[from]:
		t.stats.Lost++
	case t.isLate(&p):
		t.stats.Late++
		t.post(p)
	case len(reached) == 0:
		t.stats.Lost++
	default:
		for _, p.ep = range reached {
			t.post(p)
		}
	}
	return nil
}

// Leave implements channel.Endpoint. Pending messages for it are lost.
func (e *Endpoint) Leave() error {
	t := e.t
	t.mu.Lock()
	defer t.mu.Unlock()
	if e.left {
		return nil
	}
	e.left = true
	t.endpoints[e.self] = slices.DeleteFunc(t.endpoints[e.self], func(o *Endpoint) bool { return o == e })
	had := len(t.pending)
	t.pending = slices.DeleteFunc(t.pending, func(p parcel) bool { return p.ep == e })
	t.stats.Lost += uint64(had - len(t.pending))
	return nil
}

// DeliverNext is Deliver for the oldest message that is on its way to the endpoint.
func (e *Endpoint) DeliverNext() bool {
	t, i := e.t, 0
	t.mu.Lock()
	for i < len(t.pending) && t.pending[i].ep != e {
		i++
	}
	found := i < len(t.pending)
	t.mu.Unlock()
	return found && t.Deliver(i)
}

// SetPaused sets whether messages to the endpoint stay pending, as for a process that is stopped.
func (e *Endpoint) SetPaused(to bool) {
	e.t.mu.Lock()
	defer e.t.mu.Unlock()
	e.paused = to
}

// take hands the message to the task, unless it has left.
func (e *Endpoint) take(m channel.Message) bool {
	e.t.mu.Lock()
	left := e.left
	if left {
		e.t.stats.Lost++
	} else {
		e.t.stats.Delivered++
	}
	e.t.mu.Unlock()
	if left {
		return false
	}
	e.deliver(m)
	return true
}
